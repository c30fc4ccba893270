/// What a connection has read without having a whole frame, and whether that goes on.
///
/// Half-read frames have a budget over all connections. While it is used up, larger ones are read on a few at a time,
/// lest all wait for each other, and those that do not get on are given up: room is for those who send.
struct HalfReadFrame {
    /// How often a large frame is looked at.
    static let watchMilliseconds: Int64 = 1000
    /// How much of it must have come by then to keep it while others wait.
    private static let leastProgress = 64 << 10
    /// How often it may be found waiting for others.
    private static let patience = 5
    /// A frame of which less is held is no burden; it may always grow.
    private static let small = 64 << 10
    /// So much of a frame is a sign of life like a whole one.
    private static let signOfLife = 1 << 20

    private var budget: InFlightBudget
    private var held = 0
    /// How much of it the budget knows of. Not what is no burden: that is never given up, and would keep large frames out for good.
    /// What is reserved for such counts, since that ends at half of the budget.
    private var counted = 0
    private var sinceSign = 0
    private var sinceWatch = 0
    private var isWatched = false
    private var hasSign = false
    private var isHeldBack = false
    private var overdraft = 0
    private var credit: InFlightBudget.Credit?
    private var watchesHeldBack = 0
    /// When a frame was completed, or much of one had come; in nanoseconds.
    private(set) var lastSign: Int64

    init(budget: InFlightBudget, now: Int64) {
        self.budget = budget
        lastSign = now
    }

    /// Notes how much is held now, and in how much memory.
    mutating func note(_ byteCount: Int, reserved: @autoclosure () -> Int = 0) {
        let growth = byteCount - held
        guard held | byteCount != 0 else { return }
        held = byteCount
        let taken = max(held, reserved())
        count(taken > Self.small ? taken : 0)
        guard growth > 0 else { return }
        sinceWatch += growth
        sinceSign += growth
        if sinceSign >= Self.signOfLife { noteSign() }
    }

    /// Counts so many bytes against the budget, in place of those before.
    mutating func count(_ byteCount: Int) { budget.take(byteCount - exchange(&counted, with: byteCount)) }

    /// A whole frame has come.
    mutating func completed() {
        endOverdraft()
        noteSign()
    }

    private mutating func endOverdraft() {
        if overdraft > 0 { budget.endOverdraft(exchange(&overdraft, with: 0)) }
        credit = nil
    }

    private mutating func noteSign() {
        hasSign = true
        sinceSign = 0
        sinceWatch = Self.leastProgress
        watchesHeldBack = 0
    }

    /// Notes the time of what has come; so the clock is asked once for each read.
    mutating func stamp(_ now: Int64) {
        if hasSign { lastSign = now }
        hasSign = false
    }

    /// Whether more may be read of a frame that says it is so long.
    ///
    /// - Parameter owner: nil for a stranger. Others may keep the room for as long as they like, so each has some of its own.
    mutating func mayGrow(to byteCount: @autoclosure () -> Int, of owner: @autoclosure () -> String?) -> Bool {
        isHeldBack = held > Self.small && budget.isExhausted && overdraft == 0 && credit == nil
        guard isHeldBack else { return true }
        if budget.beginOverdraft(byteCount()) {
            (overdraft, isHeldBack) = (byteCount(), false)
        } else if let owner = owner(), budget.mayLend(byteCount(), to: owner) {
            (credit, isHeldBack) = (InFlightBudget.Credit(byteCount(), of: owner, in: budget), false)
        }
        return !isHeldBack
    }

    /// Whether a frame that says it is so long would be a burden, while all together have twice what they may.
    func hasNoRoom(for byteCount: Int) -> Bool { byteCount > Self.small && budget.isUsed(halves: 4) }

    /// Whether the frame has become large enough to be looked at in a while.
    mutating func beginsWatch() -> Bool {
        guard !isWatched, held > Self.small else { return false }
        isWatched = true
        sinceWatch = 0
        return true
    }

    /// The while is over; answers whether to give the frame up.
    mutating func endsWatch() -> Bool {
        isWatched = false
        guard budget.isExhausted, held > Self.small else { return false }
        if isHeldBack {
            watchesHeldBack += 1
            return watchesHeldBack > Self.patience
        }
        return sinceWatch < Self.leastProgress
    }

    /// From now on counts among others.
    mutating func move(to other: InFlightBudget) {
        endOverdraft()
        budget.release(counted)
        other.take(counted)
        budget = other
    }

    mutating func end() {
        endOverdraft()
        count(0)
        held = 0
    }
}
