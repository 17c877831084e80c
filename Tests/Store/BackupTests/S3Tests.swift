import Backup
import Basics
import TestSupport
import Testing

@Suite struct `Temporary credentials and versions of S3` {
    @Test func `a profile names a process or a role`() {
        let file = """
            [default]
            credential_process = "/opt/my tool" --for 'a = b'
            [profile pod]
            role_arn = arn:aws:iam::1:role/backup
            web_identity_token_file = /run/token
            """
        let role = S3CredentialSource.webIdentity(
            role: "arn:aws:iam::1:role/backup", tokenPath: "/run/token", session: "redoubt")
        #expect(S3CredentialSource.parse(file) == S3CredentialSource.process("\"/opt/my tool\" --for 'a = b'"))
        #expect(S3CredentialSource.parse(file, profile: "pod") == role)
        #expect(S3CredentialSource.parse(file, profile: "other") == nil)
    }

    @Test(arguments: [
        ("echo secret; echo secret >&2; exit 3", 60_000, "ended with status 3"),
        ("yes", 60_000, "prints more than 65536 bytes"), ("sleep 600", 100, "has not ended within 100 ms"),
    ])
    func `a process has bounds`(_ command: String, _ limit: Int, _ reason: String) async {
        let error = await #expect(throws: BackupError.self) {
            _ = try await onOwnThread("test") {
                try S3CredentialProcess.output(of: command, timeoutMilliseconds: limit)
            }
        }
        #expect(error?.description == "credential_process \(reason); run it by hand to see why")
    }

    @Test func `the day on which a rule deletes a file is read, or unknown`() {
        let months = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(separator: " ")
        let daysBefore = [0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334]
        for seed: UInt64 in seeds(100) {
            var random = SeededRandom(seed: seed)
            let (month, day): (Int, Int) = (random.next(below: 12), random.next(below: 28))
            let field = "expiry-date=\"Sun, \(String(101 + day).dropFirst()) \(months[month]) 1970 00:00:00 GMT\""
            let end = FileTerm.ends(microseconds: Int64(daysBefore[month] + day) * 86_400_000_000)
            let cut = String(field.prefix(random.next(below: field.count)))
            #expect(FileTerm.ofExpiration(field + ", rule-id=\"old\"") == end, "seed \(seed)")
            #expect(FileTerm.ofExpiration(cut) == FileTerm.unknown, "seed \(seed)")
        }
    }

    @Test func `files that were deleted long ago take no room`() throws {
        func item(_ kind: String, _ key: Int, second: Int) -> String {
            "<\(kind)><Key>\(key)</Key><VersionId>v</VersionId><LastModified>1970-01-01T00:00:0\(second)Z</LastModified></\(kind)>"
        }
        var versions = S3Versions(sinceMicroseconds: 5_000_000, fileLimit: 2)
        for key in 10..<20 {
            try versions.add(items: item("DeleteMarker", key, second: 2))
            try versions.add(items: item("Version", key, second: 1))
        }
        try versions.add(items: item("Version", 20, second: 1) + item("Version", 21, second: 1))
        #expect(versions.names(in: "") == ["20", "21"])
        #expect(throws: BackupError.self) { try versions.add(items: item("Version", 22, second: 1)) }
    }

    @Test func `later deletions and overwrites don't count, and later files do`() throws {
        for seed: UInt64 in seeds(200) {
            var random = SeededRandom(seed: seed)
            let moment = random.next(below: 10)
            var expected: String?
            var items: [String] = []
            for second in 0..<random.next(below: 10) {
                let id: String? = random.next(below: 2) == 0 ? nil : "v\(second)"
                if second < moment || expected == nil { expected = id }
                let kind = id == nil ? "DeleteMarker" : "Version"
                let time = "<LastModified>1970-01-01T00:00:0\(second).000Z</LastModified>"
                items.insert("<\(kind)><Key>a/b&amp;c/d</Key><VersionId>v\(second)</VersionId>\(time)</\(kind)>", at: 0)
            }
            var versions = S3Versions(sinceMicroseconds: Int64(moment) * 1_000_000)
            let cut = random.next(below: items.count + 1)
            try versions.add(items: items[..<cut].joined())
            try versions.add(items: items[cut...].joined())
            let folders: [String] = expected == nil ? [] : ["b&c"]
            #expect(versions.id(of: "a/b&c/d") == expected, "seed \(seed)")
            #expect(versions.names(in: "a/") == folders, "seed \(seed)")
        }
    }
}

extension S3Versions {
    fileprivate mutating func add(items: String) throws {
        try add(page: try #require(S3Element(document: Array("<Page>\(items)</Page>".utf8))))
    }
}
