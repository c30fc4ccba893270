package import NIOCore

extension ByteBuffer {
    /// Bytes written as hexadecimal digits; everything else is ignored.
    package init(hex: String) {
        let digits = hex.compactMap(\.hexDigitValue)
        self.init(bytes: stride(from: 0, to: digits.count - 1, by: 2).map { UInt8(digits[$0] << 4 | digits[$0 + 1]) })
    }

    package var hex: String { hexDump(format: .compact) }

    /// A copy with `byte` at `position`.
    package func replacing(at position: Int, with byte: UInt8) -> ByteBuffer {
        var copy = self
        copy.setInteger(byte, at: copy.readerIndex + position)
        return copy
    }
}
