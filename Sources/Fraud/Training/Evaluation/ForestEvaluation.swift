public import Detection
public import Tables

/// A table of numbers whose anomalous rows are marked, to evaluate forests.
public struct LabelledTable: Sendable {
    public let features: FeatureTable
    public let isAnomaly: [Bool]
    /// Columns that hold something else than numbers and are left out.
    public let otherColumns: [String]

    public static let maximumColumns = 4096
    private static let labels = ["label", "class", "isfraud", "txfraud", "fraud", "outlier", "anomaly"]

    /// The column `label`, or one with another usual name for it, marks anomalies with 1. All others that have a name and
    /// hold numbers are features, unless they are `ignored`.
    public init(path: String, file: FileOptions = FileOptions(), forms: CellForms = CellForms(), ignored: [String] = [])
        throws(TableError)
    {
        let reader = try TableReader(path: path, options: file) { header throws(TableError) in
            _ = try Self.columns(header)
        }
        let (header, cells) = (reader.header, CellReader(reader, forms: forms))
        var (label, candidates) = try Self.columns(header)
        for name in ignored where name != "*" {
            let named = header.indices.filter { header[$0].lowercased() == name.lowercased() }
            if named.isEmpty { file.notice("Warning: there is no column '\(name)' to ignore") }
            candidates.removeAll(where: named.contains)
        }
        cells.numbers = candidates
        var columns = candidates
        var others: [(column: Int, text: String)] = []
        var features: FeatureTable?
        var isAnomaly: [Bool] = []
        while try reader.next({ row throws(TableError) -> Void in
            guard row.count > max(label, columns.last ?? 0) else {
                throw TableError("\(row.count) fields where the header has \(header.count)")
            }
            if features == nil {
                others = columns.filter { !Self.hasNumber(row, $0) }.map { ($0, row.text($0)) }
                columns.removeAll { column in others.contains { $0.column == column } }
                guard !columns.isEmpty else { throw TableError("no column but the label has a number") }
                features = FeatureTable(columns: columns.map { header[$0] })
            }
            for (column, text) in others where Self.hasNumber(row, column) {
                throw TableError("\(header[column]) is a number here, and '\(text)' in the first row")
            }
            guard let mark = row.flag(label) else {
                throw TableError("\(header[label]) is '\(row.text(label))', not 0 or 1")
            }
            isAnomaly.append(mark)
            var values: [Float] = []
            values.reserveCapacity(columns.count)
            for column in columns { values.append(try Self.value(row, column, cells)) }
            features!.append(row: values)
        }) != nil {}
        self.features = features ?? FeatureTable(columns: columns.map { header[$0] })
        self.isAnomaly = isAnomaly
        otherColumns = others.map { header[$0.column] }
    }

    private static func columns(_ header: [String]) throws(TableError) -> (label: Int, features: [Int]) {
        let names = header.map { $0.lowercased().filter(\.isLetter) }
        guard let label = labels.lazy.compactMap({ names.firstIndex(of: $0) }).first else {
            throw TableError("no column 'label' in the header")
        }
        let features = header.indices.filter { $0 != label && !header[$0].isEmpty }
        guard !features.isEmpty else { throw TableError("no column beside '\(header[label])'") }
        guard features.count < maximumColumns else { throw TableError("more than \(maximumColumns) columns") }
        return (label, features)
    }

    private static func hasNumber(_ row: TableRow, _ column: Int) -> Bool {
        row.hasNumber(column) || truth(row, column) != nil
    }

    private static func value(_ row: TableRow, _ column: Int, _ reader: CellReader) throws(TableError) -> Float {
        do throws(TableError) {
            return Float(try reader.number(row, column).value)
        } catch {
            guard let truth = truth(row, column) else { throw error }
            return truth
        }
    }

    private static func truth(_ row: TableRow, _ column: Int) -> Float? {
        switch row.text(column).lowercased() {
        case "true": 1
        case "false": 0
        default: nil
        }
    }
}

/// How well isolation forests find the anomalies of a table. Each seed's forest is trained on all rows without their
/// labels and evaluated on the same rows.
public struct ForestEvaluation: Sendable, Equatable {
    public let rows: Int
    public let columns: Int
    public let anomalies: Int
    public let seeds: [UInt64]
    /// Area under the ROC curve and average precision of each seed's forest.
    public private(set) var auc: [Double] = []
    public private(set) var ap: [Double] = []

    /// Throws unless the table has both anomalies and normal rows.
    public init(_ table: LabelledTable, seeds: [UInt64], progress: (Int) -> Void = { _ in }) throws(TrainingError) {
        precondition(!seeds.isEmpty, "at least one forest")
        rows = table.features.rows
        columns = table.features.columns.count
        anomalies = table.isAnomaly.count { $0 }
        self.seeds = seeds
        guard anomalies > 0, anomalies < rows else {
            throw TrainingError("the table has no anomalies, or nothing else")
        }
        for seed in seeds {
            var options = IsolationForest.Options()
            options.seed = seed
            let forest = IsolationForest(training: table.features, options: options)
            let ranking = Ranking(scores: forest.scores(table.features), isFraud: table.isAnomaly)
            auc.append(ranking.areaUnderROC ?? 0)
            ap.append(ranking.averagePrecision ?? 0)
            progress(auc.count)
        }
    }
}
