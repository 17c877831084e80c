import Foundation

/// The person who has typed the command, if there is one.
enum Terminal {
    /// Neither the input nor the result is a file or a pipe.
    static var isInteractive: Bool { isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1 }

    /// Also true if a pipe feeds a command that runs in a terminal's foreground.
    static var canAsk: Bool { isInteractive || tcgetpgrp(STDOUT_FILENO) == getpgrp() && isInputAFileOrPipe }

    /// A script that wants no question takes its input from /dev/null.
    private static var isInputAFileOrPipe: Bool {
        var status = stat()
        return fstat(STDIN_FILENO, &status) == 0 && [S_IFIFO, S_IFREG].contains(status.st_mode & S_IFMT)
    }

    /// Only "y" and "yes" confirm.
    static func confirms(_ question: String) -> Bool {
        StandardError.write(question + " [y/N] ")
        let keyboard = isInteractive ? FileHandle.standardInput : FileHandle(forReadingAtPath: "/dev/tty")
        let answer = String(decoding: keyboard?.availableData ?? Data(), as: UTF8.self)
        return ["y", "yes"].contains(answer.trimmingCharacters(in: .whitespacesAndNewlines).lowercased())
    }
}
