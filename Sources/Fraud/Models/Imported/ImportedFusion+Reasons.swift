import Events

/// An imported model may use a column in ways that no `Finding` describes, so its reasons name the columns themselves.
extension ImportedFusion {
    /// The columns that raise the margin most, each with its share of all that raises it. There is at least one reason,
    /// unless rules have given some.
    func reasons(for event: PaymentEvent, row: UnsafeBufferPointer<Float>, besides others: [Reason]) -> [Reason] {
        let evidence = contributions(event, row)
        let raising = evidence.indices.filter { evidence[$0] > 0 }.sorted { (evidence[$1], $0) < (evidence[$0], $1) }
        let total = raising.reduce(0) { $0 + evidence[$1] }
        var reasons: [Reason] = []
        for index in raising.prefix(ModelExplainer.maximumReasons) {
            let share = evidence[index] / total
            guard reasons.isEmpty || share >= ModelExplainer.leastShare else { break }
            let column = inputs[index].column
            reasons.append(
                Reason(
                    code: "model_" + column.name.replacing(".", with: "_"), text: column.reason(event, row),
                    points: Double(share)))
        }
        guard reasons.isEmpty, others.isEmpty else { return reasons }
        return [Reason(code: "model_baseline", text: "no input raises the score above the model's average", points: 0)]
    }
}
