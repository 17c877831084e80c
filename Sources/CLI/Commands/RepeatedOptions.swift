package import ArgumentParser
import Foundation

/// The parser keeps the last value of an option that takes one, and drops the others in silence. This check finds them in
/// every command, from the parser's own description of the command.
package enum RepeatedOptions {
    private struct Description: Decodable {
        struct Command: Decodable {
            let arguments: [Argument]?
        }

        struct Argument: Decodable {
            let kind: String
            let isRepeating: Bool
            let names: [Name]?
        }

        struct Name: Decodable {
            let name: String
        }

        let command: Command
    }

    /// Throws if an option for one value has different ones. The arguments must be valid for the command.
    package static func check(_ arguments: [String], of command: any ParsableCommand.Type) throws {
        let given = options(in: arguments)
        let repeated = given.filter { option in given.contains { $0.name == option.name && $0.value != option.value } }
        guard !repeated.isEmpty else { return }
        let described = try JSONDecoder().decode(Description.self, from: Data(command._dumpHelp().utf8))
        let single = (described.command.arguments ?? []).filter { $0.kind == "option" && !$0.isRepeating }
            .flatMap { $0.names ?? [] }.map { "--" + $0.name }
        guard let name = repeated.map(\.name).first(where: single.contains) else { return }
        // The values may be secrets.
        throw ValidationError("\(name) takes one value, and is given several. Give it once.")
    }

    /// The parser takes no value that begins with two dashes, unless it follows an equals sign.
    private static func options(in arguments: [String]) -> [(name: String, value: String?)] {
        let words = Array(arguments.prefix { $0 != "--" })
        return words.indices.filter { words[$0].hasPrefix("--") }.map { index in
            let parts = words[index].split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            return (String(parts[0]), parts.count == 2 ? String(parts[1]) : words.dropFirst(index + 1).first)
        }
    }
}
