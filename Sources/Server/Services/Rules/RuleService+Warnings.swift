public import API
import Coordinator
public import Detection
import Ledger

extension RuleService {
    /// What activating these rules would mean. Without a majority it compares with the rules that this node knows.
    public func findings(in program: RuleProgram) async -> (warnings: [RuleWarning], removed: [String]) {
        let registry = await latestRegistry()
        return (
            warnings(of: program, registry) + Self.inputWarnings(for: program, registry),
            program.removedRules(since: registry.program)
        )
    }

    /// Adds the same to the receipt of a change. It reads the stored versions, so a repeated request gets the same answer.
    func addFindings(to receipt: inout ChangeReceipt) async {
        let registry = await latestRegistry()
        guard let program = Self.program(version: receipt.version, registry) else { return }
        receipt.warnings = warnings(of: program, registry) + Self.inputWarnings(for: program, registry)
        let earlier = receipt.changed ? Self.program(version: receipt.version - 1, registry) : program
        receipt.removedRules = earlier.map(program.removedRules)
    }

    func warnings(inStored text: String) -> [RuleWarning]? {
        (try? RuleProgram(yaml: text)).map { warnings(of: $0, coordinator.known(\.registry)) }
    }

    /// Only a model of version 0.3 can lack an input.
    private static func inputWarnings(for program: RuleProgram, _ registry: DetectionRegistry) -> [RuleWarning] {
        registry.missingInputs(with: program).map { model, names in
            let detail = """
                with these rules the model \(model) lacks \(names.joined(separator: ", ")); \
                keep the declarations that it was trained with, or train a new model
                """
            return RuleWarning(line: 1, column: nil, detail: detail)
        }
    }

    private func latestRegistry() async -> DetectionRegistry {
        (try? await coordinator.registry.current().registry) ?? coordinator.known(\.registry)
    }

    private static func program(version: UInt64, _ registry: DetectionRegistry) -> RuleProgram? {
        let text =
            version == 0
            ? RuleProgram.standard(in: registry.version).text : registry.rules.last { $0.number == version }?.text
        return text.flatMap { try? RuleProgram(yaml: $0) }
    }

    private func warnings(of program: RuleProgram, _ registry: DetectionRegistry) -> [RuleWarning] {
        let placeholders = coordinator.intake.removedPlaceholders
        let examined = (try? RuleProgram(yaml: program.text, warns: true, placeholders: placeholders)) ?? program
        return examined.warnings(with: registry.valueLists).map {
            RuleWarning(line: $0.line, column: $0.column, detail: $0.reason)
        }
    }
}
