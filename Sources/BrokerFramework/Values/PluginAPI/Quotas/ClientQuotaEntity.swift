/// Whom a quota is for: a user, a client, a client of a user, or an address.
public struct ClientQuotaEntity: Hashable, Sendable {
    /// The kinds of entity, in Kafka's words.
    public enum Dimension: String, CaseIterable, Sendable {
        case clientID = "client-id"
        case ip
        case user
    }

    /// One or everyone who has no quota of its own.
    public enum Name: Hashable, Sendable {
        case exactly(String)
        case anyOther

        /// As in records and requests, where null stands for everyone else.
        public init(_ text: String?) { self = text.map(Name.exactly) ?? .anyOther }

        public var text: String? {
            switch self {
            case .exactly(let text): text
            case .anyOther: nil
            }
        }

        /// Byte by byte, as in Kafka: Unicode's equivalent spellings are different names.
        public static func == (left: Name, right: Name) -> Bool {
            guard let left = left.text, let right = right.text else { return left.text == right.text }
            return left.utf8.elementsEqual(right.utf8)
        }

        public func hash(into hasher: inout Hasher) {
            var text = text ?? ""
            text.withUTF8 { hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
            hasher.combine(text.utf8.count)
        }
    }

    public var user: Name?
    public var clientID: Name?
    public var ip: Name?

    public init(user: Name? = nil, clientID: Name? = nil, ip: Name? = nil) {
        self.user = user
        self.clientID = clientID
        self.ip = ip
    }

    public subscript(dimension: Dimension) -> Name? {
        get {
            switch dimension {
            case .clientID: clientID
            case .ip: ip
            case .user: user
            }
        }
        set {
            switch dimension {
            case .clientID: clientID = newValue
            case .ip: ip = newValue
            case .user: user = newValue
            }
        }
    }

    /// Its parts, always in the same order.
    public var parts: [(dimension: Dimension, name: Name)] {
        Dimension.allCases.compactMap { dimension in self[dimension].map { (dimension, $0) } }
    }
}

extension ClientQuotaEntity: Comparable {
    public static func < (left: Self, right: Self) -> Bool {
        left.order.lexicographicallyPrecedes(right.order) { $0.utf8.lexicographicallyPrecedes($1.utf8) }
    }

    /// Nothing, then everyone else, then names.
    private var order: [String] { Dimension.allCases.map { self[$0].map { $0.text.map { "1" + $0 } ?? "0" } ?? "" } }
}
