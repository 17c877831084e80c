import Basics
import Glibc

// Compiled with the sources of DiskStore by chaos/sanitize, without checksums. Any bytes as a table must give an error or
// an answer, and no trap or bad access.

private let folder = try! WorkingFolder(in: "/dev/shm")
private let keys = (0..<120).map { StoreKey(prefix: UInt16($0), high: UInt64($0) << 40) }

/// All tables get this name and seed, so that their keys have the hashes of the sample's.
private let name = TableName("0-1-1.sst")!
private let keySeed: UInt64 = 1

/// Writes a sound table into the folder of inputs, for the fuzzer to begin with.
@_cdecl("LLVMFuzzerInitialize")
public func writeSample(_: UnsafeMutablePointer<Int32>, _: UnsafeMutableRawPointer) -> Int32 {
    let scratch = try! WorkingFolder(in: folder.path)
    var writer = try! TableWriter(name, keySeed: keySeed, in: scratch)
    for key in keys.dropFirst(20) {
        try! [UInt8](repeating: 1, count: Int(key.prefix % 5)).withUnsafeBytes { try writer.append(key, $0) }
    }
    let table = try! writer.finish()
    withExtendedLifetime(table) { try! FolderTree.copy(table.file.path, to: "inputs/sample") }
    return 0
}

@_cdecl("LLVMFuzzerTestOneInput")
public func readTable(_ bytes: UnsafePointer<UInt8>, _ count: Int) -> Int32 {
    let scratch = try! WorkingFolder(in: folder.path)
    let path = "\(scratch.path)/\(name)"
    let descriptor = open(path, O_WRONLY | O_CREAT, 0o600)
    try! FileSystem.write(UnsafeRawBufferPointer(start: bytes, count: count), to: descriptor, path)
    close(descriptor)
    guard let table = try? Table(name, in: scratch) else { return 0 }

    let view = TableView([[table, table]], keySeed: keySeed, disk: DiskReads())
    var copies: [[UInt8]] = []
    for isCold in [false, true] {
        var search = KeySearch(in: [[table, table]], keySeed: keySeed, isCold: isCold)
        try? search.read(keys[...]) { copies.append(Array($1)) }
    }
    for first in [keys[0], keys[70]] {
        try? view.scan(first...StoreKey(prefix: 0x0FFF)) { _, value in
            copies.append(Array(value))
            return true
        }
    }
    return 0
}
