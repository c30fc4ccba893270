import BrokerCLibrary
import NIOCore

/// An error number of the system.
package enum SystemError {
    /// The system's words for it, such as `Address already in use`.
    package static func words(_ code: CInt) -> String {
        strerror(code).map { String(cString: $0) } ?? "error \(code)"
    }

    /// The same without the call that has met it; anything but an error of the system as it is.
    package static func words(for error: any Error) -> String {
        (error as? IOError).map { words($0.errnoCode) } ?? "\(error)"
    }
}
