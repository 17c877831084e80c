import ClientCommands
import Foundation
import Tables
import Testing

@Suite struct `Files of lists` {
    private func values(_ text: String, kind: String = "user", column: String? = nil) throws -> [String] {
        let path = FileManager.default.temporaryDirectory.appending(path: "list-\(UUID().uuidString)").path()
        try Data(text.utf8).write(to: URL(filePath: path))
        defer { try? FileManager.default.removeItem(atPath: path) }
        return try ListFile.values(path, kind: kind, column: column)
    }

    @Test(arguments: [
        "# by us, in May\n5001  # stolen, sold\n#old-1\n// more\n007 #lost\n", "5001.0\nNULL\n=\"007\"\n\\N\n",
        "[\n  5001,\n  null,\n  \"007\"\n]\n", #"["5001","\u003007"]"#, #"[{"user_id":5001},{"user_id":"007"}]"#,
        "{\"who\":5001}\n{\"who\":\"007\"}\n", "sep=;\nvalue;reason\n5001;a\n007;b\n", "#,user_id\n1,5001\n2,007\n",
        "Blocked users\nuser_id\n5001 # stolen\n# a, b\n007\n", "Report\n\nid,user_id\n1,5001.0\n# x\n2,NULL\n3,007\n",
        "id,email\n5001,a@example.org\n007,b@example.org\n", "account\n5001\naccount\n007\n",
    ]) func `have the same values in any form`(text: String) throws {
        #expect(try values(text) == ["5001", "007"])
    }

    @Test func `keep values that only look like something else`() throws {
        let names = ["[test] shop", "Store #12", "Store # 13", "#1 Pizza", "#vegan", "A // B", "customer"]
        #expect(try values(names.joined(separator: " # closed\n"), kind: "merchant") == names)
        #expect(try values("{4F2A-11}\n#1001\n\"a # b\"\n") == ["{4F2A-11}", "#1001", "a # b"])
        #expect(try values(#"[12345678901234567890123, "a,\"]\\"]"#) == ["12345678901234567890123", #"a,"]\"#])
        #expect(try values("country\nNA\nNULL\n", kind: "country") == ["NA"])
        #expect(try values("None\n1.0\n", kind: "text") == ["None", "1.0"])
        #expect(try values("; feed\n192.0.2.0/24 ; a\n::1 ; b\n", kind: "ip") == ["192.0.2.0/24", "::1"])
    }

    @Test func `have no header in a line with an entry`() throws {
        let feed = "192.0.2.0/25,DE,Berlin\n192.0.2.128/25,ID,Jakarta\n2001:db8::/32,US,\n"
        #expect(try values(feed, kind: "ip") == ["192.0.2.0/25", "192.0.2.128/25", "2001:db8::/32"])
        #expect(try values("a@example.org,shop\nb@example.org,customer\n", kind: "email").count == 2)
        for (text, kind) in [("192.0.2.1,192.0.2.9\n192.0.2.11,192.0.2.19\n", "ip"), ("DE,x\nID,y\nUS,z\n", "country")]
        {
            let failure = #expect(throws: CommandFailure.self) { try values(text, kind: kind) }
            #expect(failure?.description.contains("no header") == true)
        }
    }

    @Test func `give the column that is named`() throws {
        let table = "id,E-Mail\n1,a@example.org\n"
        #expect(try values(table, column: "value=email") == ["a@example.org"])
        #expect(try values(table, column: "id") == ["1"])
        #expect(throws: CommandFailure.self) { try values(table, column: "name") }
    }

    @Test(arguments: [
        ("id,email\n1,a\n2,b\n", "row numbers"), ("id,name\n701,a\n703,b\n", "row numbers"), ("[]", "no values"),
        ("[\"a\",\n\"b\"", "does not end"), ("['a']", "element 1"), ("[\"a\",[\"b\"]]", "element 2"),
        ("email,reason\na,b\n", "--column"), ("{\"user_id\":[\"a\"]}", "array"),
    ]) func `are refused if the values are not clear`(text: String, words: String) {
        let failure = #expect(throws: CommandFailure.self) { try values(text) }
        #expect(failure?.description.contains(words) == true)
    }

    @Test(arguments: [
        ("user", "account,country,reason\na-1,DE,customer\na-2,FR,abuse\n"), ("user", "ip\n192.0.2.1\n"),
        ("device", "user_id\nu-1\n"), ("device", "id,user_id\nx7,u-1\n"), ("merchant", #"[{"currency":"EUR"}]"#),
        ("text", "word,country\na,DE\n"), ("merchant", "email\na@example.org\n"),
    ]) func `give no column of another kind`(kind: String, text: String) {
        let failure = #expect(throws: CommandFailure.self) { try values(text, kind: kind) }
        #expect(failure?.description.contains("--column") == true)
    }

    @Test func `give each kind its own column`() throws {
        let table = "country,customer,device_id\nDE,u-1,d-1\n"
        #expect(try ["user", "device", "country"].flatMap { try values(table, kind: $0) } == ["u-1", "d-1", "DE"])
        #expect(try values(table, kind: "text", column: "country") == ["DE"])
    }

    @Test(arguments: ["a,b,c", "a;b", "a\tb", "a-1, a-2", "a-1 a-2 a-3", #""a","b""#, "a,b\nc\n"])
    func `have one value on a line`(text: String) {
        let failure = #expect(throws: CommandFailure.self) { try values(text) }
        #expect(failure?.description.contains("line 1: there seem to be several values") == true)
    }

    @Test func `keep punctuation that belongs to a value`() throws {
        #expect(try values("\"a,b\"\nauth0|7\n5001.0\n5001.1\n") == ["a,b", "auth0|7", "5001.0", "5001.1"])
        #expect(try values("Acme, Inc.", kind: "merchant") == ["Acme, Inc."])
        #expect(try values("XX00 1234 5678", kind: "id") == ["XX00 1234 5678"])
    }

    @Test func `have a limit`() {
        let text = String(repeating: String(repeating: " ", count: 4095) + "\n", count: 4097)
        let failure = #expect(throws: CommandFailure.self) { try values("a\n" + text) }
        #expect(failure?.description.contains("larger than 16777216 bytes") == true)
    }
}
