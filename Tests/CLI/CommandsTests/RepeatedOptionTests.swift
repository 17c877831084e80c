import ArgumentParser
import ClientCommands
import Commands
import PaymentTables
import Testing

@Suite struct `Repeated options` {
    private func refusal(_ line: String, of command: any ParsableCommand.Type = ListsPutCommand.self) -> String? {
        do {
            try RepeatedOptions.check(line.split(separator: " ").map(String.init), of: command)
            return nil
        } catch {
            return "\(error)"
        }
    }

    private func commands(below command: any ParsableCommand.Type) -> [any ParsableCommand.Type] {
        let children = command.configuration.subcommands
        return children.isEmpty ? [command] : children.flatMap(commands)
    }

    /// The usage line marks the options that repeat. It is another source than the one that the check reads.
    @Test func `are read whole or refused by name in every command`() {
        var counts = (refused: 0, read: 0)
        for command in commands(below: Redoubt.self) {
            let help = command.helpMessage(includeHidden: true, columns: 100_000)
            let usage = command.usageString(for: command, includeHidden: true)
            for match in help.matches(of: #/\n  (--[a-z0-9-]+) (<[^>]+>)/#) {
                let name = String(match.1)
                let found = refusal("\(name) 1 \(name)=2", of: command)
                let repeats = usage.contains("\(name) \(match.2) ...")
                // A long usage line has only <options>.
                if usage.contains("\(name) ") { #expect((found == nil) == repeats, "\(name) of \(command)") }
                #expect(found?.hasPrefix("\(name) takes one value") ?? true)
                if found == nil { counts.read += 1 } else { counts.refused += 1 }
                #expect(found != nil || Self.lists.contains(name), "\(name) of \(command)")
            }
            #expect(!help.contains(#/\n  -[a-gi-z]/#), "the check knows no short option, and \(command) has one")
        }
        #expect(counts.refused > 200 && counts.read > 50)
    }

    /// The options that take several values in some command.
    private static let lists: Set = [
        "--url", "--file", "--column", "--constant", "--minor-digits", "--value", "--ignore", "--labels",
        "--labels-column",
        "--labels-constant", "--attack", "--name", "--role", "--property", "--topic", "--database", "--rate",
        "--seconds",
    ]

    @Test func `may have the same value, and end at two dashes`() {
        #expect(refusal("--kind ip --kind=ip --json --json") == nil)
        #expect(refusal("--kind ip -- --kind user") == nil)
        #expect(refusal("--token s3cret --token other")?.contains("s3cret") == false)
    }

    @Test func `can't give one thing two values`() throws {
        #expect(fault("rates set SEK=11 sek=12")?.contains("SEK is given twice") == true)
        #expect(fault("kafka topic t --property acks=1 --property acks=0")?.contains("acks is given twice") == true)
        var mapping = ColumnMapping()
        #expect(throws: ValidationError.self) {
            try mapping.add(columns: [], constants: ["currency=EUR", "currency=USD"])
        }
        #expect(throws: ValidationError.self) {
            try mapping.add(columns: [], constants: [], values: ["label:cb=fraud", "label:CB=legitimate"])
        }
        #expect(throws: ValidationError.self) { try mapping.add(columns: [], constants: ["user_id=a", "customer=b"]) }
    }
}
