import Basics

extension JSONCursor {
    /// Moves past `[]` or `{}`, which PHP and Lua write for an absent value, and returns true. Before any other value
    /// the cursor does not move.
    mutating func skipEmptyCollection() -> Bool {
        var ahead = self
        let isArray = ahead.take(UInt8(ascii: "["))
        guard isArray || ahead.take(UInt8(ascii: "{")) else { return false }
        ahead.skipSpace()
        guard ahead.take(UInt8(ascii: isArray ? "]" : "}")) else { return false }
        self = ahead
        return true
    }
}
