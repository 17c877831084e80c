import Events
import Yams

/// Why a text is not YAML. It never quotes the text, because a configuration holds a password.
package struct YAMLFault: Error, Equatable {
    /// Counted from 1.
    package let line: Int
    /// In characters, counted from 1; nil if only the line is known.
    package let column: Int?
    package let reason: String

    /// - Parameter error: of Yams.
    package init(_ error: any Error, in yaml: String) {
        switch error as? YamlError {
        case .scanner(let context, let problem, let mark, _), .parser(let context, let problem, let mark, _),
            .composer(let context, let problem, let mark, _):
            // A quote without its partner is noticed only at the end.
            let place = problem == "found unexpected end of stream" ? context?.mark ?? mark : mark
            let hint = Self.hint(problem, at: place, in: yaml).map { "; \($0)" } ?? ""
            (line, column, reason) = (max(1, place.line), max(1, place.column), "not YAML: \(problem)\(hint)")
        case .duplicatedKeysInMapping(let names, let context):
            let name = RuleNames.excerpt(names.min() ?? "a name")
            (line, column, reason) = (max(1, context.mark.line), nil, "\(name) is given twice")
        case .reader(let problem, let offset, _, _):
            let line = 1 + yaml.prefix(offset ?? 0).count { $0.isNewline }
            (self.line, column, reason) = (line, nil, "not YAML: \(problem)")
        default: (line, column, reason) = (1, nil, "not YAML")
        }
    }

    /// What people usually have to change.
    private static func hint(_ problem: String, at place: Mark, in yaml: String) -> String? {
        switch problem {
        case "found unexpected end of stream": return "a quote begins here and does not end"
        case "mapping values are not allowed in this context":
            return "check the indentation, and put a text with a colon in quotes"
        case "could not find expected ':'": return "a colon and a space must follow the name"
        case "did not find expected key", "did not find expected '-' indicator": return "check the indentation"
        case "found character that cannot start any token", "found a tab character that violates indentation":
            let line = yaml.split(separator: "\n", omittingEmptySubsequences: false).dropFirst(place.line - 1).first
            switch line?.unicodeScalars.dropFirst(place.column - 1).first {
            case "\t": return "it is a tab: indent with spaces"
            case "`": return "delete lines with ```"
            default: return "put a text that begins with it in quotes"
            }
        default: return nil
        }
    }
}
