// swift-tools-version: 6.2
import Foundation
import PackageDescription

/// Debian and Ubuntu have it in GCC's libraries, which every Swift toolchain needs.
let hasLibbacktrace = FileManager.default.fileExists(atPath: "/etc/debian_version")

let strict: [SwiftSetting] = [
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
]

/// For tests: optimising their assertions takes longer than running them. The product under test stays optimised.
let unoptimised =
    strict + [
        .unsafeFlags(["-Onone", "-no-emit-module-separately-wmo"]),
        .unsafeFlags(["-Xfrontend", "-gline-tables-only"], .when(configuration: .release)),
    ]

extension Target {
    /// A library of the house: Swift 6 mode and the same strict flags everywhere.
    static func module(
        _ name: String, _ dependencies: [Target.Dependency] = [], exclude: [String] = []
    ) -> Target {
        .target(name: name, dependencies: dependencies, exclude: exclude, swiftSettings: strict)
    }

    /// The tests beside a module.
    static func tests(_ name: String, _ dependencies: [Target.Dependency] = []) -> Target {
        .testTarget(
            name: "\(name)Tests", dependencies: [.byName(name: name), "TestSupport"] + dependencies,
            swiftSettings: unoptimised)
    }
}

let logging: Target.Dependency = .product(name: "Logging", package: "swift-log")
let metrics: Target.Dependency = .product(name: "Metrics", package: "swift-metrics")
let arguments: Target.Dependency = .product(name: "ArgumentParser", package: "swift-argument-parser")
let signals: Target.Dependency = .product(name: "UnixSignals", package: "swift-service-lifecycle")
let deque: Target.Dependency = .product(name: "DequeModule", package: "swift-collections")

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
        .systemLibrary(name: "CLibuv", pkgConfig: "libuv", providers: [.apt(["libuv1-dev"])]),
        .systemLibrary(name: "CLibpq", pkgConfig: "libpq", providers: [.apt(["libpq-dev"])]),
        .systemLibrary(name: "CRdkafka", pkgConfig: "rdkafka", providers: [.apt(["librdkafka-dev"])]),
        .systemLibrary(name: "COpenSSL", pkgConfig: "openssl", providers: [.apt(["libssl-dev"])]),
        .systemLibrary(name: "CZlib", pkgConfig: "zlib", providers: [.apt(["zlib1g-dev"])]),
        .systemLibrary(name: "CJemalloc", pkgConfig: "jemalloc", providers: [.apt(["libjemalloc-dev"])]),
        .systemLibrary(name: "COpenBLAS", pkgConfig: "openblas", providers: [.apt(["libopenblas-dev"])]),
        .systemLibrary(name: "CArchive", providers: [.apt(["libarchive-dev"])]),
        .systemLibrary(name: "CExpat", providers: [.apt(["libexpat1-dev"])]),
        .systemLibrary(name: "CCompression", providers: [.apt(["liblz4-dev", "libsnappy-dev", "libzstd-dev"])]),
        .target(name: "CChecksum"),
        .target(name: "CScoring"),
        .target(
            name: "CCrashReport", cSettings: hasLibbacktrace ? [.define("HAS_LIBBACKTRACE")] : [],
            linkerSettings: hasLibbacktrace ? [.linkedLibrary("backtrace")] : []),
        .target(name: "COpenSSLShims", dependencies: ["COpenSSL"]),
        .target(name: "CRdkafkaShims", dependencies: ["CRdkafka"]),

        // From the bottom of the house to the top: a module imports only modules above its own line.
        .module("Basics"),
        // What clients send and get. The C target embeds openapi.yaml, which the gateway serves, into the program.
        .module("API", exclude: ["openapi.yaml"]),
        .target(name: "CAPIDescription"),
        // The files of the console, in the same way.
        .target(name: "CConsole"),
        // And the scripts of cluster/ with the model that ships, for `redoubt demo` and `redoubt setup`.
        .target(name: "CScripts"),
        // And the file VERSION.
        .target(name: "CVersion"),
        .module("Tables", ["API", "Basics", "CArchive", "CCompression", "CExpat", "CZlib"]),
        .module("Raft"),
        .module("EventLoop", ["CLibuv"]),
        .module("Security", ["Basics", "COpenSSL"]),
        .module("Postgres", ["CLibpq", "Basics", logging]),
        .module("Kafka", ["CRdkafka", "CRdkafkaShims", "Basics", deque, logging]),
        .module("Detection", ["Basics", "Security", "CScoring", .product(name: "Yams", package: "Yams")]),
        .module("PaymentTables", ["API", "Tables", "Detection", "Basics", .product(name: "Yams", package: "Yams")]),
        .module("Training", ["API", "PaymentTables", "Tables", "Detection", "Security", "Basics", "COpenBLAS"]),
        .module("Generator", ["Detection", "Basics"]),
        .module("RaftLog", ["Raft", "Basics", "CChecksum", deque, logging]),
        .module("PeerTransport", ["Raft", "Basics", "EventLoop", "COpenSSL", "COpenSSLShims", logging]),
        .module("Identity", ["Raft", "Basics", "CChecksum"]),
        .module(
            "Replica",
            ["Raft", "RaftLog", "Identity", "PeerTransport", "EventLoop", "Basics", deque, logging]),
        .module(
            "Ledger",
            [
                "Raft", "Detection", "Security", "Basics", "CChecksum", metrics, deque,
                .product(name: "OrderedCollections", package: "swift-collections"),
            ]),
        .module(
            "LedgerStore",
            [
                "API", "Ledger", "RaftLog", "Raft", "Detection", "Postgres", "Security", "Basics", "CChecksum", logging,
                metrics,
            ]),
        .module(
            "Coordinator",
            [
                "API", "Raft", "RaftLog", "Replica", "LedgerStore", "Ledger", "Detection", "Postgres", "Security",
                "PeerTransport",
                "Basics", deque, logging,
            ]),
        // One type for each feature, between the routes and the coordinator.
        .module(
            "Services",
            [
                "API", "Coordinator", "LedgerStore", "Ledger", "Raft", "Detection", "Postgres", "Security", "Basics",
                deque, logging,
            ]),
        .module(
            "KafkaIngest",
            ["API", "Kafka", "Coordinator", "LedgerStore", "Ledger", "Security", "Basics", deque, logging, metrics]),
        // Webhooks, load, operators' commands and the fault suite use it.
        .module(
            "HTTPSClient",
            [
                "Basics",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
            ]),
        .module(
            "Backup",
            [
                "API", "HTTPSClient", "LedgerStore", "Ledger", "RaftLog", "Raft", "Security", "Basics", logging,
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
            ]),
        .module(
            "Deliveries",
            [
                "API", "Ledger", "HTTPSClient", "Security", "Basics", deque, logging, metrics,
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
            ]),
        .module(
            "Gateway",
            [
                "KafkaIngest", "Deliveries", "Kafka", "Services", "Coordinator", "LedgerStore", "Ledger", "Raft",
                "Detection",
                "Security", "Basics",
                "PaymentTables", "Tables",
                "HTTPSClient", "API", "CAPIDescription", "CConsole", "CZlib", logging,
                .product(name: "CoreMetrics", package: "swift-metrics"),
                .product(name: "HTTPTypes", package: "swift-http-types"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOTLS", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ]),
        .module(
            "Node",
            [
                "API", "Gateway", "Deliveries", "KafkaIngest", "Kafka", "Services", "Coordinator", "LedgerStore",
                "Ledger",
                "CVersion", "CCrashReport",
                "Backup", "Replica", "Identity", "RaftLog", "HTTPSClient", "Postgres",
                "PeerTransport", "EventLoop", "Raft", "Basics", "Detection", "Security", logging, metrics,
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                signals,
                .product(name: "Yams", package: "Yams"),
            ]),
        // The commands are several modules, so that a build can compile some beside the node and beside each other.
        .module(
            "ClientCommands",
            [
                "API", "HTTPSClient", "PaymentTables", "Tables", "Detection", "Security", "Basics",
                "CArchive", arguments,
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ]),
        .module(
            "DataCommands",
            [
                "ClientCommands", "API", "HTTPSClient", "Coordinator", "Ledger", "Training", "Generator", "Detection",
                "PaymentTables", "Tables", "Postgres", "Security", "Basics", arguments, signals,
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
            ]),
        .module(
            "KafkaCommands",
            [
                "DataCommands", "ClientCommands", "API", "HTTPSClient", "Node", "Kafka", arguments, signals, logging,
                .product(name: "NIOCore", package: "swift-nio"),
            ]),
        .module(
            "BenchCommands",
            [
                "KafkaCommands", "DataCommands", "ClientCommands", "API", "HTTPSClient", "Kafka", "LedgerStore",
                "Coordinator", "Ledger", "Training", "Generator", "Detection", "Postgres", "Security", "Basics",
                arguments,
                .product(name: "NIOCore", package: "swift-nio"),
            ]),
        .module(
            "NodeCommands",
            [
                "DataCommands", "ClientCommands", "API", "Node", "Backup", "LedgerStore", "Ledger", "Training",
                "Generator", "Detection", "PaymentTables", "Tables", "Raft", "Security", "Basics", "CScripts",
                "Services",
                arguments,
            ]),
        .module(
            "Commands",
            ["NodeCommands", "BenchCommands", "KafkaCommands", "DataCommands", "ClientCommands", "CVersion", arguments]),
        .executableTarget(
            name: "redoubt",
            dependencies: [
                "Commands", "CJemalloc", "COpenSSL", arguments,
                // Only other packages use these two, but SwiftPM warns of a pin that no target names.
                .product(name: "AsyncAlgorithms", package: "swift-async-algorithms"),
                .product(name: "Atomics", package: "swift-atomics"),
            ],
            swiftSettings: strict, linkerSettings: [.unsafeFlags(staticRuntime, .when(platforms: [.linux]))]),

        // Whether what clients saw is consistent: for simulated clusters and real ones.
        .module("HistoryChecker"),

        // A deterministic world around Raft and the log's real format, and its executable.
        .module("RaftSimulator", ["Raft", "RaftLog", "HistoryChecker", "Basics", "CChecksum", logging]),
        // The sequencer and the replicated state in that world, and a model of what they must do.
        .module(
            "LedgerSimulator",
            [
                "RaftSimulator", "Coordinator", "LedgerStore", "Ledger", "RaftLog", "Raft", "Detection", "Security",
                "Basics", logging,
            ]),
        .executableTarget(
            name: "redoubt-sim",
            dependencies: ["LedgerSimulator", "RaftSimulator", arguments],
            swiftSettings: strict),

        // Real processes, real faults, and checkers of what clients saw.
        .target(name: "CChaosShims"),
        .module(
            "Chaos",
            [
                "API", "HTTPSClient", "HistoryChecker", "Kafka", "Basics", "CChaosShims", logging,
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ]),
        .executableTarget(
            name: "redoubt-chaos",
            dependencies: ["Chaos", arguments],
            swiftSettings: strict),

        // These tests hold what released versions offered. They read files and run programs, and import no module of the
        // product, so that a rename there does not touch them.
        .testTarget(
            name: "ReleasedTests", dependencies: ["SocketFixture", .product(name: "Yams", package: "Yams")],
            exclude: ["0.1.0", "0.2.0", "0.3.0", "Cluster"], swiftSettings: unoptimised),
        .testTarget(
            name: "RaftTests", dependencies: ["Raft"], resources: [.copy("Scenarios")], swiftSettings: unoptimised),
        .tests("Basics"),
        .tests("API", ["Basics"]),
        .tests("Tables", ["PaymentTables", "Detection", "API", "CArchive", "CCompression", "Basics", "CZlib"]),
        .tests(
            "HTTPSClient",
            [
                "Basics", "SocketFixture", .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOEmbedded", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
            ]),
        .tests("Chaos", ["Basics", "SocketFixture"]),
        .tests("EventLoop", ["SocketFixture"]),
        .tests(
            "PeerTransport", ["Raft", "Basics", "EventLoop", "COpenSSL", "COpenSSLShims", "SocketFixture", logging]),
        .tests("RaftLog", ["Raft", "Basics", logging]),
        .tests("HistoryChecker"),
        .tests("RaftSimulator", ["Basics"]),
        .tests("LedgerSimulator", ["RaftSimulator", "Coordinator", "Ledger", "Raft", "Basics"]),
        .tests("Identity", ["Raft", "Basics"]),
        .tests("Replica", ["Raft", "Identity", "PeerTransport"]),
        .tests("Detection", ["Basics"]),
        .tests("Training", ["PaymentTables", "Tables", "Detection", "Generator", "Security", "Basics"]),
        .tests("Generator", ["Detection"]),
        .tests("Postgres", ["PostgresFixture", logging]),
        .tests("Kafka", ["CRdkafka", "SocketFixture", logging]),
        .tests("Ledger", ["Raft", "Detection", "Security", "Basics", "LedgerFixture", "ModelFixture"]),
        .tests(
            "Coordinator",
            [
                "API", "Basics", "Raft", "RaftLog", "Replica", "EventLoop", "LedgerStore", "Ledger", "Detection",
                "Security", "Services", "LedgerFixture", "ModelFixture", "Postgres", "PostgresFixture", logging,
            ]),
        .tests(
            "KafkaIngest",
            [
                "API", "Kafka", "Coordinator", "LedgerStore", "Ledger", "Raft", "Detection", "Security", "Basics",
                "CRdkafka",
                logging,
            ]),
        .tests(
            "Gateway",
            [
                "SocketFixture", "API", "Deliveries", "Services", "Coordinator", "LedgerStore", "Ledger", "Raft",
                "Detection",
                "Security", "HTTPSClient", "ClientCommands", logging,
                .product(name: "CoreMetrics", package: "swift-metrics"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOEmbedded", package: "swift-nio"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ]),
        .tests(
            "Node",
            [
                "API", "Basics", "Gateway", "Deliveries", "Kafka", "KafkaIngest", "Raft", "RaftLog", "Replica",
                "Backup", "LedgerStore", "Ledger", "Detection", "PeerTransport", logging,
            ]),
        .tests("Backup", ["Security", "Basics"]),
        .tests("Security", ["Basics", "COpenSSL"]),
        .tests(
            "Deliveries",
            [
                "API", "Ledger", "Raft", "HTTPSClient", logging,
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
            ]),
        .tests(
            "Commands",
            [
                "NodeCommands", "BenchCommands", "KafkaCommands", "DataCommands", "ClientCommands",
                "API", "HTTPSClient", "Kafka", "Node", "Raft", "PaymentTables", "Tables", "Training", "Generator",
                "Detection",
                arguments,
                .product(name: "NIOCore", package: "swift-nio"),
            ]),
        .tests(
            "LedgerStore",
            [
                "API", "Ledger", "Detection", "Postgres", "PostgresFixture", "LedgerFixture", "ModelFixture", "Raft",
                "Backup",
                "RaftLog", "Security", "Basics", "LedgerSimulator", "RaftSimulator", logging,
            ]),
        // Waiting for conditions, and seeds.
        .target(name: "TestSupport", path: "Tests/TestSupport", swiftSettings: strict),
        // A short way to take changes.
        .target(
            name: "LedgerFixture", dependencies: ["Ledger", "Security"], path: "Tests/LedgerFixture",
            swiftSettings: strict),
        // Small models for tests.
        .target(
            name: "ModelFixture", dependencies: ["Detection", "Basics"], path: "Tests/ModelFixture",
            swiftSettings: strict),
        // Sockets for tests that are written and read step by step, and ports that don't answer.
        .target(name: "SocketFixture", path: "Tests/SocketFixture", swiftSettings: strict),
        // Starts real PostgreSQL instances for tests.
        .target(
            name: "PostgresFixture", dependencies: ["Postgres"], path: "Tests/PostgresFixture", swiftSettings: strict),
    ],
    swiftLanguageModes: [.v6]
)
