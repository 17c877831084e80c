// swift-tools-version: 6.2
import Foundation
import PackageDescription

let strict: [SwiftSetting] = [
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
]

/// The build of `cluster/test`, which has a folder of its own; see docs/internals/testing.md. It is a release build in
/// which few of our modules are optimised.
enum TestBuild: String {
    /// Compiles file by file, so that a change costs little.
    case incremental
    /// Compiles whole modules, which takes a third less time. For a build that is used once.
    case whole

    static let chosen: TestBuild? = Context.environment["REDOUBT_TEST_BUILD"].flatMap(TestBuild.init)

    var flags: [String] {
        switch self {
        case .incremental: ["-no-whole-module-optimization", "-incremental", "-enable-batch-mode"]
        case .whole: []
        }
    }
}

/// When a module is optimised. The optimiser takes two thirds of a module's build.
enum Optimised {
    /// It calculates so much that its tests would take longer than the optimiser.
    case always
    /// It has loops over payments or rows, but tests give it few.
    case exceptForTests
    /// It has no such loops.
    case never

    var settings: [SwiftSetting] {
        let isOptimised = self == .always || (self == .exceptForTests && TestBuild.chosen == nil)
        var settings = strict
        if !isOptimised { settings.append(.unsafeFlags(["-Onone", "-no-emit-module-separately-wmo"])) }
        if !isOptimised || TestBuild.chosen != nil {
            settings.append(.unsafeFlags(["-Xfrontend", "-gline-tables-only"], .when(configuration: .release)))
        }
        if let build = TestBuild.chosen { settings.append(.unsafeFlags(build.flags)) }
        return settings
    }
}

/// Tests have no line tables, which take a tenth of their build: a failed expectation and a trap name their own lines.
let settingsOfTests =
    Optimised.never.settings + [.unsafeFlags(["-Xfrontend", "-gnone"], .when(configuration: .release))]

/// A module is declared with its folder under Sources, such as "Store/Ledger", and is named like the last part of that.
extension Target {
    private static func name(of folder: String) -> String { URL(fileURLWithPath: folder).lastPathComponent }

    /// A library of the house: Swift 6 mode and the same strict flags everywhere.
    static func module(
        _ folder: String, _ dependencies: [Target.Dependency] = [], exclude: [String] = [],
        optimised: Optimised = .exceptForTests
    ) -> Target {
        .target(
            name: name(of: folder), dependencies: dependencies, path: "Sources/\(folder)", exclude: exclude,
            swiftSettings: optimised.settings)
    }

    /// The tests of a module, in the same folder under Tests.
    static func tests(_ folder: String, _ dependencies: [Target.Dependency] = []) -> Target {
        .testTarget(
            name: "\(name(of: folder))Tests",
            dependencies: [.byName(name: name(of: folder)), "TestSupport"] + dependencies,
            path: "Tests/\(folder)Tests", swiftSettings: settingsOfTests)
    }

    /// What the tests of several modules share.
    static func support(_ name: String, _ dependencies: [Target.Dependency] = []) -> Target {
        .target(
            name: name, dependencies: dependencies, path: "Tests/Support/\(name)",
            swiftSettings: Optimised.never.settings)
    }

    /// A C library of the system.
    static func library(_ name: String, pkgConfig: String? = nil, apt packages: [String]) -> Target {
        .systemLibrary(name: name, path: "Sources/C/\(name)", pkgConfig: pkgConfig, providers: [.apt(packages)])
    }

    /// C code of our own.
    static func shim(_ name: String, _ dependencies: [Target.Dependency] = []) -> Target {
        .target(name: name, dependencies: dependencies, path: "Sources/C/\(name)")
    }
}

let logging: Target.Dependency = .product(name: "Logging", package: "swift-log")
let metrics: Target.Dependency = .product(name: "Metrics", package: "swift-metrics")
let arguments: Target.Dependency = .product(name: "ArgumentParser", package: "swift-argument-parser")
let signals: Target.Dependency = .product(name: "UnixSignals", package: "swift-service-lifecycle")
let yams: Target.Dependency = .product(name: "Yams", package: "Yams")
let deque: Target.Dependency = .product(name: "DequeModule", package: "swift-collections")
let nioCore: Target.Dependency = .product(name: "NIOCore", package: "swift-nio")
let nioHTTP: Target.Dependency = .product(name: "NIOHTTP1", package: "swift-nio")
let nioPosix: Target.Dependency = .product(name: "NIOPosix", package: "swift-nio")
let nioEmbedded: Target.Dependency = .product(name: "NIOEmbedded", package: "swift-nio")
let nioSSL: Target.Dependency = .product(name: "NIOSSL", package: "swift-nio-ssl")
let lifecycle: Target.Dependency = .product(name: "ServiceLifecycle", package: "swift-service-lifecycle")
let coreMetrics: Target.Dependency = .product(name: "CoreMetrics", package: "swift-metrics")

/// The Swift runtime goes into the executable: its calls then cost a node 15 % less processor time than those into shared
/// libraries, and a machine that runs it needs no toolchain. The toolchain's own linker takes libraries in any order.
let staticRuntime =
    ["-static-stdlib", "-use-ld=lld"]
    + [
        "Foundation", "FoundationInternationalization", "FoundationEssentials", "CoreFoundation", "_FoundationICU",
        "_FoundationCShims", "_FoundationCollections",
    ].map { "-l\($0)" }

let package = Package(
    name: "redoubt",
    products: [
        .executable(name: "redoubt", targets: ["redoubt"]),
        .executable(name: "redoubt-sim", targets: ["redoubt-sim"]),
        .executable(name: "redoubt-chaos", targets: ["redoubt-chaos"]),
    ],
    dependencies: [
        // Every package that is compiled has an exact version, so that each build gets those that were tested.
        .package(url: "https://github.com/apple/swift-argument-parser.git", exact: "1.8.2"),
        .package(url: "https://github.com/apple/swift-async-algorithms.git", exact: "1.1.4"),
        .package(url: "https://github.com/apple/swift-atomics.git", exact: "1.3.0"),
        .package(url: "https://github.com/apple/swift-collections.git", exact: "1.6.0"),
        .package(url: "https://github.com/apple/swift-http-types.git", exact: "1.8.0"),
        .package(url: "https://github.com/apple/swift-log.git", exact: "1.16.2"),
        .package(url: "https://github.com/apple/swift-metrics.git", exact: "2.13.0"),
        .package(url: "https://github.com/apple/swift-nio.git", exact: "2.101.2"),
        .package(url: "https://github.com/apple/swift-nio-ssl.git", exact: "2.37.6"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle.git", exact: "2.13.0"),
        .package(url: "https://github.com/jpsim/Yams.git", exact: "6.2.2"),
    ],
    targets: [
        // C libraries of the system, and the thin shims over what Swift cannot import from them.
        .library("CLibuv", pkgConfig: "libuv", apt: ["libuv1-dev"]),
        .library("CLibpq", pkgConfig: "libpq", apt: ["libpq-dev"]),
        .library("CRdkafka", pkgConfig: "rdkafka", apt: ["librdkafka-dev"]),
        .library("COpenSSL", pkgConfig: "openssl", apt: ["libssl-dev"]),
        .library("CZlib", pkgConfig: "zlib", apt: ["zlib1g-dev"]),
        .library("CJemalloc", pkgConfig: "jemalloc", apt: ["libjemalloc-dev"]),
        .library("COpenBLAS", pkgConfig: "openblas", apt: ["libopenblas-dev"]),
        .library("CArchive", apt: ["libarchive-dev"]),
        .library("CExpat", apt: ["libexpat1-dev"]),
        .library("CCompression", apt: ["liblz4-dev", "libsnappy-dev", "libzstd-dev"]),
        .library("CIdn2", apt: ["libidn2-dev"]),
        .library("CPublicSuffix", apt: ["libpsl-dev"]),
        .target(name: "CRegex", path: "Sources/C/CRegex", linkerSettings: [.linkedLibrary("re2")]),
        .target(name: "CMaxMind", path: "Sources/C/CMaxMind", linkerSettings: [.linkedLibrary("maxminddb")]),
        .target(name: "CAvro", path: "Sources/C/CAvro", linkerSettings: [.linkedLibrary("avro")]),
        .library("CXXHash", apt: ["libxxhash-dev"]),
        .library("CChecksum", apt: ["libisal-dev"]),
        .library("CCurl", apt: ["libcurl4-openssl-dev"]),
        .target(
            name: "CICU", path: "Sources/C/CICU", linkerSettings: [.linkedLibrary("icuuc"), .linkedLibrary("icui18n")]),
        .library("CSystemd", apt: ["libsystemd-dev"]),
        .shim("CMappedFile"),
        .shim("CMemoryKeeper"),
        .shim("CScoring"),
        .target(
            name: "CCrashReport", dependencies: ["CMappedFile"], path: "Sources/C/CCrashReport",
            linkerSettings: [.linkedLibrary("backtrace")]),
        .shim("COpenSSLShims", ["COpenSSL"]),
        .shim("CRdkafkaShims", ["CRdkafka"]),
        // The files inside the program: openapi.yaml, the console, the scripts of cluster/, the default model, VERSION.
        .shim("CEmbeddedFiles"),

        // From the bottom of the house to the top: a module imports only modules above its own line. It names those directly
        // below it, and the loop at the end of this file adds what they depend on.
        .module("Base/Basics", ["CICU"], optimised: .always),
        // What clients send and get.
        .module("Base/API", ["Basics"], exclude: ["openapi.yaml"], optimised: .never),
        .module("Files/Tables", ["Basics", "CArchive", "CCompression", "CExpat", "CZlib"], optimised: .always),
        .module("Consensus/Raft", optimised: .always),
        .module("Base/EventLoop", ["CLibuv"]),
        .module("Base/Security", ["Basics", "COpenSSL"], optimised: .always),
        .module("Base/DiskStore", ["Basics", "CMappedFile", "CXXHash"], optimised: .always),
        .module("Base/Postgres", ["CLibpq", "Basics", logging]),
        .module("Base/Kafka", ["CRdkafka", "CRdkafkaShims", "Basics", logging]),
        // What detectors see of a payment, and the names of its features.
        .module("Fraud/Events", ["Security"], optimised: .always),
        // The state's records as bytes: keys, shards, digests and writes.
        .module("Fraud/RecordStore", ["Events", "CScoring", "CXXHash"], optimised: .always),
        .module("Fraud/Rules", ["Events", "CIdn2", "CRegex", yams], optimised: .always),
        .module("Fraud/Profiles", ["Rules", "RecordStore"], optimised: .always),
        .module("Fraud/Models", ["Rules", "CScoring"], optimised: .always),
        // Decides a payment by all of them.
        .module("Fraud/Detection", ["Models", "Profiles", yams], optimised: .always),
        .module("Files/PaymentTables", ["API", "Tables", "Detection", yams]),
        .module("Fraud/Training", ["PaymentTables", "Replay", "COpenBLAS"], optimised: .always),
        .module("Fraud/Replay", ["Detection"], optimised: .always),
        .module("Fraud/Generator", ["Detection"], optimised: .always),
        .module(
            "Consensus/RaftLog", ["Raft", "Basics", "CChecksum", "CMappedFile", deque, logging], optimised: .always),
        .module("Consensus/PeerTransport", ["Raft", "Basics", "EventLoop", "COpenSSL", "COpenSSLShims", logging]),
        .module("Consensus/Identity", ["Raft", "Basics", "CChecksum"], optimised: .never),
        .module("Consensus/Replica", ["RaftLog", "Identity", "PeerTransport", deque, logging]),
        .module(
            "Store/Ledger",
            [
                "Raft", "Detection", "DiskStore", deque,
                .product(name: "OrderedCollections", package: "swift-collections"),
            ], optimised: .always),
        .module("Store/LedgerStore", ["API", "Ledger", "RaftLog", "Replay", "Postgres", logging, metrics]),
        .module("Store/Coordinator", ["Replica", "LedgerStore", deque, logging], optimised: .always),
        // Snapshots, scrubbing and repair.
        .module("Store/StateTransfer", ["Coordinator", logging, metrics], optimised: .never),
        .module("Server/KafkaIngest", ["Kafka", "Coordinator", "PaymentTables", "CAvro", deque, logging, metrics]),
        // One type for each feature, between the routes and the coordinator.
        .module("Server/Services", ["KafkaIngest", "CPublicSuffix", deque, logging]),
        // Webhooks, load, operators' commands and the fault suite use it.
        .module(
            "Base/HTTPSClient", ["Basics", "EventLoop", "CCurl", "COpenSSL", nioCore, nioHTTP, nioPosix, nioSSL],
            optimised: .always),
        // Reads what unsupported versions have stored.
        .module("Store/Conversion", ["LedgerStore", "Replica"], optimised: .never),
        .module("Store/Backup", ["Conversion", "HTTPSClient", "CExpat", logging, nioCore, nioHTTP], optimised: .never),
        .module(
            "Server/Deliveries",
            ["API", "Ledger", "HTTPSClient", deque, logging, metrics, nioCore, nioHTTP, nioPosix]),
        .module(
            "Server/Gateway",
            [
                "Deliveries", "Services", "CEmbeddedFiles", logging, coreMetrics,
                .product(name: "HTTPTypes", package: "swift-http-types"), nioCore, nioPosix, nioHTTP,
                .product(name: "NIOTLS", package: "swift-nio"), nioSSL, lifecycle,
            ]),
        .module(
            "Server/Node",
            [
                "Gateway", "StateTransfer", "CCrashReport", "Backup", "CMemoryKeeper", "CMaxMind", "CSystemd", logging,
                metrics,
                signals, yams, lifecycle, nioCore, nioSSL,
            ], optimised: .never),
        // The commands are several modules, so that a build can compile some beside the node and beside each other.
        .module(
            "CLI/ClientCommands",
            ["HTTPSClient", "PaymentTables", "CEmbeddedFiles", arguments, nioCore, nioHTTP, nioPosix], optimised: .never
        ),
        .module(
            "CLI/DataCommands",
            ["ClientCommands", "Ledger", "Training", "Generator", "Postgres", arguments, signals, nioCore, nioHTTP]),
        .module("CLI/KafkaCommands", ["DataCommands", "Node", arguments, signals, logging, nioCore]),
        .module("CLI/NodeCommands", ["ClientCommands", "Node", arguments], optimised: .never),
        .module("CLI/BenchCommands", ["KafkaCommands", "NodeCommands", arguments, nioCore]),
        .module("CLI/TrainingCommands", ["NodeCommands", "DataCommands", arguments, signals]),
        .module("CLI/Commands", ["TrainingCommands", "BenchCommands", arguments], optimised: .never),
        .executableTarget(
            name: "redoubt",
            dependencies: [
                "Commands", "CJemalloc", "COpenSSL", arguments,
                // Only other packages use these two, but SwiftPM warns of a pin that no target names.
                .product(name: "AsyncAlgorithms", package: "swift-async-algorithms"),
                .product(name: "Atomics", package: "swift-atomics"),
            ],
            path: "Sources/CLI/redoubt",
            swiftSettings: Optimised.exceptForTests.settings,
            linkerSettings: [.unsafeFlags(staticRuntime, .when(platforms: [.linux]))]),

        // Whether what clients saw is consistent: for simulated clusters and real ones.
        .module("Testing/HistoryChecker", optimised: .always),

        // A deterministic world around Raft and the log's real format, and its executable.
        .module("Testing/RaftSimulator", ["RaftLog", "HistoryChecker", logging], optimised: .always),
        // Stands in for the state's store on disk.
        .module("Testing/SimulatedStore", ["Basics"], optimised: .always),
        // The sequencer and the replicated state in that world, and a model of what they must do.
        .module(
            "Testing/LedgerSimulator", ["RaftSimulator", "Coordinator", "SimulatedStore", logging], optimised: .always),
        .executableTarget(
            name: "redoubt-sim",
            dependencies: ["LedgerSimulator", "RaftSimulator", arguments], path: "Sources/Testing/redoubt-sim",
            swiftSettings: Optimised.exceptForTests.settings),

        // Real processes, real faults, and checkers of what clients saw.
        .shim("CChaosShims"),
        .module(
            "Testing/Chaos",
            ["API", "HTTPSClient", "HistoryChecker", "Kafka", "CChaosShims", logging, nioCore, nioPosix]),
        .executableTarget(
            name: "redoubt-chaos",
            dependencies: ["Chaos", arguments], path: "Sources/Testing/redoubt-chaos",
            swiftSettings: Optimised.exceptForTests.settings),

        // These tests hold what released versions offered. They read files and run programs, and import no module of the
        // product, so that a rename there does not touch them.
        .testTarget(
            name: "ReleasedTests", dependencies: ["SocketFixture", yams],
            exclude: ["0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "Cluster"], swiftSettings: settingsOfTests),
        .testTarget(
            name: "RaftTests", dependencies: ["Raft"], path: "Tests/Consensus/RaftTests",
            resources: [.copy("Scenarios")], swiftSettings: settingsOfTests),
        .tests("Base/Basics"),
        .tests("Base/DiskStore"),
        .tests("Base/API"),
        .tests("Files/Tables", ["PaymentTables"]),
        .tests("Base/HTTPSClient", ["SocketFixture", nioCore, nioEmbedded, nioHTTP, nioPosix, nioSSL]),
        .tests("Testing/Chaos", ["SocketFixture"]),
        .tests("Base/EventLoop", ["SocketFixture"]),
        .tests("Consensus/PeerTransport", ["SocketFixture", logging]),
        .tests("Consensus/RaftLog", [logging]),
        .tests("Testing/HistoryChecker"),
        .tests("Testing/RaftSimulator"),
        .tests("Testing/LedgerSimulator"),
        .tests("Consensus/Identity"),
        .tests("Consensus/Replica"),
        .tests("Fraud/Detection", ["SimulatedStore"]),
        .tests("Fraud/Training", ["Generator"]),
        .tests("Fraud/Generator"),
        .tests("Base/Postgres", ["PostgresFixture", logging]),
        .tests("Base/Kafka", ["SocketFixture", logging]),
        .tests("Store/Ledger", ["Generator", "LedgerFixture", "ModelFixture"]),
        .tests("Store/Coordinator", ["SimulatedStore", logging]),
        .tests("Store/StateTransfer", ["NodeFixture", logging]),
        .tests("Server/Services", ["NodeFixture", "ModelFixture", "Conversion", logging]),
        .tests("Server/KafkaIngest", [logging]),
        .tests(
            "Server/Gateway",
            [
                "NodeFixture", "ModelFixture", "SocketFixture", "ClientCommands", logging, coreMetrics, nioCore,
                nioEmbedded, lifecycle,
            ]),
        .tests("Server/Node", [logging]),
        .tests("Store/Backup"),
        .tests("Base/Security"),
        .tests("Server/Deliveries", [logging, nioCore, nioHTTP, nioPosix, nioSSL]),
        .tests("CLI/Commands", [arguments, nioCore]),
        .tests(
            "Store/LedgerStore",
            ["PostgresFixture", "LedgerFixture", "ModelFixture", "Backup", "LedgerSimulator", logging]),
        // Waiting for conditions, seeds, and directories.
        .support("TestSupport"),
        // A short way to take changes.
        .support("LedgerFixture", ["Ledger"]),
        // One node with a real PostgreSQL, whose proposals are committed at once.
        .support("NodeFixture", ["Services", "StateTransfer", "PostgresFixture", "TestSupport", logging]),
        // Small models for tests.
        .support("ModelFixture", ["Detection"]),
        // Sockets for tests that are written and read step by step, and ports that don't answer.
        .support("SocketFixture"),
        // Starts real PostgreSQL instances for tests.
        .support("PostgresFixture", ["Postgres"]),
    ],
    swiftLanguageModes: [.v6]
)

// SwiftPM compiles a module again only when a module that it names has changed. But its code also depends on the sizes of
// types from further below, so a build after an edit there would crash. Therefore each target gets all below it.
let ownDependencies: [String: [String]] = Dictionary(
    uniqueKeysWithValues: package.targets.map { target in
        (target.name, target.dependencies.compactMap { if case .byNameItem(let name, _) = $0 { name } else { nil } })
    })

for target in package.targets {
    var named = Set(ownDependencies[target.name] ?? [])
    var unvisited = named.sorted()
    while let name = unvisited.popLast() {
        for below in ownDependencies[name] ?? [] where named.insert(below).inserted {
            target.dependencies.append(.byName(name: below))
            unvisited.append(below)
        }
    }
}

// For chaos/sanitize, which needs only a few of the tests.
if let names = Context.environment["REDOUBT_TEST_TARGETS"]?.split(separator: " ") {
    package.targets.removeAll { $0.isTest && !names.contains($0.name[...]) }
}
