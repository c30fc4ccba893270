import BrokerModel
import BrokerPluginAPI

/// A broker's replica selector; where it fails, consumers read from the leader. An object, since every fetch carries it along.
final class ContainedReplicaSelector: ReplicaSelector {
    private let selector: any ReplicaSelector
    private let use: PluginUse

    init(selector: any ReplicaSelector, use: PluginUse) { (self.selector, self.use) = (selector, use) }

    func replica(for request: SelectionRequest) -> NodeID? {
        use.call(flaw: request.problem) { () throws(PluginError) in try selector.replica(for: request) }.value ?? nil
    }
}
