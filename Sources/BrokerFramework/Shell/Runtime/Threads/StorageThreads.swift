/// The threads that call a storage which topics have chosen: if it does not answer, only those wait who need it.
package struct StorageThreads: Sendable {
    let requests = SideThreads()
    /// For what reads whole logs: as many as the broker's own storage has for cleaning and the requests about it.
    let scans = SideThreads(count: 12)
    let searches: SharedLane

    init() { searches = SharedLane(scans) }
}
