import Basics
import Gateway
import Logging
import Security
import ServiceLifecycle
import Synchronization

/// Keeps the keys of a verifier as their files and the identity provider have them.
final class TokenKeyWatch: Service {
    let verifier: TokenVerifier
    let provider: IdentityProvider?
    private let files: TokenKeyFiles
    private let logger: Logger
    /// The files before they were first read.
    private let first: (paths: [String], watch: FileWatch)
    private let hasFault = Atomic(false)

    /// Throws if a file cannot be used. The provider may be away.
    init(_ settings: TokenSettings, clock: ClusterClock = ClusterClock(), sealer: Sealer? = nil, logger: Logger) throws
    {
        let paths = settings.files.paths
        first = (paths, FileWatch(paths))
        let (keys, faults) = settings.files.read()
        if let fault = faults.first { throw fault }
        guard keys.count > 0 || settings.provider != nil else { throw TokenError.noKeyConfigured }
        let verifier = TokenVerifier(
            keys: keys, policy: settings.policy, loginSealer: settings.provider?.console == nil ? nil : sealer
        ) { clock.now / 1_000_000 }
        provider = try settings.provider.map { try IdentityProvider($0, verifier: verifier, logger: logger) }
        self.verifier = verifier
        self.logger = logger
        files = settings.files
    }

    func run() async {
        await cancelWhenGracefulShutdown { [self] in
            var (paths, watch) = first
            repeat {
                provider?.refreshIfDue()
                // The next sign-on reports a file that can't be read.
                try? provider?.readClientSecret()
                let now = files.paths
                let hasChanged = now != paths || watch.hasChanged()
                if hasChanged { (paths, watch) = (now, FileWatch(now)) }
                // A fault may pass without a change of the file.
                if hasChanged || hasFault.load(ordering: .relaxed) { read(isRetry: !hasChanged) }
            } while await sleepUntilNext(FileWatch.interval)
        }
    }

    private func read(isRetry: Bool) {
        let (keys, faults) = files.read(after: verifier.keys)
        verifier.replace(keys: keys)
        hasFault.store(!faults.isEmpty, ordering: .relaxed)
        guard !isRetry || faults.isEmpty else { return }
        for fault in faults {
            logger.warning("a token key cannot be read; the last one stays", metadata: ["error": "\(fault)"])
        }
        logger.info("read the token keys", metadata: ["keys": "\(keys.count)"])
    }

    func registerMetrics(in registry: PrometheusRegistry) {
        registry.describe("redoubt_token_keys", "Keys that tokens are checked with.")
        registry.describe("redoubt_token_keys_stale", "1 while keys cannot be read and the last good ones count.")
        registry.onCollect { [self] in
            func set(_ source: String, _ keys: TokenKeys?, isStale: Bool) {
                registry.gauge("redoubt_token_keys", [("source", source)]).set(Int64(keys?.count ?? 0))
                registry.gauge("redoubt_token_keys_stale", [("source", source)]).set(Int64(isStale ? 1 : 0))
            }
            set("files", verifier.keys, isStale: hasFault.load(ordering: .relaxed))
            if let provider { set("provider", verifier.providerKeys, isStale: provider.hasFault) }
        }
    }
}
