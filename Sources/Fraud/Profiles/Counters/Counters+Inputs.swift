package import Rules

extension Counters {
    /// Whether a counter among these inputs still lacks stored payments.
    package func areFilling(for inputs: [OwnInput]) -> Bool {
        inputs.compactMap(index).contains { entries[$0].filling != nil }
    }

    /// The position in `entries`; nil unless the input is a counter that runs.
    package func index(of input: OwnInput) -> Int? { definitions.firstIndex { $0.textIdentity == input.identity } }
}
