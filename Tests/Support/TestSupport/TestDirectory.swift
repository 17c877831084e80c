import Foundation

/// The directory of one test, in memory if possible. It is removed with this object.
package final class TestDirectory: Sendable {
    package let path: String

    package init() throws {
        let root = access("/dev/shm", W_OK) == 0 ? "/dev/shm" : NSTemporaryDirectory()
        path = "\(root)/redoubt-test-\(getpid())-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    }

    deinit { try? FileManager.default.removeItem(atPath: path) }
}
