import API
import ArgumentParser
import Foundation

/// What a command prints on standard output: text for people, or one JSON object for programs.
package protocol CommandResult: Encodable {
    var text: String { get }
    /// The command has a result and still ends with exit code 1.
    var isFailure: Bool { get }
    /// For a result that has other exit codes than 0 and 1.
    var exitStatus: Int32 { get }
}

extension CommandResult {
    package var isFailure: Bool { false }
    package var exitStatus: Int32 { isFailure ? 1 : 0 }
}

/// The cluster's answer to a change, which may have been in effect already.
protocol ChangeAnswer: Encodable, Sendable {
    var changed: Bool { get }
}

extension ChangeReceipt: ChangeAnswer {}
extension AccessReceipt: ChangeAnswer {}

/// A sentence for people, and the cluster's own answer for programs.
package struct ChangeResult: CommandResult, Sendable {
    private let answer: any ChangeAnswer
    package let text: String

    init(_ answer: any ChangeAnswer, _ changed: String, unchanged: String = "Nothing changed: it was so already.") {
        self.answer = answer
        text = answer.changed ? changed : unchanged
    }

    package func encode(to encoder: any Encoder) throws { try answer.encode(to: encoder) }
}

package struct OutputFormat: ParsableArguments {
    @Flag(name: .long, help: "Print the result as one JSON object.")
    package var json = false

    package init() {}

    package func print(_ result: some CommandResult) throws {
        Swift.print(json ? String(decoding: try JSONDocument.encode(result), as: UTF8.self) : result.text)
        if result.exitStatus != 0 { throw ExitCode(result.exitStatus) }
    }
}

/// Left-aligned columns with two spaces between them.
package enum TextTable {
    /// A missing value is shown as a dash.
    package static func text(_ header: [String], _ rows: [[(any CustomStringConvertible)?]]) -> String {
        let lines = [header] + rows.map { row in row.map { cell in cell.map { "\($0)" } ?? "-" } }
        let widths = header.indices.map { column in lines.map { $0[column].count }.max() ?? 0 }
        return lines.map { cells in
            let padded = zip(cells, widths).dropLast().map { $0 + String(repeating: " ", count: $1 - $0.count + 2) }
            return padded.joined() + (cells.last ?? "")
        }.joined(separator: "\n")
    }
}

extension Double {
    package func rounded(places: Int) -> Double {
        let scale = pow(10.0, Double(places))
        return (self * scale).rounded() / scale
    }
}

extension Duration {
    package var seconds: Double { Double(components.seconds) + Double(components.attoseconds) * 1e-18 }

    package var microseconds: Int64 { components.seconds * 1_000_000 + components.attoseconds / 1_000_000_000_000 }
}

extension Comparable {
    package func clamped(to range: ClosedRange<Self>) -> Self { min(max(self, range.lowerBound), range.upperBound) }
}

/// Refuses an option whose value is outside its range. Nil is an option without a value.
package func check<Value: Comparable>(_ option: String, _ value: Value?, in range: ClosedRange<Value>) throws {
    guard let value, !range.contains(value) else { return }
    throw ValidationError("\(option) must be from \(range.lowerBound) to \(range.upperBound).")
}

/// An error that is only shown.
package struct CommandFailure: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}
