extension HealthCheck {
    /// Whether this broker serves everything that it coordinates.
    ///
    /// - Parameters:
    ///   - name: what is coordinated: groups or transactions.
    ///   - topic: where that is written down.
    package static func coordinator(
        _ name: String, of topic: String, loadingCount: Int, failedCount: Int
    ) -> HealthCheck {
        if failedCount > 0 {
            return HealthCheck(
                name, isOK: false,
                "\(failedCount) partitions of \(topic) cannot be read, and their \(name) are not served. "
                    + "The log says why; where other replicas are in sync, stop this broker, remove those partitions' directories, and start it."
            )
        }
        return HealthCheck(
            name, isOK: loadingCount == 0,
            loadingCount == 0 ? "All \(name) are served." : "\(loadingCount) partitions of \(topic) are being read.")
    }
}
