#if canImport(Glibc)
    import Glibc
    import NIOCore
    import NIOPosix
    import Testing

    struct SocketErrorTests {
        /// A socket that was never connected says the same to a read, and takes no privileges to make.
        @Test(.timeLimit(.minutes(1))) func `the error of a blackhole route ends a connection, not the process`()
            async throws
        {
            let descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0)
            let channel = try await ClientBootstrap(group: .singletonMultiThreadedEventLoopGroup)
                .withConnectedSocket(descriptor).get()
            try await channel.closeFuture.get()
        }
    }
#endif
