import Foundation
import Testing
import Yams

/// What people and programs call things by.
@Suite struct `Names of the last release` {
    private let release = Release.last

    /// The largest place, which two tests ask about.
    private static let sources = words(in: "Sources")

    private static func words(in place: String) -> Set<String> {
        // Without optimisation, Swift's regular expressions and collections take many seconds for all sources.
        let letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-"
        var words: Set<String> = []
        for text in Repository.files(in: place).compactMap({ try? Repository.text($0) }) {
            text.withCString { start in
                var next = start + strcspn(start, letters)
                while next.pointee != 0 {
                    let length = strspn(next, letters)
                    var word = String(decoding: UnsafeRawBufferPointer(start: next, count: length), as: UTF8.self)
                    while word.hasSuffix(".") || word.hasSuffix("-") { word.removeLast() }
                    words.insert(word)
                    next += length + strcspn(next + length, letters)
                }
            }
        }
        return words
    }

    @Test func `occur where they did`() throws {
        let places = Dictionary(grouping: try release.lines("names.txt")) { $0[0] }.mapValues {
            $0.flatMap { $0.dropFirst() }
        }
        let removed = try Removal.entries(of: "names.txt")
        for (place, names) in places {
            // A single file is a script that people run.
            #expect(Repository.isExecutable(place), "\(place) is gone")
            let today = place == "Sources" ? Self.sources : Self.words(in: place)
            let missing = Set(names).subtracting(removed).subtracting(today)
            #expect(missing.isEmpty, "\(place)")
        }
    }

    @Test func `include metrics`() throws {
        let names = try release.lines("metrics.txt").map { $0[1] }
        let missing = try Set(names).subtracting(Removal.entries(of: "metrics.txt")).subtracting(Self.sources)
        #expect(missing.isEmpty)
    }

    // MARK: Containers

    private struct Composition {
        var volumes: Set<String> = []
        /// `SERVICE WHAT`: volumes and ports of services.
        var places: Set<String> = []

        init(_ yaml: String) throws {
            let document = try #require(try Yams.load(yaml: yaml) as? [String: Any])
            volumes = Set((document["volumes"] as? [String: Any] ?? [:]).keys)
            for (name, service) in document["services"] as? [String: [String: Any]] ?? [:] {
                places.insert(name)
                for key in ["volumes", "ports"] {
                    for place in service[key] as? [String] ?? [] { places.insert("\(name) \(place)") }
                }
            }
        }
    }

    @Test func `include containers with their volumes and ports`() throws {
        let before = try Composition(release.text("docker-compose.yml"))
        let now = try Composition(Repository.text("docker-compose.yml"))
        #expect(before.volumes.subtracting(now.volumes).isEmpty)
        #expect(before.places.subtracting(now.places).isEmpty)
    }

    /// People have a copy of .env.template: what is in it still counts, and nothing else is needed.
    @Test func `include settings of containers`() throws {
        let settings = Set(try release.text("env.template").matches(of: /(?m)^(\w+)=/).map(\.output.1))
        let composition = try Repository.text("docker-compose.yml")
        let used = Set(composition.matches(of: /\$\{(\w+)/).map(\.output.1))
        let needed = Set(composition.matches(of: /\$\{(\w+):?\?/).map(\.output.1))
        #expect(settings.subtracting(used) == ["COMPOSE_PROJECT_NAME"])
        #expect(needed.subtracting(settings).isEmpty)
    }
}
