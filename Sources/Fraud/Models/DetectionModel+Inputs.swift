public import Rules

extension DetectionModel {
    /// Gives the same scores without the inputs that no tree reads, so that nodes keep no counters for them.
    public func withoutUnreadInputs() -> DetectionModel {
        func columns(ofInput index: Int) -> [Int] { [0, 1].map { FusionColumns.count + 2 * index + $0 } }
        let read = fusion.readColumns
        let kept = ownInputs.indices.filter { !read.isDisjoint(with: columns(ofInput: $0)) }
        guard kept.count < ownInputs.count else { return self }
        return DetectionModel(
            header: header, forest: forest, transformer: transformer,
            fusion: fusion.narrowed(to: Array(0..<FusionColumns.count) + kept.flatMap(columns)),
            calibration: calibration, thresholds: thresholds, ownInputs: kept.map { ownInputs[$0] })
    }
}

extension RuleProgram {
    /// With all that these models read. New models don't learn from what is added.
    public func extended(for models: [DetectionModel]) -> RuleProgram { extended(by: models.flatMap(\.ownInputs)) }
}
