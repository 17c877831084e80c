import API
import ArgumentParser
import Foundation
import NIOCore

struct ConsoleCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "console",
        abstract: "Open the console on this machine.",
        discussion: """
            Serves the console on localhost until it is interrupted. It passes requests to a node with your token, and \
            goes on with another node when that one fails. Open the link that it prints: the port refuses \
            everybody who lacks the secret in that link.
            """)

    @OptionGroup var cluster: ClusterOptions

    @Option(name: .long, help: ArgumentHelp("The port on localhost; 0 takes a free one.", valueName: "number"))
    var port = 8480

    func validate() throws { try check("--port", port, in: 0...65_535) }

    func run() async throws {
        let cluster = try cluster.client()
        do {
            let session: ConsoleSession = try await cluster.send(.consoleSession)
            let proxy = ConsoleProxy(client: cluster.client, nodes: cluster.endpoints, token: cluster.token)
            try await proxy.run(port: port) { secret in
                let text = "The console for \(session.subject): \(secret.link)\nCtrl-C ends it.\n"
                do { _ = try StandardOutput.offer(Array(text.utf8)) } catch { StandardError.line("\(error)") }
            }
        } catch let failure as AdministrationFailure {
            StandardError.line("\(failure)")
            throw ExitCode(failure.exitStatus)
        } catch let error as IOError where error.errnoCode == EADDRINUSE {
            throw CommandFailure("Port \(port) is in use. Choose another with --port.")
        }
    }
}
