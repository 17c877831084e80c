import Basics
import Foundation
import LedgerStore

/// What is known to be wrong with this node's tables. The data directory keeps it across restarts.
struct Damage: Codable, Equatable, Sendable {
    /// The first piece that differs from the majority's.
    var piece: Piece?
    var fault: StoreFault?
    /// A repair has left out the rows of bad pages. Another node may lack the same rows, so this one has no vote.
    var lacksRows = false

    /// It completes "this node's PostgreSQL …". Nil if nothing is wrong.
    var words: String? { piece.map { "differs from the majority in \($0)" } ?? fault?.description }
}

extension Damage {
    func write(to path: String) throws {
        guard self != Damage() else { return try FileSystem.removeDurably(path) }
        try FileSystem.replace(path, by: Array(try JSONEncoder().encode(self)))
    }

    /// A stored file may have a piece alone. A file that can't be understood still means damage, and most rows are payments.
    static func read(from path: String) -> Damage {
        guard let file = FileManager.default.contents(atPath: path) else { return Damage() }
        return (try? JSONDecoder().decode(Damage.self, from: file))
            ?? Damage(piece: (try? JSONDecoder().decode(Piece.self, from: file)) ?? Piece(table: .transactions))
    }
}
