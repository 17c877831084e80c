import Basics
import Detection
import TestSupport
import Testing

/// A random tree in LightGBM's terms, which decides in doubles. Tests/System/imports compares with the real LightGBM.
private struct DrawnTree {
    static let features: [Feature] = [.gapSeconds, .amount, .hour]
    static let numbers: [Double] = [0, -0.5, 0.1, 0.7, 1, 3, 33, 64, -7, 1e-36, 16_777_219, 1e30]

    var columns: [Int] = []
    var thresholds: [Double] = []
    var types: [Int] = []
    var lefts: [Int] = []
    var rights: [Int] = []
    var leaves: [Double] = []
    /// Two words for each set.
    var sets: [UInt32] = []

    init(_ random: inout SeededRandom) { _ = grow(leafCount: 1 + random.below(20), &random) }

    private mutating func grow(leafCount: Int, _ random: inout SeededRandom) -> Int {
        guard leafCount > 1 else {
            leaves.append(random.nextUnit() - 0.5)
            return -leaves.count
        }
        let node = columns.count
        columns.append(random.below(Self.features.count))
        types.append(random.below(12))
        if types[node] & 1 == 1 {
            thresholds.append(Double(sets.count / 2))
            for _ in 0..<2 { sets.append(UInt32(truncatingIfNeeded: random.next())) }
        } else {
            thresholds.append((Self.numbers + [1e300, -1e300, .infinity]).randomElement(using: &random)!)
        }
        lefts.append(0)
        rights.append(0)
        let onLeft = 1 + random.below(leafCount - 1)
        lefts[node] = grow(leafCount: onLeft, &random)
        rights[node] = grow(leafCount: leafCount - onLeft, &random)
        return node
    }

    func output(_ row: [Double]) -> Double {
        var node = columns.isEmpty ? -1 : 0
        while node >= 0 { node = goesLeft(row[columns[node]], at: node) ? lefts[node] : rights[node] }
        return leaves[~node]
    }

    private func goesLeft(_ given: Double, at node: Int) -> Bool {
        if types[node] & 1 == 1 {
            guard let category = Int(exactly: given.rounded(.towardZero)), 0..<64 ~= category else { return false }
            return sets[2 * Int(thresholds[node]) + category / 32] & (1 << (category % 32)) != 0
        }
        let missing = types[node] >> 2
        let value = given.isNaN && missing != 2 || abs(given) < 1e-35 ? 0 : given
        return value.isNaN || missing == 1 && value == 0 ? types[node] & 2 != 0 : value <= thresholds[node]
    }

    var text: String {
        let lines: KeyValuePairs<String, [Any]> = [
            "Tree": [0], "num_leaves": [leaves.count], "num_cat": [sets.count / 2], "split_feature": columns,
            "threshold": thresholds, "decision_type": types, "left_child": lefts, "right_child": rights,
            "leaf_value": leaves, "leaf_count": Array(leaves.indices),
            "cat_boundaries": Array(stride(from: 0, through: sets.count, by: 2)), "cat_threshold": sets,
        ]
        return lines.map { "\($0.key)=\($0.value.map { "\($0)" }.joined(separator: " "))\n" }.joined()
    }
}

@Suite struct LightGBMTests {
    private static let header = """
        tree
        version=v4
        num_class=1
        num_tree_per_iteration=1
        max_feature_idx=2
        objective=binary sigmoid:2

        """

    /// Brazil is suspicious, and more so above 100 euros.
    private static let small =
        header + """
            feature_names=hour country amount
            Tree=0
            num_leaves=3
            num_cat=1
            split_feature=1 2
            threshold=0 100
            decision_type=9 2
            left_child=1 -2
            right_child=-1 -3
            leaf_value=-2 0 1
            leaf_count=80 10 10
            cat_boundaries=0 1
            cat_threshold=2
            is_linear=0
            end of trees
            [is_unbalance: 1]
            [scale_pos_weight: 1]
            pandas_categorical:[["DE", "B\\u0052"]]
            """

    private func convert(_ text: some Sequence<UInt8>, own: [OwnInput] = []) throws(LightGBMRefusal) -> DetectionModel {
        let base = ModelFixtures.model
        return try LightGBMModel(text: Array(text))
            .model(header: base.header, thresholds: base.thresholds, available: own, base: base)
    }

    private static let noRules = try! RuleProgram(yaml: "rules: []")

    private func assess(_ model: DetectionModel, _ row: [Double], country: String? = nil) -> Assessment {
        var features = FeatureVector()
        for (feature, value) in zip(DrawnTree.features, row) { features[feature] = value.isNaN ? -1 : Float(value) }
        return Detector(model: model, rules: Self.noRules, lists: ValueLists(), cacheCapacity: 1)
            .assess(event(country: country), Observation(features: features, token: Token()), history: TokenSequence())
    }

    @Test(arguments: seeds(6) as [UInt64]) func randomTreesKeepTheirProbabilities(seed: UInt64) throws {
        var random = SeededRandom(seed)
        let trees = (0..<8).map { _ in DrawnTree(&random) }
        let isForest = seed.isMultiple(of: 2)
        var text = Self.header + "feature_names=gap_seconds amount hour\n" + (isForest ? "average_output\n" : "")
        text += trees.map(\.text).joined() + "end of trees\npandas_categorical:null\n"
        let converted = try convert((seed.isMultiple(of: 3) ? text.replacing("\n", with: "\r\n") : text).utf8)
        let model = try DetectionModel(decoding: converted.encode())
        #expect(model == converted && model.isImported && model.with(model.thresholds) == model)
        for _ in 0..<100 {
            let row = (0..<3).map { _ in Double(Float((DrawnTree.numbers + [.nan]).randomElement(using: &random)!)) }
            let margin = trees.reduce(0) { $0 + 2 * $1.output(row) } / (isForest ? 8 : 1)
            #expect(abs(assess(model, row).score - Mathematics.sigmoid(Float(margin))) < 1e-6, "\(row)")
        }
    }

    @Test func reasonsNameTheColumnsThatRaiseTheScore() throws {
        let model = try convert(Self.small.utf8)
        let blocked = assess(model, [0, 101], country: "BR")
        #expect(blocked.decision == .block && abs(blocked.score - 0.880_797) < 1e-6)
        #expect(blocked.reasons.map(\.code) == ["model_country", "model_amount"])
        #expect(blocked.reasons.map { ($0.points * 100).rounded() } == [80, 20])
        #expect(blocked.reasons.first?.text == "the country BR raises the model's score")
        #expect(assess(model, [0, 100], country: "BR").decision == .review)
        for country in ["DE", "JP", nil] {
            #expect(abs(assess(model, [0, 101], country: country).score - 0.017_986) < 1e-6)
        }
        #expect(try LightGBMModel(text: Array(Self.small.utf8)).reweightingParameters == ["is_unbalance"])
        #expect(model.features == Feature.count)
    }

    @Test(arguments: [
        ["binary sigmoid:2", "lambdarank", "objective is lambdarank"], ["num_class=1", "num_class=3", "multiclass"],
        ["v4", "v5", "format is v5"], ["is_linear=0", "is_linear=1", "linear trees"],
        ["hour", "outcome", "became of it: outcome"], ["hour", "fields.x", "unknown columns: fields.x"],
        ["hour", "amount", "each column once"], ["hour", "currency", "text among currency, country"],
        ["num_leaves=3", "num_leaves=130001", "too large"], ["end of trees", "", "cut off"],
        ["left_child=1", "left_child=0", "invalid child"], ["value=-2", "value=nan", "leaf value"],
        ["DE", "other", "'other' in country"], ["DE", "BR", "category twice"], ["]]", "], [1]]", "2 lists"],
    ]) func whatCannotRunIsRefusedByName(edit: [String]) {
        let refusal = #expect(throws: LightGBMRefusal.self) {
            try convert(Self.small.replacing(edit[0], with: edit[1]).utf8)
        }
        #expect(refusal?.description.contains(edit[2]) == true, "\(String(describing: refusal))")
    }

    @Test func categoriesThatIdentifyPeopleAreRefused() throws {
        func inputs(_ name: String, _ type: FieldType, values: Int, splits: String = "1 2") throws -> [String] {
            let text = Self.small.replacing("country", with: "fields.\(name)")
                .replacing(#"["DE", "B\u0052"]"#, with: (0..<values).map { "v\($0)" }.description)
                .replacing("split_feature=1 2", with: "split_feature=\(splits)")
            return try convert(text.utf8, own: [OwnInput(field: name, type)]).ownInputs.map(\.name)
        }
        for (name, most) in [("card_id", 32), ("karte", 1_000)] {
            #expect(try inputs(name, .id, values: most) == ["fields.\(name)"])
            let refusal = #expect(throws: LightGBMRefusal.self) { try inputs(name, .id, values: most + 1) }
            #expect(refusal?.description.contains("people or cards: fields.\(name).") == true)
        }
        #expect(try inputs("email", .email, values: 33) == ["fields.email"])
        #expect(try inputs("card_id", .id, values: 33, splits: "0 2").isEmpty)
    }

    @Test func nodesNameTheFormatsOfOtherPrograms() {
        let files = [
            (Self.small, "redoubt model push"), (#"{"learner":{"tree_info":[0]"#, "XGBoost"),
            ("{L\0\0\0\0\0\0\0\u{7}learner", "XGBoost"),
            ("\u{8}\u{8}\u{12}\u{8}skl2onnx", "ONNX"), ("CBM1", "CatBoost"),
        ]
        for (file, name) in files {
            let error = #expect(throws: MalformedBytes.self) { try DetectionModel(decoding: Array(file.utf8)) }
            #expect(error?.reason.contains(name) == true)
        }
    }

    @Test(arguments: seeds(3) as [UInt64]) func aDamagedTextIsRefusedOrRuns(seed: UInt64) throws {
        var random = SeededRandom(seed)
        let pieces = [
            "", "0", "1", "-", " ", "\n", "4294967295", "-9223372036854775808", "e308", "nan", "[", "\"", "\\",
        ]
        for _ in 0..<300 {
            var text = Array(Self.small.utf8)
            for _ in 0...random.below(3) {
                let start = random.below(text.count)
                text.replaceSubrange(start..<start + random.below(2), with: pieces[random.below(pieces.count)].utf8)
            }
            guard let model = try? convert(text) else { continue }
            #expect(0...1 ~= assess(try DetectionModel(decoding: model.encode()), [0, 101], country: "BR").score)
        }
    }

    @Test(arguments: seeds(2) as [UInt64]) func aDamagedArtifactIsRefusedOrRuns(seed: UInt64) throws {
        var random = SeededRandom(seed)
        let artifact = try convert(Self.small.utf8).encode()
        for _ in 0..<60 {
            var bytes = artifact
            bytes[bytes.count - 1 - random.below(140)] = [0, 1, 2, 127, 255][random.below(5)]
            bytes.replaceSubrange(8..<16, with: RuleNames.fingerprint(bytes[16...]).encoded)
            guard let model = try? DetectionModel(decoding: bytes) else { continue }
            #expect(0...1 ~= assess(model, [0, 101], country: "BR").score)
        }
    }
}
