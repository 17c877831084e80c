import Foundation

/// The person who has typed the command, if there is one.
enum Terminal {
    /// False in a script, and if the input or the result is a file or a pipe.
    static var canAsk: Bool { isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1 }

    /// Only "y" and "yes" confirm.
    static func confirms(_ question: String) -> Bool {
        StandardError.write(question + " [y/N] ")
        return ["y", "yes"].contains(readLine()?.trimmingCharacters(in: .whitespaces).lowercased())
    }
}
