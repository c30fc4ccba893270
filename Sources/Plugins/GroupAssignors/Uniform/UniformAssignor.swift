public import BrokerPluginAPI

/// Gives all members about as many partitions, and leaves each what it has as far as that goes.
public struct UniformGroupAssignor: GroupAssignor, Plugin {
    public static let name = "uniform"
    public static let summary = "As many partitions for one member as for another; each keeps what it has."

    public init(_ configuration: NoConfiguration = NoConfiguration()) {}

    public func assign(_ request: GroupAssignmentRequest) -> [String: Set<AssignablePartition>] { request.uniform() }
}
