import Foundation
import NodeCommands
import TestSupport
import Testing

@Suite struct `The commands demo and setup` {
    private static let repository = repositoryRoot

    @Test func `carry the files of the repository, and all that their scripts name`() throws {
        let files = ClusterScripts.files
        #expect(files.keys.contains("cluster/up") && files.keys.contains("cluster/host/setup"))
        for (path, bytes) in files {
            let isEqual = try Data(contentsOf: Self.repository.appending(path: path)) == Data(bytes)
            #expect(isEqual, "\(path)")
            guard !path.hasSuffix(".model") else { continue }
            for match in String(decoding: bytes, as: UTF8.self).matches(of: /\$REPOSITORY\/(cluster\/[\w.\/-]+)/) {
                #expect(files.keys.contains(String(match.1)), "\(path) needs \(match.1)")
            }
        }
    }

    @Test(arguments: [
        "demo", "demo --no-sample --port-offset 100", "demo kill 2", "demo down --wipe", "setup",
        "setup --address fraud-1.example --name 10.0.0.9", "setup invite 2 --address fd00::2 --output file",
        "setup join file --no-start", "setup --backup /mnt/backups", "setup --backup s3://vault/fraud",
        "demo --nodes 1",
    ])
    func take(line: String) { #expect(fault(line) == nil) }

    @Test(arguments: [
        ("demo kill", "which node"), ("demo status 1", "takes no node"), ("demo stop 10", "1 to 9"),
        ("demo --wipe", "goes with down"), ("demo down --no-sample", "go with up"),
        ("setup --address 10.0.0.1:8443", "without a port"), ("setup --address 10.0.0.256", "--address"),
        ("setup --address 0.0.0.0", "others can reach"), ("setup --name a,b", "--name"),
        ("setup --cluster-id Fraud", "lower-case"), ("setup --port 443", "--port"), ("setup --port 7100", "differ"),
        ("setup --backup backups", "whole path"), ("setup --backup /mnt/a%b", "letters"), ("demo --nodes 2", "1 or 3"),
        ("setup invite 0 --address host --output file", "number"),
    ])
    func refuse(line: String, reason: String) { #expect(fault(line)?.contains(reason) == true) }
}
