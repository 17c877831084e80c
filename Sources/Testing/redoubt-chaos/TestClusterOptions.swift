import ArgumentParser
import Chaos
import Foundation

/// The options for the cluster of a run.
struct TestClusterOptions: ParsableArguments {
    @Flag(name: .long, help: "Use no network namespaces, which need root. Leaves out the faults of the network.")
    var loopback = false

    @Option(name: .long, help: "The redoubt program. Default: $REDOUBT_BINARY, then the one beside this program.")
    var binary: String?

    @Option(
        name: .long,
        help:
            "The directory with chaos/ and cluster/. Default: the one that this program or the working directory is in."
    )
    var repository: String?

    @Option(name: .long, help: "A number from 0 to 99. Runs at the same time need different ones.")
    var world = 0

    @Option(name: .long, help: "The directory of the cluster. Default: /var/tmp/redoubt-chaos-<world>.")
    var home: String?

    func validate() throws {
        guard (0...99).contains(world) else { throw ValidationError("--world must be 0 to 99.") }
    }

    func settings() throws -> TestCluster.Settings {
        let program = (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? ""
        let beside = (program as NSString).deletingLastPathComponent + "/redoubt"
        let environment = ProcessInfo.processInfo.environment
        let binary = absolute(binary ?? environment["REDOUBT_BINARY"] ?? beside)
        return TestCluster.Settings(
            kind: loopback ? .loopback : .namespaces,
            home: absolute(home ?? "/var/tmp/redoubt-chaos-\(world)\(loopback ? "-loopback" : "")"), number: world,
            binary: binary, repository: try repository.map(absolute) ?? Self.findRepository(program))
    }

    private static func findRepository(_ program: String) throws -> String {
        for start in [FileManager.default.currentDirectoryPath, program] {
            var directory = start
            while directory.count > 1 {
                if FileManager.default.isExecutableFile(atPath: directory + "/chaos/prepare") { return directory }
                directory = (directory as NSString).deletingLastPathComponent
            }
        }
        throw ValidationError("There is no chaos/ here. Run this in the repository, or give --repository.")
    }
}
