internal import BrokerModel
public import BrokerPluginAPI
internal import BrokerPrimitives

/// Whether a group assignor keeps what ``BrokerPluginAPI/GroupAssignor`` promises.
public struct GroupAssignorExam {
    /// What the assignor under exam claims beyond the protocol.
    public struct Claims: OptionSet, Sendable {
        public let rawValue: Int
        public init(rawValue: Int) { self.rawValue = rawValue }

        /// Members that subscribe to the same topics get as many partitions, or one more.
        public static let balances = Claims(rawValue: 1)
        /// Where nothing has changed, nothing moves; and when a member goes, only its partitions do.
        public static let sticks = Claims(rawValue: 2)
    }

    private let make: () throws -> any GroupAssignor
    private let claims: Claims

    /// - Parameters:
    ///   - claims: what it claims.
    ///   - make: makes an instance; called several times.
    public init(_ claims: Claims = [.balances, .sticks], _ make: @escaping () throws -> any GroupAssignor) {
        self.claims = claims
        self.make = make
    }

    /// What is broken; empty if it passes. The same in every run.
    public var violations: [Violation] {
        Findings.of(throwing: "a group that can be served is served") {
            try answers()
            try lives()
        }
    }

    private static func topic(_ number: Int) -> TopicID { TopicID(high: 1, low: UInt64(number + 1)) }

    private func answers() throws {
        let (one, other) = (try make(), try make())
        var chance = SeededChance(seed: 1)
        for memberCount in 1...8 {
            for _ in 0..<12 {
                let counts = Dictionary(uniqueKeysWithValues: (0..<4).map { (Self.topic($0), Int(chance.next() % 9)) })
                let members = (0..<memberCount).map { number in
                    GroupAssignmentMember(
                        id: "m\(number)", instanceID: number % 3 == 0 ? "i\(number)" : nil,
                        topics: Set(counts.keys.sorted().filter { _ in chance.next() % 3 > 0 }))
                }
                let wanted = Set(members.flatMap(\.topics))
                let request = GroupAssignmentRequest(
                    members: members, partitionCounts: counts.filter { wanted.contains($0.key) })
                let answer = try one.assign(request)
                let problem = request.problem(with: answer)
                expect(
                    "each partition goes to one member that subscribes to its topic", problem == nil,
                    "it \(problem ?? "")")
                expect(
                    "the same request has the same answer, whatever the instance",
                    try one.assign(request) == answer && other.assign(request) == answer,
                    "\(memberCount) members are served in two ways")
            }
        }
    }

    /// Members come and go; all read the same.
    private func lives() throws {
        let assignor = try make()
        var chance = SeededChance(seed: 2)
        var members = [GroupAssignmentMember(id: "m0", topics: [Self.topic(0), Self.topic(1)])]
        let counts = [Self.topic(0): 12, Self.topic(1): 7]
        for number in 1..<60 {
            var gone: GroupAssignmentMember?
            if members.count > 1, chance.next() % 2 == 0 {
                gone = members.remove(at: Int(chance.next() % UInt64(members.count)))
            } else {
                members.append(GroupAssignmentMember(id: "m\(number)", topics: members[0].topics))
            }
            members.sort { $0.id < $1.id }
            let answer = try assignor.assign(GroupAssignmentRequest(members: members, partitionCounts: counts))
            let sizes = members.map { answer[$0.id]?.count ?? 0 }
            if claims.contains(.balances) {
                expect(
                    "members that are alike get as many partitions", (sizes.max() ?? 0) - (sizes.min() ?? 0) <= 1,
                    "\(sizes)")
            }
            if claims.contains(.sticks) {
                let moved = members.reduce(0) { $0 + $1.partitions.subtracting(answer[$1.id] ?? []).count }
                // Who comes gets its share from the others, and nothing else moves.
                expect(
                    "nothing moves that need not", gone != nil ? moved == 0 : moved <= 19 / members.count + 1,
                    "\(moved) partitions left their member")
            }
            for index in members.indices { members[index].partitions = answer[members[index].id] ?? [] }
        }
    }
}
