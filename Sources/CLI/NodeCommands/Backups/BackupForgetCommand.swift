import ArgumentParser
import Backup
import Basics
import ClientCommands
import Ledger

struct BackupForgetCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "forget", abstract: "Delete the backups of one timeline.",
        discussion: """
            For the backups of an earlier cluster with the same id, or of a recovery that you gave up. Without \
            --accept-data-loss it only says what it would delete.
            Exit code: 0 when they are deleted, 1 otherwise.
            """)

    @OptionGroup var source: ArchiveOptions

    @Option(name: .long, help: ArgumentHelp("As `redoubt backup list` shows it.", valueName: "id"))
    var timeline: TimelineArgument

    @Flag(name: .long, help: "Delete them.")
    var acceptDataLoss = false

    func run() async throws {
        try await onOwnThread("forget") {
            let archive = try source.archive(try source.node())
            let removal = try TimelineRemoval(archive, timeline: timeline.id)
            print("Timeline \(removal.description). Full backups to delete, with their log: \(removal.fullBackups).")
            let spans = (try? ArchiveListing(archive))?.restorable ?? []
            if let end = spans.last(where: { $0.timeline == "\(timeline.id)" })?.through {
                print("Its log reaches entry \(end.index) of \(end.time).")
            }
            print("Erasures to delete with it: \(try removal.erasurePaths().count).")
            print(
                """
                A restore of an earlier timeline will not repeat this one's erasures and legal holds.
                If `redoubt backup status` shows this timeline, that cluster has no backup until `redoubt backup now`.
                """)
            guard acceptDataLoss else { throw CommandFailure("Nothing was changed: say --accept-data-loss.") }
            try removal.run()
            print("Deleted. The cluster that backs up there next deletes the pieces that it does not need.")
        }
    }
}
