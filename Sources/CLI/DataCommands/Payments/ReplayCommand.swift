import ArgumentParser
import ClientCommands
import HTTPSClient
import NIOCore
import UnixSignals

struct ReplayCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "replay",
        abstract: "Post the payments of files as live ones.",
        discussion: """
            Files are read as `import` reads them, but posted in their own order, and columns without a meaning are \
            ignored. --dry-run shows what would be posted. Every row has a transaction id made from its content. A row \
            is therefore stored once however often it is sent, and an interrupted replay can simply run again.

            A request that a node does not answer goes to the next node, with the same ids, until --deadline. SIGTERM \
            and SIGINT end the replay after the answers that are due. Exit code: 0 when every row that was sent was \
            acknowledged, 1 otherwise.

              redoubt replay transactions.csv.gz --batch 200 --connections 8
            """)

    @Argument(help: ArgumentHelp("Files to post, in this order; - is standard input.", valueName: "file.csv.gz"))
    var files: [String]

    @OptionGroup var cluster: ClusterOptions

    @Option(name: .long, help: ArgumentHelp("Stop after this many rows.", valueName: "rows"))
    var limit: Int?

    @OptionGroup var posting: PostingOptions

    @Flag(name: .long, help: "Print the payments as JSON lines, and post nothing.")
    var dryRun = false

    @OptionGroup(title: "Files") var tables: TableOptions

    @OptionGroup var format: OutputFormat

    func validate() throws {
        guard !files.isEmpty else { throw ValidationError("Name at least one file.") }
        guard limit ?? 1 >= 1 else { throw ValidationError("--limit must be 1 or more.") }
    }

    func run() async throws {
        if dryRun { return try printPayments() }
        let cluster = try cluster.ingestClient()
        let run = ReplayRun(
            cluster, posting, try source, path: posting.batch == 1 ? "/transactions" : "/transactions/batch")
        let signals = await UnixSignalsSequence(trapping: .sigterm, .sigint)
        let watch = Task(executorPreference: cluster.client.loopExecutor) { for await _ in signals { run.end() } }
        defer { watch.cancel() }
        try format.print(try await run.perform())
    }

    private var source: ReplaySource {
        get throws { try ReplaySource(paths: files, options: tables.reading(), limit: limit) }
    }

    private func printPayments() throws {
        let source = try source
        var body = ByteBuffer()
        while try source.next(posting.batch, into: &body).rows > 0 {
            try StandardOutput.write(Array(body.readableBytesView))
            body.clear()
        }
    }
}
