import Basics

extension JSONCursor {
    /// Moves past `[]` or `{}`, which PHP and Lua write for nothing. Stays where it is before any other value.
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
