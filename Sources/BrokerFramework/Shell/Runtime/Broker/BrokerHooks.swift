package import BrokerNetwork
package import BrokerWire
package import BrokerWorld
package import NIOPosix

/// What can be handed to a broker beside its configuration and plug-ins, by those who embed it. All of it is optional.
package struct BrokerHooks: Sendable {
    /// What waits for the time of the broker's world; nil for the system's timers, if its time is the system's.
    package var timers: Timers?
    /// Made once the metadata is loaded, before the first request, with the timers of the broker.
    package var interceptor: (@Sendable (MetadataCache, Timers) -> any RequestInterceptor)?
    /// The versions of an API to advertise and serve, out of those there are; nil for none.
    package var versions: @Sendable (APIKey, ClosedRange<Int16>) -> ClosedRange<Int16>? = { $1 }
    /// One event loop that does everything, so that what happens depends on nothing but the order of what is asked. It may be
    /// that of several brokers, and outlives them. Nil for threads of the broker's own.
    package var eventLoop: MultiThreadedEventLoopGroup?
    /// With such a loop: is handed what begins each piece of work that may block, to call it when a slow disk would.
    package var beforeWork: @Sendable (@escaping @Sendable () -> Void) -> Void = { $0() }
    package var opened: ChannelHook?
    /// The id of the cluster that a directory becomes part of that is formatted now; nil for a new cluster.
    package var clusterID: String?

    package init() {}
}
