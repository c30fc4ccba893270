internal import Logging

extension OutputFormat {
    /// Writes log lines of this form on standard error.
    func logger(level: Logger.Level) -> Logger {
        var logger = Logger(label: "broker") { label in
            switch self {
            case .text: StreamLogHandler.standardError(label: label)
            case .json: JSONLogHandler(label: label)
            }
        }
        logger.logLevel = level
        return logger
    }
}
