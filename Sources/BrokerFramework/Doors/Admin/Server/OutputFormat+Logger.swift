internal import Logging

extension OutputFormat {
    /// Writes log lines of this form on standard error.
    func logger(level: Logger.Level) -> Logger {
        let stream = LogStream { count, stream in
            self.logger(on: stream).error(
                "standard error was not read, and lines are lost", metadata: ["lines": "\(count)"])
        }
        var logger = self.logger(on: stream)
        logger.logLevel = level
        return logger
    }

    private func logger(on stream: LogStream) -> Logger {
        Logger(label: "broker") { label in
            switch self {
            case .text: StreamLogHandler(label: label, stream: stream)
            case .json: JSONLogHandler(label: label, stream: stream)
            }
        }
    }
}
