import API
package import Coordinator
package import Foundation
package import LedgerStore
import Replica

/// What members send each other to compare their tables. The names of cases and labels are part of the format.
package enum ScrubMessage: Codable, Equatable, Sendable {
    case scrubQuestion(id: UInt64, ScrubQuestion)
    case scrubAnswer(id: UInt64, ScrubAnswer)
    case comparison(Comparison, isScheduled: Bool)

    package func frame() -> [UInt8] {
        guard let json = try? JSONDocument.encode(self) else { preconditionFailure("a message can be encoded") }
        return PeerFrame.encode(cluster: json)
    }
}

/// What a member asks others about their tables.
package enum ScrubQuestion: Codable, Equatable, Sendable {
    /// Where the piece ends that begins with this key.
    case piece(LedgerTable, first: UInt128, bytes: Int)
    case content(Piece, index: UInt64, wantsRows: Bool)
    /// Begin the digest of all tables and the state at this entry, which a full backup is to have.
    case witness(index: UInt64, bytesPerSecond: Int)
    case witnessed(index: UInt64)
    /// The pieces from this key on whose digests the member knows without reading them.
    case remembered(LedgerTable, first: UInt128)
    /// How its payments fare. The receiver of a snapshot takes over the factor for its pace.
    case latency(speedup: Double)
}

package enum ScrubAnswer: Codable, Equatable, Sendable {
    case piece(Piece)
    /// `copyOf` is the member's `SnapshotInstallation.uncomparedSource`, and `lacksRows` is that of its `Damage`.
    case digest(String, byteCount: Int = 0, rows: Data? = nil, copyOf: UInt64? = nil, lacksRows: Bool? = nil)
    case remembered([PieceSummary], next: UInt128?)
    /// The receiver of a snapshot also says how far it is.
    case latency(LatencyWatch.Counts, installation: String?)
    case working
    /// The member was beyond the entry, or did not reach it in time. Another entry may do.
    case missed
    case unable(reason: String)

    var digest: String? { if case .digest(let digest, _, _, _, _) = self { digest } else { nil } }
    var byteCount: Int { if case .digest(_, let count, _, _, _) = self { count } else { 0 } }
    var rows: Data? { if case .digest(_, _, let rows, _, _) = self { rows } else { nil } }
    var copyOf: UInt64? { if case .digest(_, _, _, let source, _) = self { source } else { nil } }
    var lacksRows: Bool { if case .digest(_, _, _, _, true?) = self { true } else { false } }
    var piece: Piece? { if case .piece(let piece) = self { piece } else { nil } }
    var reason: String? { if case .unable(let reason) = self { reason } else { nil } }
}
