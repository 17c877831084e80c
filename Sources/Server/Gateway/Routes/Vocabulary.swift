import API
import Detection
import NIOHTTP1

extension Route {
    static let vocabulary = Route(.GET, "/rules/vocabulary", .viewer) { _, _ in
        try .json(Vocabulary(words: RuleWord.builtIn.map { Vocabulary.Word($0) }))
    }
}

extension Vocabulary.Word {
    init(_ word: RuleWord) { self.init(name: word.name, kind: word.kind.rawValue, meaning: word.meaning) }
}
