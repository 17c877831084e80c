import Backup
import Basics
import Testing

import struct Security.SHA256Digest
import class Security.Sealer
import struct Security.SealingKey

@Suite struct `A file of a backup` {
    private let sealer = Sealer(key: SealingKey(bytes: [UInt8](repeating: 1, count: 32)))

    private func file(_ blocks: [[UInt8]]) -> [UInt8] {
        var writer = BackupFile.Writer(name: "a/log/1", sealer: sealer)
        for block in blocks { writer.append(block) }
        return writer.finish().bytes
    }

    private func refusal(_ bytes: [UInt8], name: String = "a/log/1", by other: Sealer? = nil) -> String {
        #expect(throws: BackupError.self) { try BackupFile.open(bytes, name: name, sealer: other ?? sealer) }?
            .description ?? ""
    }

    @Test func `gives back what was written, and shows none of it`() throws {
        var random = SeededRandom(seed: 1)
        for _ in 0..<200 {
            let blocks = (0..<random.next(below: 5)).map {
                [UInt8](repeating: UInt8(65 + $0), count: random.next(below: 99))
            }
            let bytes = file(blocks)
            #expect(try BackupFile.open(bytes, name: "a/log/1", sealer: sealer).content == blocks.flatMap { $0 })
            #expect(!bytes.contains([UInt8](repeating: 65, count: 8)))
        }
    }

    @Test func `is named as damaged whichever bit is changed and wherever it is cut`() {
        let bytes = file([[1, 2, 3], [4, 5]])
        for place in bytes.indices {
            #expect(refusal(Array(bytes[..<place])).hasPrefix("a/log/1 is damaged"))
            for bit in 0..<8 {
                var changed = bytes
                changed[place] ^= 1 << bit
                #expect(refusal(changed).hasPrefix("a/log/1 is damaged"))
            }
        }
    }

    @Test func `can't be altered without the key, even with a new hash`() {
        let covered = Array(file([[1, 2, 3], [4, 5]]).dropLast(32))
        for place in covered.indices {
            var changed = covered
            changed[place] ^= 1
            for forged in [changed, Array(covered[..<place])] {
                #expect(refusal(forged + SHA256Digest(of: forged).bytes).contains("a/log/1"))
            }
        }
        #expect(refusal(file([[1]]), name: "a/log/2").contains("another name"))
    }

    @Test func `names both keys if the key is wrong`() {
        let other = Sealer(key: SealingKey(bytes: [UInt8](repeating: 2, count: 32)))
        let expected = "wrong backup key: a/log/1 is encrypted with key \(sealer.keyID), and this is key \(other.keyID)"
        #expect(refusal(file([[1]]), by: other) == expected)
    }
}

@Suite struct `The retention of backups` {
    private let hour: UInt64 = 3_600_000_000

    @Test func `keeps hourly ones for a day, daily ones for a week and weekly ones for a month`() {
        var backups: [(time: UInt64, chain: UInt64)] = []
        for now in UInt64(1)...2_000 {
            backups.append((now * hour, 1))
            backups = BackupRetention().kept(of: backups, now: now * hour).sorted().map { backups[$0] }
            let ages = backups.map { now - $0.time / hour }
            #expect(ages.count <= 39 && ages[0] >= min(now - 1, 31 * 24) && ages[0] <= 42 * 24)
            #expect(zip(ages, ages.dropFirst()).allSatisfy { $0 - $1 <= ($1 < 24 ? 1 : $1 < 168 ? 24 : 168) })
        }
    }

    @Test func `keeps the last two however old, and the first after a gap`() {
        let backups: [(time: UInt64, chain: UInt64)] = [(1, 1), (2, 1), (3, 2), (4, 2), (5, 2), (6, 2)]
        #expect(BackupRetention().kept(of: backups, now: hour) == [0, 2, 4, 5])
        #expect(BackupRetention().kept(of: backups, now: 9_000 * hour) == [4, 5])
    }
}

@Suite struct `What S3 needs` {
    @Test func `texts of XML are read as they were before they were escaped`() {
        let letters = [
            ("a", "a"), ("/", "/"), ("é", "é"), ("é", "&#233;"), ("'", "&#x27;"), ("&", "&amp;"), ("<", "&lt;"),
            ("lt;", "lt;"), ("<&", "<![CDATA[<&]]>"), ("\"", "&quot;"),
        ]
        var random = SeededRandom(seed: 2)
        for _ in 0..<200 {
            let keys = (0..<random.next(below: 4)).map { _ in
                (0..<6).map { _ in letters[random.next(below: letters.count)] }
            }
            let xml = keys.map { #"<C><Key a="b">\#($0.map(\.1).joined())</Key></C>"# }.joined()
            let document = Array("<List><KeyCount>3</KeyCount>\(xml)</List>".utf8)
            #expect(S3Element(document: document)?.texts(of: "Key") == keys.map { $0.map(\.0).joined() })
            #expect(S3Element(document: Array(document.prefix(random.next(below: document.count)))) == nil)
        }
    }

    @Test func `credentials are read from profiles and from variables`() {
        var random = SeededRandom(seed: 3)
        func any(_ forms: String...) -> String { forms[random.next(below: forms.count)] }
        for _ in 0..<100 {
            let secret = "a/b+\(random.next())="
            var lines = [any("", "# ours", "[backup]", "[other]\naws_session_token=x\n[default]")]
            for (name, value) in [("aws_access_key_id", "KEY"), ("aws_secret_access_key", secret)] {
                let spelled = any(name, name.uppercased(), "export \(name.uppercased())")
                lines.append(spelled + any("=", " = ") + any(value, "\"\(value)\"", "'\(value)' # new"))
            }
            let source = S3CredentialSource.parse(lines.joined(separator: any("\n", "\r\n")))
            let found: S3Credentials? = if case .keys(let keys)? = source { keys } else { nil }
            #expect(found?.keyID == "KEY" && found?.secret == secret && found?.sessionToken == nil, "\(lines)")
            #expect(S3CredentialSource.parse(lines.dropLast().joined(separator: "\n")) == nil)
        }
    }
}
