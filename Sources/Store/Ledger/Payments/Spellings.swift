import Basics
import Foundation
package import Security

extension BlindIndex {
    /// Returns the keys under which a text may be stored, first that of its normal form. Stored payments may have texts
    /// that are not normalised, so the keys of the text as it is given and of its decomposed form follow.
    package func keys(of text: String, in domain: Domain) -> [UInt64] {
        keys(of: text) { [index($0, in: domain)] }
    }

    /// The keys under which a merchant may be stored: the text may be its id, or its name if its payments have no id.
    package func merchantKeys(of text: String) -> [UInt64] {
        keys(of: text) { [merchant(id: $0), merchant(name: $0)] }
    }

    private func keys(of text: String, _ keys: (String) -> [UInt64]) -> [UInt64] {
        let normal = text.inNormalForm
        return [normal, text, normal.decomposedStringWithCanonicalMapping].flatMap(keys).reduce(into: []) { all, key in
            if !all.contains(key) { all.append(key) }
        }
    }
}
