import ArgumentParser
import Backup
import ClientCommands
import Tables

/// How a command reads a target in S3.
struct S3ReadOptions: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp(
            "In a bucket with versions: read files that were deleted or overwritten since then as they were before.",
            valueName: "time"))
    var deletedSince: String?

    @Option(name: .long, help: ArgumentHelp("How long a request waits for S3 to work again.", valueName: "seconds"))
    var patience = 600

    @Flag(name: .long, help: "Say nothing while waiting for S3.")
    var waitQuietly = false

    func apply(to options: inout S3Options, target: String) throws {
        guard (0...86_400).contains(patience) else { throw ValidationError("--patience must be 0 to 86400 seconds.") }
        options.patienceSeconds = patience
        if !waitQuietly { options.report = { StandardError.line($0) } }
        guard let deletedSince else { return }
        guard target.hasPrefix("s3://"), let time = WrittenTime.read(deletedSince) else {
            throw ValidationError("--deleted-since needs a target in S3, and a time such as 2026-03-01T14:30:00Z.")
        }
        options.deletedSinceMicroseconds = time
    }
}
