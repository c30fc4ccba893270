import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerPrimitives
import Testing

/// To recover its logs takes a broker longer than its session.
extension EligibleLeadersTests {
    @Test(arguments: [true, false]) func `one that recovers is waited for until it tells or ends`(tells: Bool) throws {
        var cluster = try cluster(least: 1)
        cluster.controller.running = [2, 3]
        for broker: NodeID in 1...3 { try cluster.commit(cluster.controller.fence(broker)) }
        try register(3, end: LogEnd(epoch: 0, offset: 1), &cluster)
        try cluster.commit(cluster.controller.electLeaderless(isPatient: false))
        #expect(try partition(cluster).leader == -1)
        if tells {
            try register(2, end: LogEnd(epoch: 0, offset: 100), &cluster)
        } else {
            cluster.controller.running = [3]
        }
        try cluster.commit(cluster.controller.electLeaderless())
        #expect(try partition(cluster).leader == (tells ? 2 : 3))
    }

    @Test func `a backup that has counted on a leader is asked again when there is none`() throws {
        var cluster = try cluster()
        for broker: NodeID in 1...3 { try cluster.commit(cluster.controller.fence(broker)) }
        try register(3, end: LogEnd(epoch: -1, offset: 3), isDamaged: true, &cluster)
        for broker: NodeID in 1...2 {
            try register(broker, end: LogEnd(epoch: 0, offset: 2), isDamaged: true, &cluster)
        }
        #expect(try partition(cluster).awaitsLogEnd(of: 3))
        try register(3, end: LogEnd(epoch: 0, offset: 3), &cluster)
        #expect(try partition(cluster).leader == 3)
    }
}
