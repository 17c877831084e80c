public import API
public import Coordinator
public import Detection
import Ledger

extension RuleService {
    /// What activating these rules would mean. Throws if they declare a list with another kind than it has. Without a majority it compares with the rules that this node knows.
    ///
    /// - Parameter program: compiled with warnings, and with the cluster's placeholders.
    public func findings(in program: RuleProgram) async throws(BackendError) -> (
        warnings: [RuleWarning], removed: [String]
    ) {
        let registry = await latestRegistry()
        let errors = program.kindErrors(with: registry.valueLists)
        guard errors.isEmpty else { throw .invalidRules(errors.map { InputFault(line: $0.line, detail: $0.reason) }) }
        return (
            warnings(of: program, registry) + Self.inputWarnings(for: program, registry),
            program.removedRules(since: registry.program)
        )
    }

    /// Adds the same to the receipt of a change. It reads the stored versions, so a repeated request gets the same answer.
    func addFindings(to receipt: inout ChangeReceipt) async {
        let registry = await latestRegistry()
        guard let program = Self.text(version: receipt.version, registry).flatMap({ examine($0, registry) }) else {
            return
        }
        receipt.warnings = warnings(of: program, registry) + Self.inputWarnings(for: program, registry)
        guard receipt.changed else { return receipt.removedRules = [] }
        let earlier = Self.text(version: receipt.version - 1, registry).flatMap {
            try? RuleProgram(yaml: $0, source: registry.ruleSource)
        }
        receipt.removedRules = earlier.map(program.removedRules)
    }

    func warnings(inStored text: String) -> [RuleWarning]? {
        let registry = coordinator.known(\.registry)
        return examine(text, registry).map { warnings(of: $0, registry) }
    }

    /// Only a stored model that does not carry the declarations of its inputs can lack one.
    private static func inputWarnings(for program: RuleProgram, _ registry: DetectionRegistry) -> [RuleWarning] {
        registry.missingInputs(with: program).map { model, names in
            let detail = """
                with these rules the model \(model) lacks \(names.joined(separator: ", ")); \
                keep the declarations that it was trained with, or train a new model
                """
            return RuleWarning(aboutWholeChange: detail)
        }
    }

    private func latestRegistry() async -> DetectionRegistry {
        (try? await coordinator.registry.current().registry) ?? coordinator.known(\.registry)
    }

    static func text(version: UInt64, _ registry: DetectionRegistry) -> String? {
        guard version > 0 else { return RuleProgram.standard(in: registry.version).text }
        return registry.rules.last { $0.number == version }?.text
    }

    private func examine(_ text: String, _ registry: DetectionRegistry) -> RuleProgram? {
        try? RuleProgram(
            yaml: text, source: registry.ruleSource, warns: true, placeholders: coordinator.intake.placeholders)
    }

    private func warnings(of program: RuleProgram, _ registry: DetectionRegistry) -> [RuleWarning] {
        program.warnings(with: registry.valueLists).map {
            RuleWarning(line: $0.line, column: $0.column, detail: $0.reason)
        }
    }
}
