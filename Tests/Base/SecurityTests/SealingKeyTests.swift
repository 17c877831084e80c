import Glibc
import Security
import Testing

@Suite struct SealingKeyTests {
    let digits = String(repeating: "0a", count: 31) + "Ff"

    @Test func sixtyFourDigitsAreAKeyHoweverTheFileWasSaved() throws {
        let expected = SealingKey(bytes: [UInt8](repeating: 10, count: 31) + [255])
        for text in [digits, digits + "\n", digits + " \r\n\r\n", "\u{FEFF}" + digits + "\r\n"] {
            try withFile(text, mode: 0o600) { path in
                let key = try SealingKey.load(path: path)
                #expect(key.keyID == expected.keyID)
            }
        }
        try withFile(digits, mode: 0o400) { path in #expect(throws: Never.self) { try SealingKey.load(path: path) } }
    }

    @Test func aFileThatCannotBeUsedIsNamedWithTheReason() throws {
        let reasons = ["/nowhere/key": "cannot be opened: No such file or directory", "/tmp": "is not a regular file"]
        for (path, reason) in reasons {
            #expect(throws: SecurityError.keyFile(path: path, reason: reason)) { try SealingKey.load(path: path) }
        }
    }

    @Test(arguments: [0o640, 0o604, 0o660, 0o601, 0o620] as [mode_t])
    func aFileThatOthersMayUseIsRefused(mode: mode_t) throws {
        try withFile(digits, mode: mode) { path in
            let reason = "is open to group or others; its mode must be 0600 or 0400"
            #expect(throws: SecurityError.keyFile(path: path, reason: reason)) { try SealingKey.load(path: path) }
        }
    }

    @Test func anythingButSixtyFourDigitsIsRefused() throws {
        let wrongDigits = [0, 1, 40, 63].map { "\(digits.prefix($0))g\(digits.dropFirst($0 + 1))" }
        for text in ["", "\n", String(digits.dropLast()), digits + "0", digits + "\n0"] + wrongDigits {
            try withFile(text, mode: 0o600) { path in
                let reason = "must hold 64 hexadecimal digits and nothing else"
                #expect(throws: SecurityError.keyFile(path: path, reason: reason)) { try SealingKey.load(path: path) }
            }
        }
    }

    @Test func printingAKeyShowsItsNameOnly() {
        let key = SealingKey(bytes: [UInt8](repeating: 7, count: 32))
        #expect("\(key)" == "sealing key \(key.keyID)")
        #expect(String(reflecting: key.keyID).count < 64)
    }

    private func withFile(_ text: String, mode: mode_t, _ body: (String) throws -> Void) throws {
        var template = Array("/tmp/redoubt-key-XXXXXX".utf8CString)
        let descriptor = mkstemp(&template)
        try #require(descriptor >= 0)
        let path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
        defer { unlink(path) }
        try #require(write(descriptor, text, text.utf8.count) == text.utf8.count)
        fchmod(descriptor, mode)
        close(descriptor)
        try body(path)
    }
}
