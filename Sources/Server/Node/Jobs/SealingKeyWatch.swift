import Basics
import Coordinator
import Ledger
import Logging
import Metrics
import Security

/// Takes over changes of the file of encryption keys, unless a key is gone that the cluster still needs.
struct SealingKeyWatch: NodePart {
    let core: NodeCore

    func run() async {
        var watch = FileWatch([configuration.sealingKeyPath])
        // The file may have changed since the start.
        var isDue = true
        let stale = Gauge(label: "redoubt_sealing_key_stale")
        await repeating("the key file is not taken, and the keys stay as they were") {
            if watch.hasChanged() { isDue = true }
            guard isDue else { return }
            defer { stale.record(isDue ? 1.0 : 0.0) }
            try await adoptKeyFile()
            isDue = false
        }
    }

    private func adoptKeyFile() async throws {
        let ring = try KeyRing.load(path: configuration.sealingKeyPath)
        let before = sealer.ring.keyIDs
        let removed = before.filter { !ring.keyIDs.contains($0) }
        if !removed.isEmpty {
            let needed = try await coordinator.control().neededKeys(of: coordinator.members) ?? []
            if let key = removed.first(where: needed.contains) { throw SecurityError.missingKey(key) }
        }
        try sealer.adopt(ring)
        if ring.keyIDs != before { logger.notice("the key file is read again", metadata: ["keys": "\(ring)"]) }
    }
}
