import Basics
import Events
import Yams

/// A word of conditions with its meaning, for editors.
package struct RuleWord: Sendable {
    package enum Kind: String, Sendable {
        case field, feature, score, function, keyword, value, counter, list, table
    }

    package let name: String
    package let kind: Kind
    package let meaning: String

    private init(_ name: String, _ kind: Kind, _ meaning: String) {
        (self.name, self.kind, self.meaning) = (name, kind, meaning)
    }

    package static var builtIn: [RuleWord] {
        func explained(_ names: [String], _ kind: Kind) -> [RuleWord] {
            names.map { RuleWord($0, kind, meanings[$0] ?? "") }
        }
        let fields: [String] = RuleVocabulary.fields.map(\.name) + RuleVocabulary.texts.map(\.name)
        var words = explained(fields, .field)
        for feature in Feature.allCases {
            let name = fields.contains(feature.name) ? "feature.\(feature.name)" : feature.name
            words.append(RuleWord(name, .feature, feature.meaning + feature.unitNote))
        }
        words += explained(RuleVocabulary.scores.map(\.name), .score)
        words += explained(RuleVocabulary.functions.map(\.name), .function)
        words += explained(
            RuleVocabulary.keywords + ["starts_with", "ends_with", "contains", "matches", "matches_regex", "mentions"],
            .keyword)
        for choice in [RuleChoice.kind, .outcome, .decision, .label, .course] {
            words += choice.words.map { RuleWord($0.name, .value, "a value of \(choice)") }
        }
        words += PaymentChannel.allCases.map { RuleWord($0.name, .value, "a value of channel") }
        return words + RuleVocabulary.weekdays.map { RuleWord($0, .value, "a value of weekday") }
    }

    /// The fields, counters, lists and tables of amounts that rules declare.
    package static func declared(in yaml: String) throws(RuleError) -> [RuleWord] {
        let document = try RuleDocument(yaml: yaml, source: .stored(in: .latest))
        var words = document.fields.map { RuleWord("fields.\($0.name)", .field, "own field of the type \($0.type)") }
        for counter in document.counters {
            let parts = CounterCompiler.keys.compactMap { key in counter.entries[key].map { "\(key) \(text($0))" } }
            words.append(RuleWord("counters.\(counter.name)", .counter, parts.joined(separator: ", ")))
        }
        for (name, kind) in document.lists.sorted(by: { $0.key < $1.key }) {
            words.append(RuleWord(name, .list, "entries of the kind \(kind.name)"))
        }
        return words + document.tables.map { RuleWord("amounts.\($0.name)", .table, "in the payment's currency") }
    }

    private static func text(_ node: Node) -> String {
        if let items = node.sequence { return items.map { text($0) }.joined(separator: " and ") }
        return node.scalar?.string ?? ""
    }

    private static let meanings: [String: String] = [
        "amount": "in units of the payment's currency",
        "currency": "a code such as EUR",
        "country": "a code such as DE",
        "channel": "how the customer pays, such as online",
        "hour": "0 to 23, in UTC",
        "weekday": "monday to sunday, in UTC",
        "user": "the customer, as in: user in list NAME",
        "merchant": "as in: merchant in list NAME",
        "device": "as in: device in list NAME",
        "kind": "the kind of event, such as payment, refund or login",
        "outcome": "authorised or declined",
        "decision": "what was decided; only in counters",
        "course": "went_through, stopped, declined or waiting; only in counters",
        "label": "fraud or legitimate; only in counters",
        "ip": "the IP address; compare it with addresses and ranges in quotes",
        "location": "the place, as a text",
        "merchant_name": "the merchant's name, as a text",
        "reference": "your own id of the payment",
        "outcome_code": "the code that came with the outcome",
        "model.probability": "the probability of fraud, 0 to 1",
        "model.forest": "how unusual the payment is, 0 to 1",
        "model.transformer": "the score from the customer's sequence of payments, 0 to 1",
        "known": "known(x): whether x has a value",
        "fallback": "fallback(x, y): x, or y if x is unknown",
        "min": "min(x, y): the smaller one",
        "max": "max(x, y): the larger one",
        "abs": "abs(x): without its sign",
        "distance": "distance(latitude, longitude, latitude, longitude): in kilometres",
        "domain": "domain(email): the part after the @",
        "network": "network(ip): the /24 of IPv4 or the /64 of IPv6",
        "prefix": "prefix(text, 6): its beginning",
        "suffix": "suffix(text, 4): its end",
        "length": "length(text): the number of its characters",
        "local_hour": "local_hour(\"Europe/Berlin\"): 0 to 23 in that time zone, which may be a field",
        "local_weekday": "local_weekday(\"Europe/Berlin\"): monday to sunday in that time zone, which may be a field",
        "matches_regex": "a regular expression occurs in the text, such as \"[0-9]{5}\"",
        "mentions": "the text has a word of a name, with or without its accents",
        "and": "both are true",
        "or": "at least one is true",
        "not": "the opposite; what is unknown stays unknown",
        "in": "as in: country in [DE, FR]",
        "list": "as in: device in list NAME",
        "true": "yes",
        "false": "no",
        "starts_with": "the text begins with another",
        "ends_with": "the text ends with another",
        "contains": "the text has another in it",
        "matches": "the text fits a pattern, with * for any characters",
    ]
}
