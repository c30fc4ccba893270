import BrokerPluginAPI

/// A broker's group assignor; where it fails, partitions are shared out evenly.
///
/// It is asked whatever it did before: one group can make it slow, and others would keep what they got in its place.
struct ContainedGroupAssignor: GroupAssignor {
    let assignor: any GroupAssignor
    let use: PluginUse

    func assign(_ request: GroupAssignmentRequest) throws(PluginError) -> [String: Set<AssignablePartition>] {
        if !use.monitor.isQuarantined, let assignment = try? ask(request) { return assignment }
        use.monitor.fellBack()
        return request.uniform()
    }

    private func ask(_ request: GroupAssignmentRequest) throws(PluginError) -> [String: Set<AssignablePartition>] {
        try use.watch(fault: { "\($0)" }) { () throws(PluginError) in
            let assignment = try assignor.assign(request)
            if let problem = request.problem(with: assignment) { throw .fallBack("it \(problem)") }
            return assignment
        }
    }
}
