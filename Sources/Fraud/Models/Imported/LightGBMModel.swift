import Events
package import Rules

/// A binary classifier of LightGBM, on its way to becoming a `DetectionModel`.
///
/// The text names its columns, but says nothing of what they mean. `model push` therefore binds each name to a
/// `FeatureColumn` and sends an ordinary artifact, so nodes never parse the text. Whatever would give other probabilities
/// than LightGBM's is refused here.
package struct LightGBMModel {
    package let columnNames: [String]
    private let text: LightGBMText
    private let trees: LeafwiseTrees

    package init(text bytes: [UInt8]) throws(LightGBMRefusal) {
        text = try LightGBMText(bytes)
        let header = text.header
        guard ["v2", "v3", "v4"].contains(header["version"]) else {
            let version = RuleNames.excerpt(header["version"] ?? "none")
            throw LightGBMRefusal("the model's format is \(version), and Redoubt reads v2 to v4")
        }
        let slope = try Self.sigmoid(of: header)
        columnNames = header.words("feature_names")
        guard try header.size("max_feature_idx") == columnNames.count - 1, Set(columnNames).count == columnNames.count
        else { throw .damage("feature_names must name each column once") }
        guard !text.trees.isEmpty else { throw LightGBMRefusal("the model has no trees") }
        guard header["tree_sizes"] == nil || header.words("tree_sizes").count == text.trees.count else {
            throw .damage("it has another number of trees than tree_sizes lists")
        }
        // A random forest takes the mean of its trees. The leaves of dart have their weights in them.
        let divisor = header["average_output"] == nil ? 1 : Double(text.trees.count)
        trees = try LeafwiseTrees(text.trees, columnCount: columnNames.count, scale: slope / divisor)
    }

    /// The factor of the margin, from a line such as `objective=binary sigmoid:1`.
    private static func sigmoid(of header: LightGBMText.Section) throws(LightGBMRefusal) -> Double {
        let words = header.words("objective")
        guard words.first == "binary" else {
            throw LightGBMRefusal(
                "the model's objective is \(RuleNames.excerpt(words.first ?? "custom")), and Redoubt runs only binary")
        }
        guard header["num_class"] == "1", header["num_tree_per_iteration"] == "1" else {
            throw LightGBMRefusal("the model is multiclass, and Redoubt runs only binary")
        }
        guard words.count == 2, let slope = Double(words[1].trimmingPrefix("sigmoid:")), slope > 0 else {
            throw .damage("its objective has no sigmoid above 0")
        }
        return slope
    }

    /// The training rows that the first tree saw.
    package var rows: Int { text.trees[0].words("leaf_count").reduce(0) { $0 + Int(UInt32($1) ?? 0) } }

    /// The parameters that gave frauds another weight in training than they have in life.
    package var reweightingParameters: [String] {
        let neutral = [
            "is_unbalance": "0", "scale_pos_weight": "1", "pos_bagging_fraction": "1", "neg_bagging_fraction": "1",
        ]
        return neutral.filter { text.parameters[$0.key] ?? $0.value != $0.value }.keys.sorted()
    }

    /// - Parameter available: the own fields and counters that columns may name.
    /// - Parameter base: gives its forest and its transformer, whose scores rules may read.
    package func model(
        header: ModelHeader, thresholds: DecisionThresholds, available: [OwnInput], base: DetectionModel
    ) throws(LightGBMRefusal) -> DetectionModel {
        var inputs = try columns(among: FeatureColumn.all(with: available)).map { ImportedFusion.Input(column: $0) }
        for (index, categories) in zip(try categoryIndexes(inputs.map(\.column)), text.categories) {
            inputs[index].codes = try Self.codes(of: categories, in: inputs[index].column)
        }
        // A column that no tree reads must not keep a counter running.
        let read = Set(trees.splits.map(\.column)).sorted()
        var trees = trees
        let indexes = Dictionary(uniqueKeysWithValues: zip(read, UInt16(0)...))
        for index in trees.splits.indices { trees.splits[index].column = indexes[trees.splits[index].column]! }
        inputs = read.map { inputs[Int($0)] }
        let ownInputs = inputs.filter { $0.column.fusionIndex ?? 0 >= FusionColumns.count }
            .compactMap { input in available.first { $0.name == input.column.name } }
        try Self.refuseIdentifiers(among: ownInputs, inputs)
        let columns = FeatureColumn.all(with: ownInputs)
        inputs = inputs.map { input in
            ImportedFusion.Input(column: columns.first { $0.name == input.column.name }!, codes: input.codes)
        }
        let model = DetectionModel(
            header: header, base: base, imported: ImportedFusion(inputs: inputs, trees: trees), thresholds: thresholds,
            ownInputs: ownInputs)
        guard model.artifactBytes <= DetectionModel.maximumBytes else {
            throw LightGBMRefusal(
                "the model is too large: its trees and categories take \(model.artifactBytes) bytes in a node, and "
                    + "\(DetectionModel.maximumBytes) are allowed")
        }
        return model
    }

    // MARK: Columns

    /// What `redoubt export` and the usual tables call things that are not known before a decision.
    private static let laterFacts = ["is_fraud", "label_source", "outcome", "outcome_code", "probability"]

    private func columns(among known: [FeatureColumn]) throws(LightGBMRefusal) -> [FeatureColumn] {
        guard columnNames[0] != "Column_0" else {
            throw LightGBMRefusal(
                "the model's columns have no names (Column_0 and so on). Train it on a data frame, or give feature_name"
            )
        }
        let facts = columnNames.filter { FeatureColumn.Fact(rawValue: $0) != nil || Self.laterFacts.contains($0) }
        guard facts.isEmpty else {
            throw LightGBMRefusal(
                "the model reads columns that identify a payment or say what became of it: \(Self.list(facts)). "
                    + "Train it without them")
        }
        let byName = Dictionary(known.map { ($0.name, $0) }) { first, _ in first }
        let unknown = columnNames.filter { byName[$0] == nil }
        guard unknown.isEmpty else {
            let isOwn = unknown.contains { $0.contains(".") }
            throw LightGBMRefusal(
                "the model reads unknown columns: \(Self.list(unknown)). A node has those that `redoubt features` writes"
                    + (isOwn ? ". For own fields and counters that the rules lack, give that file with --features" : "")
            )
        }
        return columnNames.compactMap { byName[$0] }
    }

    /// The columns to which the lists of `pandas_categorical` belong: all texts, and the numbers that LightGBM took for
    /// categories if there are lists for those too.
    private func categoryIndexes(_ columns: [FeatureColumn]) throws(LightGBMRefusal) -> [Int] {
        let texts = columns.indices.filter { columns[$0].isText }
        if texts.count == text.categories.count { return texts }
        guard texts.count < text.categories.count else {
            throw LightGBMRefusal(
                "the model lacks the categories of a text among \(Self.list(texts.map { columnNames[$0] })). "
                    + "Train it on a data frame in which each text has the type category")
        }
        let declared = (text.parameters["categorical_feature"] ?? "").split(separator: ",").compactMap { Int($0) }
        let all = columns.indices.filter { columns[$0].isText || declared.contains($0) }
        guard all.count == text.categories.count else {
            throw LightGBMRefusal(
                "the model does not say to which columns its \(text.categories.count) lists in pandas_categorical "
                    + "belong. Give the type category only to texts, and name numbers in categorical_feature")
        }
        return all
    }

    private static func codes(of categories: [LightGBMText.Category], in column: FeatureColumn)
        throws(LightGBMRefusal) -> [UInt64: UInt32]
    {
        func foreign(_ value: String) -> LightGBMRefusal {
            LightGBMRefusal(
                "the model has the category '\(RuleNames.excerpt(value))' in \(column.name), which no payment has there. "
                    + "Train it on the values as they are exported, and leave missing ones missing")
        }
        var codes: [UInt64: UInt32] = [:]
        for (category, code) in zip(categories, UInt32(0)...) {
            switch category {
            case .text(let text):
                guard column.canHold(text) else { throw foreign(text) }
                codes[RuleNames.fingerprint(text.utf8)] = code
            case .number(let number):
                guard !column.isText, Float(exactly: number) != nil else { throw foreign("\(number)") }
                codes[ImportedFusion.Input.key(of: number)] = code
            }
        }
        guard codes.count == categories.count else { throw .damage("\(column.name) has a category twice") }
        return codes
    }

    /// An own field with more categories counts as an id, whatever its name. Merchant category codes stay below.
    private static let maximumCategories = 1_000

    /// A model has an unkeyed hash of each category, which viewers can download and no erasure reaches.
    private static func refuseIdentifiers(among own: [OwnInput], _ inputs: [ImportedFusion.Input])
        throws(LightGBMRefusal)
    {
        let identifiers = own.filter { input in
            guard let field = input.field, field.type != .email, field.type != .country,
                let codes = inputs.first(where: { $0.column.name == input.name })?.codes
            else { return false }
            return codes.count > (FieldName(field.name).suggestsPerson ? FieldName.fewValues : maximumCategories)
        }
        guard !identifiers.isEmpty else { return }
        throw LightGBMRefusal(
            "the model has categories that may identify people or cards: \(list(identifiers.map(\.name))). "
                + "No erasure would reach them. Train it without these columns, and use counters by them")
    }

    private static func list(_ names: [String]) -> String {
        let shown = names.prefix(20).map { RuleNames.excerpt($0) }.joined(separator: ", ")
        return names.count > 20 ? "\(shown) and \(names.count - 20) more" : shown
    }
}
