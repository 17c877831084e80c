import Basics
package import Gateway
import HTTPSClient
package import Logging

/// The files of one use of TLS.
package struct CertificatePaths: Sendable {
    /// The label in metrics and in the log. That of the authority ends in `_authority`.
    let use: String
    let certificate: String?
    let key: String?
    let authority: String?
    /// The bundle lasts as long as its first authority to expire, not as its last. Bundles of others, such as that of the
    /// system, have authorities that nobody needs.
    var needsEveryAuthority = false

    package init(_ use: String, certificate: String? = nil, key: String? = nil, authority: String? = nil) {
        self.use = use
        self.certificate = certificate
        self.key = key
        self.authority = authority
    }
}

/// Notices when certificates, keys and authorities change, has their users read them again, and exports when they expire.
/// Files that can't be used are tried again at every look.
package actor CertificateWatcher {
    /// Puts the files to use. Must keep the former ones if it throws.
    package typealias Reload = @Sendable () async throws -> Void

    private static let expiryName = "redoubt_certificate_expiry_timestamp_seconds"
    private static let loadedName = "redoubt_certificates_loaded"
    private static let failingName = "redoubt_certificate_reload_failing"
    /// Files are read once they have been left alone for so long. Half of a bundle can be a valid bundle.
    private static let rest = Duration.milliseconds(250)

    private struct Entry {
        let paths: CertificatePaths
        let reload: Reload
        var watch: FileWatch
        var isOutdated = true
        /// What was logged last.
        var failure: String?
    }

    private struct NotValid: Error, CustomStringConvertible {
        let description: String
    }

    private let registry: PrometheusRegistry
    private let logger: Logger
    private var entries: [Entry] = []

    package init(registry: PrometheusRegistry, logger: Logger) {
        self.registry = registry
        self.logger = logger
        registry.describe(Self.expiryName, "When the certificates in use expire, in seconds since 1970.")
        registry.describe(Self.loadedName, "Certificates in the chain or bundle that is in use.")
        registry.describe(Self.failingName, "1 while the files have certificates or keys that can't be used, else 0.")
    }

    /// Calls `reload` now, so that no change since the user's own first reading is missed, and after each change.
    package func watch(_ paths: CertificatePaths, reload: @escaping Reload = {}) async {
        let files = [paths.certificate, paths.key, paths.authority].compactMap { $0 }
        guard !files.isEmpty else { return }
        entries.append(Entry(paths: paths, reload: reload, watch: FileWatch(files)))
        await load(entries.count - 1, isFirst: true)
    }

    /// Until the task is cancelled.
    func run() async {
        while await sleepUntilNext(FileWatch.interval) { await look() }
    }

    package func look() async {
        if !noteChanges().isEmpty { try? await Task.sleep(for: Self.rest) }
        guard entries.contains(where: \.isOutdated) else { return }
        let restless = noteChanges()
        for place in entries.indices where entries[place].isOutdated && !restless.contains(place) {
            await load(place, isFirst: false)
        }
    }

    private func noteChanges() -> [Int] {
        let changed = entries.indices.filter { entries[$0].watch.hasChanged() }
        for place in changed { entries[place].isOutdated = true }
        return changed
    }

    private func load(_ place: Int, isFirst: Bool) async {
        let (paths, reload) = (entries[place].paths, entries[place].reload)
        var failure: String?
        entries[place].isOutdated = false
        do {
            let (chain, bundle) = (try Self.file(paths.certificate), try Self.file(paths.authority))
            // The node starts with what there is, even if that has expired.
            if isFirst { publish(paths, chain, bundle) }
            if let path = paths.certificate, let own = chain?.validities.first {
                let now = Int(wallClockMicroseconds() / 1_000_000)
                guard now <= own.until else { throw NotValid(description: "\(path) has expired") }
                guard now >= own.from else { throw NotValid(description: "\(path) is not valid yet") }
            }
            try await reload()
            publish(paths, chain, bundle)
            if !isFirst { logger.notice("certificates were read again", metadata: ["use": "\(paths.use)"]) }
        } catch {
            failure = "\(error)"
            entries[place].isOutdated = true
            if failure != entries[place].failure {
                logger.warning(
                    "certificates can't be used, and are tried again",
                    metadata: ["use": "\(paths.use)", "error": "\(error)"])
            }
        }
        entries[place].failure = failure
        registry.gauge(Self.failingName, [("use", paths.use)]).set(Int64(failure == nil ? 0 : 1))
    }

    /// Nil for a folder of authorities, which OpenSSL searches by itself.
    private static func file(_ path: String?) throws -> CertificateFile? {
        guard let path, !FileSystem.exists(path + "/.") else { return nil }
        return try CertificateFile(path: path)
    }

    private func publish(_ paths: CertificatePaths, _ chain: CertificateFile?, _ bundle: CertificateFile?) {
        for (use, file, needsAll) in [
            (paths.use, chain, true), (paths.use + "_authority", bundle, paths.needsEveryAuthority),
        ] {
            guard let ends = file?.validities.map(\.until), let end = needsAll ? ends.min() : ends.max() else {
                continue
            }
            registry.gauge(Self.expiryName, [("use", use)]).set(Int64(end))
            registry.gauge(Self.loadedName, [("use", use)]).set(Int64(ends.count))
        }
    }
}
