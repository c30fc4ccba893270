import BrokerWorld
import Testing

struct MachineTests {
    @Test(arguments: [
        ("0::/system.slice/broker.service\n", 1000), ("0::/\n", 3000), ("", 3000), ("4:memory:/pod\n0::/\n", 500),
    ])
    func `the lowest limit of a control group and those above it holds`(groups: String, limit: Int) {
        let files = [
            "/proc/self/cgroup": groups, "/sys/fs/cgroup/memory.max": "3000\n",
            "/sys/fs/cgroup/system.slice/memory.max": "1000\n",
            "/sys/fs/cgroup/system.slice/broker.service/memory.max": "max\n",
            "/sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n",
            "/sys/fs/cgroup/memory/pod/memory.limit_in_bytes": "500\n",
        ]
        #expect(Machine.memoryLimitByteCount { files[$0] ?? "" } == limit)
    }
}
