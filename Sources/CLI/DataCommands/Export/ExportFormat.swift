import ArgumentParser

enum ExportFormat: String, CaseIterable, ExpressibleByArgument, Sendable {
    case csv, ndjson, parquet

    /// By the ending of a file's name: CSV if it has none, nil if it is unknown.
    init?(of path: String) {
        switch Self.ending(of: path) {
        case "", "csv": self = .csv
        case "ndjson", "jsonl", "json": self = .ndjson
        case "parquet": self = .parquet
        default: return nil
        }
    }

    /// In small letters; empty if there is none.
    static func ending(of path: String) -> String {
        let name: Substring = path.split(separator: "/").last ?? ""
        return name.split(separator: ".").dropFirst().last?.lowercased() ?? ""
    }
}
