import API
import CPublicSuffix
import Detection

/// Entries that a list takes, although they match less or more than they seem to.
extension ListService {
    private static let namedSuffixes = 20

    func warnings(about entries: [String], _ kind: ListKind) -> [RuleWarning] {
        switch kind {
        case .ip: placeholderWarnings(amongRanges: entries)
        case .domain: Self.suffixWarnings(among: entries)
        case .id: Self.networkWarnings(among: entries)
        default: []
        }
    }

    /// Published lists of networks write "AS64496". Other ids may look the same, so the entries stay as they are.
    private static func networkWarnings(among entries: [String]) -> [RuleWarning] {
        let hasLetters = { (entry: String) in entry.prefix(2).uppercased() == "AS" }
        guard entries.allSatisfy({ UInt32($0.dropFirst(hasLetters($0) ? 2 : 0)) != nil }),
            let index = entries.firstIndex(where: hasLetters)
        else { return [] }
        let detail = "\"\(entries[index])\" does not match ip_asn, which is the network's number without AS"
        return [RuleWarning(line: index + 1, column: nil, detail: detail)]
    }

    /// An entry matches its subdomains too. Below a public suffix those belong to unrelated people.
    private static func suffixWarnings(among entries: [String]) -> [RuleWarning] {
        guard let suffixes = psl_builtin() else {
            return [RuleWarning(aboutWholeChange: "this node's libpsl has no public suffixes to check for")]
        }
        let found = entries.indices.filter { index in
            let domain = ListKind.domain.spellings(of: entries[index])[0].lowercased().drop(while: "*@.".contains)
            return psl_is_public_suffix2(suffixes, String(domain), PSL_TYPE_ANY | PSL_TYPE_NO_STAR_RULE) == 1
        }
        var warnings = found.prefix(namedSuffixes).map { index in
            let detail =
                "\"\(entries[index])\" is a public suffix, so it matches the domains of unrelated people below it"
            return RuleWarning(line: index + 1, column: nil, detail: detail)
        }
        if found.count > namedSuffixes {
            let detail = "\(found.count - namedSuffixes) more entries are public suffixes"
            warnings.append(RuleWarning(line: found[namedSuffixes] + 1, column: nil, detail: detail))
        }
        return warnings
    }
}
