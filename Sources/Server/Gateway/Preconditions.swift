import API
import HTTPTypes
import Ledger
import NIOCore

// Conditional requests (RFC 9110, section 13). An ETag is the version of what can be changed, in quotes. The leader
// compares it in the same step as it makes the change.

extension Request {
    /// Nil without `If-Match` and `If-None-Match`.
    ///
    /// - Parameter takesWeakTags: also for `If-Match`. Proxies that compress a reply may have made its tag weak.
    func precondition(takesWeakTags: Bool = false) throws(Problem) -> Precondition? {
        let match = try versions(.ifMatch, takesWeakTags: takesWeakTags)
        let noneMatch = try versions(.ifNoneMatch, takesWeakTags: true)
        guard match != nil || noneMatch != nil else { return nil }
        return Precondition(match: match, noneMatch: noneMatch)
    }

    /// Checks the preconditions for something that exists and has no ETag, so that no tag can match.
    func checkPreconditionWithoutTag() throws(Problem) {
        guard let precondition = try precondition(), !precondition.holds(for: nil, exists: true) else { return }
        throw Problem(.conflict(.preconditionFailed), "this has no ETag, so only If-Match: * can hold")
    }

    /// The reply with the version's ETag, or status 304 if the client has that version. Only for what changes with the
    /// version alone.
    func reply(_ reply: Reply, of version: UInt64) -> Reply {
        let reply = reply.tagged(version)
        guard let known = try? versions(.ifNoneMatch, takesWeakTags: true),
            !Precondition(noneMatch: known).holds(for: version)
        else { return reply }
        var fields = reply.fields
        fields[.contentType] = nil
        fields[.contentLength] = nil
        return Reply(.notModified, completeFields: fields, body: ByteBuffer())
    }

    private func versions(
        _ name: HTTPField.Name, takesWeakTags: Bool
    ) throws(Problem) -> Precondition.Versions? {
        guard let list = list(name) else { return nil }
        guard list != "*" else { return .any }
        // Elements of a list may be empty.
        let separators: Set<Character> = [" ", "\t", ","]
        var rest = list[...]
        while let last = rest.last, separators.contains(last) { rest.removeLast() }
        var versions: [UInt64] = []
        repeat {
            rest = rest.drop(while: separators.contains)
            let isWeak = rest.hasPrefix("W/")
            let sides = rest.dropFirst(isWeak ? 2 : 0).split(
                separator: "\"", maxSplits: 2, omittingEmptySubsequences: false)
            guard sides.count == 3, sides[0].isEmpty else {
                throw .invalid(name.rawName, "must hold ETags that a GET gave, such as \"3\" with the quotes, or be *")
            }
            // Every tag of this API is a number, so another one can't match.
            if takesWeakTags || !isWeak, let version = QueryParameters.digits(sides[1]) { versions.append(version) }
            rest = sides[2].drop { $0 == " " || $0 == "\t" }
        } while rest.first == ","
        guard rest.isEmpty else { throw .invalid(name.rawName, "must separate its ETags by commas") }
        return .these(versions)
    }
}

extension Reply {
    func tagged(_ version: UInt64) -> Reply {
        var reply = self
        reply.fields[.eTag] = "\"\(version)\""
        return reply
    }
}
