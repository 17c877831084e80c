import Basics
import DiskStore
import Foundation
import TestSupport

typealias StoreContent = [StoreKey: [UInt8]]

let allKeys = StoreKey(prefix: 0)...StoreKey(prefix: .max, high: .max, low: .max)

extension TestDirectory {
    var working: String { "\(path)/stores/working" }
    var saved: String { "\(path)/saves/one" }

    func store() throws -> any KeyValueStore { try DiskStore.make(in: working) }

    func store(copying saved: String) throws -> any KeyValueStore { try DiskStore.open(saved, in: working) }

    /// The folder of the only store.
    func storeFolder() throws -> String { "\(working)/\(try names(in: working)[0])" }

    /// The files of all stores, by their names.
    func workingFiles() throws -> [String: Data] {
        // A store may end meanwhile.
        try names(in: working).reduce(into: [:]) { $0.merge((try? files(in: "\(working)/\($1)")) ?? [:]) { $1 } }
    }
}

extension KeyValueStore {
    /// Compacts as a node does.
    func compact(savingTo folder: String) async throws {
        let compaction = beginCompaction(givesWay: false)
        try await eventually("the compaction") {
            let progress = try compaction()
            if progress == .needsSave { try save(to: folder) }
            return progress == .finished
        }
    }

    /// The keys must ascend.
    func set(_ keys: [StoreKey], to value: [UInt8]) throws {
        try write { put in try value.withUnsafeBytes { for key in keys { try put(key, $0) } } }
    }

    func set(_ content: StoreContent) throws {
        try write { put in
            for (key, value) in content.sorted(by: { $0.key < $1.key }) {
                try value.withUnsafeBytes { try put(key, $0) }
            }
        }
    }
}

extension KeyValueView {
    func content(in keys: ClosedRange<StoreKey> = allKeys) throws -> StoreContent {
        var content = StoreContent()
        try scan(keys) { key, value in
            content[key] = Array(value)
            return true
        }
        return content
    }

    func content(of keys: ArraySlice<StoreKey>) throws -> StoreContent {
        var content = StoreContent()
        try read(keys) { index, value in content[keys[index]] = Array(value) }
        return content
    }
}

extension SeededRandom {
    /// They don't compress, so a search of the files finds them.
    mutating func bytes(_ count: Int) -> [UInt8] { (0..<count).map { _ in UInt8(truncatingIfNeeded: next()) } }

    mutating func key() -> StoreKey { StoreKey(prefix: UInt16(truncatingIfNeeded: next()), high: next()) }

    mutating func records(_ count: Int) -> StoreContent {
        StoreContent(uniqueKeysWithValues: (0..<count).map { _ in (StoreKey(prefix: 7, high: next()), bytes(100)) })
    }
}

func names(in folder: String) throws -> [String] { try FileManager.default.contentsOfDirectory(atPath: folder) }

func files(in folder: String) throws -> [String: Data] {
    try names(in: folder).reduce(into: [:]) { $0[$1] = FileManager.default.contents(atPath: "\(folder)/\($1)") }
}
