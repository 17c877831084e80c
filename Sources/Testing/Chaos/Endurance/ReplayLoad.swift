import API
import Foundation
import Glibc

/// Payments that `redoubt replay` posts. None occurs twice.
final class ReplayLoad {
    /// The result of `redoubt replay --json`, as far as it is used here.
    struct Result: Decodable {
        let acknowledged: Int
        let errors: Int
        let retries: Int
        let tx_per_s: Double
        let p99_ms: Double
        let max_ms: Double
    }

    enum Pace {
        /// 200 a second, each with a request of its own.
        case singles
        /// 2,000 a second in batches of 50.
        case batches
    }

    private let cluster: TestCluster
    private var nextRow = 0
    /// Gives the device of a row; nil: the payments name none.
    var device: ((_ row: Int) -> String)?

    init(_ cluster: TestCluster) {
        self.cluster = cluster
    }

    /// Posts at an even pace until it is asked to end, for a quarter of an hour at most.
    func start(_ pace: Pace, at nodes: [Int]) throws -> ClientCommand {
        let (rate, batch, connections) = pace == .singles ? (200, 1, 16) : (2_000, 50, 4)
        return try replay(
            rows: rate * 900, ["--rate", "\(rate)", "--batch", "\(batch)", "--connections", "\(connections)"], at: nodes
        )
    }

    /// Posts as fast as the cluster accepts it.
    @discardableResult
    func ingest(_ payments: Int, at nodes: [Int]) async throws -> Result {
        try await replay(
            rows: payments, ["--batch", "500", "--connections", "8", "--deadline", "300"], at: nodes
        ).result(seconds: 7_200)
    }

    private func replay(rows: Int, _ options: [String], at nodes: [Int]) throws -> ClientCommand {
        let path = "\(cluster.layout.run)/rows-\(nextRow).csv"
        var text = "tx_id,timestamp,customer_id,terminal_id,amount\(device == nil ? "" : ",device_id")\n"
        text.reserveCapacity(rows * 64)
        for row in nextRow..<nextRow + rows {
            let second = row / 10
            let (day, hour, minute) = (1 + second / 86_400 % 28, second / 3_600 % 24, second / 60 % 60)
            let time = [hour, minute, second % 60].map(Self.twoDigits).joined(separator: ":")
            text += "\(row),2026-01-\(Self.twoDigits(day))T\(time)Z,\(row * 7_919 % 99_991),\(row * 104_729 % 3_989),"
            text += "\(1 + row * 31 % 90).\(row % 90 + 10)"
            if let device { text += ",\(device(row))" }
            text += "\n"
        }
        nextRow += rows
        try Data(text.utf8).write(to: URL(fileURLWithPath: path))
        return try ClientCommand(["replay", path] + options, at: nodes, in: cluster)
    }

    private static func twoDigits(_ number: Int) -> String { number < 10 ? "0\(number)" : "\(number)" }

    static func median(_ values: [Double]) -> Double { values.sorted()[values.count / 2] }

    static func spread(_ values: [Double]) -> String {
        func text(_ value: Double) -> String { "\((value * 10).rounded() / 10)" }
        return "\(text(values.min()!)) to \(text(values.max()!)) ms, median \(text(median(values)))"
    }
}

/// What nodes take of memory and disk, over the number of payments.
struct VolumeCurves {
    /// Bytes of one node at one time.
    struct Figures {
        let payments: Int
        let node: Int
        let memory: Int
        let log: Int
        let directory: Int
        let database: Int
        let databaseLog: Int

        func line(rate: Double?) -> String {
            let sizes = [memory, log, directory, database, databaseLog].map { "\($0 >> 20)" }
            return VolumeCurves.columns(["\(payments)", rate.map { "\(Int($0))" } ?? "", "\(node)"] + sizes)
        }
    }

    static let header = columns(["payments", "a second", "node", "RSS MiB", "log", "directory", "database", "its WAL"])

    private var figures: [Figures] = []

    mutating func measure(_ node: Int, in cluster: TestCluster, payments: Int) async throws -> Figures {
        let sizes = try await cluster.query(
            node, "SELECT pg_database_size(current_database()), (SELECT sum(size) FROM pg_ls_waldir())"
        ).split(separator: "|").map { Int($0) ?? 0 }
        let new = Figures(
            payments: payments, node: node, memory: cluster.residentBytes(node) ?? 0,
            log: await cluster.view(node)?.logBytes ?? 0, directory: cluster.diskBytes(node) ?? 0, database: sizes[0],
            databaseLog: sizes[1])
        figures.append(new)
        return new
    }

    func draw(to path: String) throws {
        let panels: [(title: String, size: KeyPath<Figures, Int>)] = [
            ("memory of the node (RSS), MiB", \.memory), ("log on disk, MiB", \.log),
            ("its PostgreSQL, MiB (the payments themselves)", \.database),
        ]
        let colours = ["#0072b2", "#d55e00", "#009e73"]
        let most = Double(max(1, figures.map(\.payments).max() ?? 1))
        var page = SVGPage(title: "Memory and disk", width: 760, height: 30 + panels.count * 220)
        for (row, panel) in panels.enumerated() {
            let top = 30 + Double(row) * 220
            let largest = Double(figures.map { $0[keyPath: panel.size] }.max() ?? 0) / 1_048_576
            // The next of 1, 2, 4 and 8 times a power of ten.
            let ceiling =
                (0...8).flatMap { power in [1, 2, 4, 8].map { $0 * pow(10, Double(power)) } }
                .first { $0 >= largest } ?? largest
            func point(_ one: Figures) -> (Double, Double) {
                let share = Double(one[keyPath: panel.size]) / 1_048_576 / ceiling
                return (70 + 670 * Double(one.payments) / most, top + 170 * (1 - share))
            }
            page.label(70, top - 8, panel.title)
            for quarter in 0...4 {
                let (share, y) = (Double(quarter) / 4, top + 170 * (1 - Double(quarter) / 4))
                page.line(70, y, 740, y, stroke: "#ddd")
                page.label(62, y + 4, "\(ceiling * share)", anchor: "end")
                page.label(70 + 670 * share, top + 186, "\(most * share / 1_000_000) M", anchor: "middle")
            }
            for (position, node) in Set(figures.map(\.node)).sorted().enumerated() {
                let points = figures.filter { $0.node == node }.map(point)
                let colour = colours[position % colours.count]
                for (one, next) in zip(points, points.dropFirst()) {
                    page.line(one.0, one.1, next.0, next.1, stroke: colour)
                }
                page.label(560 + 60 * Double(position), top - 8, "node \(node)", fill: colour)
            }
        }
        try page.write(to: path)
    }

    private static func columns(_ texts: [String]) -> String {
        "  " + texts.map { String(repeating: " ", count: max(0, 10 - $0.count)) + $0 }.joined()
    }
}
