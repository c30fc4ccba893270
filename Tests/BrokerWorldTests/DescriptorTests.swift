#if canImport(Glibc)
    import Glibc
    import Testing

    struct DescriptorTests {
        @Test func `tasks may wait for a thread while no descriptor is left`() async {
            await #expect(processExitsWith: .success) {
                // The main queue takes one for its first job.
                await Task { @MainActor in }.value
                await withTaskGroup(of: Void.self) { group in
                    // Dispatch looks at its threads every second, by a clock that cannot be handed in.
                    let end = ContinuousClock.now + .milliseconds(2500)
                    for _ in 0..<256 { group.addTask { while .now < end { usleep(10_000) } } }
                    var none = rlimit(rlim_cur: 0, rlim_max: 0)
                    precondition(setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &none) == 0)
                }
                _exit(0)
            }
        }
    }
#endif
