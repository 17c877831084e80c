import Basics
import Detection
import TestSupport
import Testing

@Suite struct ListSpellingTests {
    private static let entries: [(ListKind, String, [String]?)] = [
        (.email, "\"Doe, Jo\" <Jo@example.org>,", ["jo@example.org"]),
        (.email, "mailto:jo@example.org", ["jo@example.org"]),
        (.email, "o'neil+1@example.org", ["o'neil+1@example.org"]), (.email, "a@x.org, B <b@x.org>", nil),
        (.email, "a@x.org;b@x.org", nil), (.email, "jo*@example.org", nil),
        (.prefix, "512345XXXXXX", ["512345"]), (.prefix, "5123 45** **** ****", ["512345"]),
        (.prefix, "512345••••1234", nil),
        (.prefix, "512349 - 512360", ["512349", "51235", "512360"]), (.prefix, "512360-512349", nil),
        (.prefix, "5123 45", ["512345", "5123 45"]), (.prefix, "SQ *", ["sq *"]),
        (.prefix, "2026-01", ["2026-01"]), (.prefix, "*.ru", nil),
        (.domain, "*.XN--bcher-kva.example", ["bücher.example"]), (.domain, "||ads.example^", nil),
    ]

    @Test(arguments: entries)
    func anEntryIsRewrittenOrRefused(kind: ListKind, text: String, kept: [String]?) {
        #expect((try? kind.meanings(of: text))?.map { kind.spellings(of: $0)[0] } == kept)
    }

    @Test(arguments: seeds(10) as [UInt64])
    func thePrefixesOfARangeCoverItExactly(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let low = 499_000 + random.below(1_000)
        let high = low + random.below(1_500)
        let prefixes = try ListKind.prefix.meanings(of: "\(low)-\(high)")
        let covered = (498_900...501_600).filter { prefixes.contains(where: String($0).hasPrefix) }
        #expect(covered == Array(low...high))
    }
}
