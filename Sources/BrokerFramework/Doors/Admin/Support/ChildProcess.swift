import BrokerCLibrary

/// Another program that does a part of a command's work.
enum ChildProcess {
    /// Runs a program to its end. When this process is to end, so is the other.
    ///
    /// - Parameters:
    ///   - arguments: begins with the program, which is looked for where a shell would.
    ///   - answer: the file that its standard output goes to; nil for what `listener` hears.
    ///   - listener: is given each line that the program says.
    /// - Returns: those lines, and its exit code, which is nil if there is no such program.
    static func run(
        _ arguments: [String], answer: String? = nil, listener: (String) -> Void = { _ in }
    ) -> (said: [String], code: Int32?) {
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0, let lines = fdopen(ends[0], "r") else { return ([], nil) }
        defer { fclose(lines) }
        let process = start(arguments, output: answer, otherOutput: ends)
        close(ends[1])
        guard let process else { return ([], nil) }
        var said: [String] = []
        var line: UnsafeMutablePointer<CChar>?
        var capacity = 0
        defer { free(line) }
        while !Interruption.isRequested, getline(&line, &capacity, lines) > 0, let line {
            let text = String(String(cString: line).prefix { !$0.isNewline })
            said.append(text)
            listener(text)
        }
        if Interruption.isRequested { kill(process, SIGTERM) }
        var status: Int32 = 0
        while waitpid(process, &status, 0) < 0, errno == EINTR {}
        // The signal that ended it, as shells tell it, or else its own code.
        return (said, status & 0x7F == 0 ? status >> 8 & 0xFF : 128 + status & 0x7F)
    }

    private static func start(_ arguments: [String], output: String?, otherOutput pipe: [Int32]) -> pid_t? {
        #if canImport(Darwin)
            var actions: posix_spawn_file_actions_t?
        #else
            var actions = posix_spawn_file_actions_t()
        #endif
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_adddup2(&actions, pipe[1], STDERR_FILENO)
        if let output {
            posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, output, O_WRONLY | O_CREAT | O_TRUNC, 0o600)
        } else {
            posix_spawn_file_actions_adddup2(&actions, pipe[1], STDOUT_FILENO)
        }
        for end in pipe { posix_spawn_file_actions_addclose(&actions, end) }
        let words = arguments.map { strdup($0) } + [nil]
        defer { words.forEach { free($0) } }
        var process: pid_t = 0
        return posix_spawnp(&process, arguments[0], &actions, nil, words, environ) == 0 ? process : nil
    }
}
