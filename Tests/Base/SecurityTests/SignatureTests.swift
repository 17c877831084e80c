import Foundation
import Security
import Testing

@Suite("ES256 tokens are taken from a P-256 key only")
struct SignatureTests {
    private static let now: Int64 = 1_300_000_000
    private static let claims = #"{"exp":1300819380,"sub":"shop","roles":["ingest"]}"#
    private let directory: KeyDirectory
    private var privateKey: String { "\(directory.path)/private.pem" }
    private var publicKey: String { "\(directory.path)/public.pem" }

    init() throws {
        directory = try KeyDirectory()
        try makeKey("P-256")
    }

    private func makeKey(_ curve: String) throws {
        try makeKey(["-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:\(curve)"])
    }

    private func makeKey(_ options: [String]) throws {
        _ = try directory.openssl(["genpkey"] + options + ["-out", privateKey])
        _ = try directory.openssl(["pkey", "-in", privateKey, "-pubout", "-out", publicKey])
    }

    private func verify(_ token: String) async throws -> Principal {
        let keys = try await TokenKeys.load(hs256SecretPath: nil, es256PublicKeyPath: publicKey)
        return try TokenVerifier(keys: keys, clock: { Self.now }).verify(bearer: token)
    }

    /// The unsigned part of a token, and openssl's signature of it: r and s.
    private func sign(header: String = #"{"alg":"ES256"}"#) throws -> (text: String, r: Data, s: Data) {
        let text = [header, Self.claims].map { base64URL(Data($0.utf8)) }.joined(separator: ".")
        let file = try directory.file("unsigned", text)
        // An ASN.1 sequence of two integers, each with a zero before it where its first bit is set.
        let sequence = [UInt8](try directory.openssl(["dgst", "-sha256", "-sign", privateKey, "-binary", file]))
        let split = 4 + Int(sequence[3])
        let numbers = [sequence[4..<split], sequence[(split + 2)...]].map { number in
            Data(repeating: 0, count: max(0, 32 - number.count)) + number.suffix(32)
        }
        return (text, numbers[0], numbers[1])
    }

    @Test("What openssl signs is taken, in the form of the standard only")
    func signatures() async throws {
        for _ in 0..<20 {
            let (text, r, s) = try sign()
            #expect(try await verify("\(text).\(base64URL(r + s))").subject == "shop")
            for wrong in [s + r, r, r + s + [0], [0] + r + s, Data(count: 64), Data(repeating: 255, count: 64), Data()]
            {
                await #expect(throws: TokenError.signatureInvalid) {
                    try await verify("\(text).\(base64URL(wrong))")
                }
            }
        }
    }

    @Test("The example of RFC 7515, appendix A.3, is signed validly")
    func standardExample() async throws {
        // Its key, as a SubjectPublicKeyInfo.
        let prefix = "3059301306072a8648ce3d020106082a8648ce3d03010703420004"
        let x = "7fcdce2770f6c45d4183cbee6fdb4b7b580733357be9ef13bacf6e3c7bd15445"
        let y = "c7f144cd1bbd9b7e872cdfedb9eeb9f4b3695d6ea90b24ad8a4623288588e5ad"
        let digits = Array(prefix + x + y)
        let bytes = stride(from: 0, to: digits.count, by: 2).map { UInt8(String(digits[$0...$0 + 1]), radix: 16)! }
        let key = Data(bytes).base64EncodedString(options: .lineLength64Characters)
        _ = try directory.file("public.pem", "-----BEGIN PUBLIC KEY-----\n\(key)\n-----END PUBLIC KEY-----\n")
        let token = """
            eyJhbGciOiJFUzI1NiJ9.eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ.\
            DtEhU3ljbEg8L38VWAfUAqOyKAM6-Xx-F4GawxaepmXFCgfTjDxw5djxLa8ISlSApmWQxfKTUJqPP3-Kg6NU1Q
            """
        // Its signature is checked first, and it has no subject.
        await #expect(throws: TokenError.missingClaim("sub")) { try await verify(token) }
    }

    @Test("Private keys are taken as PKCS#8 and as SEC 1 has them")
    func privateKeyForms() async throws {
        let sec1 = try directory.file("sec1.pem", "")
        _ = try directory.openssl(["ec", "-in", privateKey, "-out", sec1])
        #expect(try String(contentsOfFile: sec1, encoding: .utf8).contains("BEGIN EC PRIVATE KEY"))
        for path in [privateKey, sec1] {
            let token = try await TokenMint.es256(privateKeyPath: path).mint(
                subject: "till", roles: [.analyst], lifetimeSeconds: 60, nowSeconds: Self.now)
            #expect(token.hasPrefix(base64URL(Data(#"{"alg":"ES256","typ":"JWT"}"#.utf8)) + "."))
            #expect(try await verify(token).roles == [.analyst])
        }
    }

    @Test("A public key is never taken for a secret")
    func confusion() async throws {
        let text = try sign(header: #"{"alg":"HS256"}"#).text
        let file = try directory.file("unsigned", text)
        let key = try String(contentsOfFile: publicKey, encoding: .utf8)
        let code = try directory.openssl(["dgst", "-sha256", "-hmac", key, "-binary", file])
        await #expect(throws: TokenError.algorithmNotAccepted("HS256")) {
            try await verify("\(text).\(base64URL(code))")
        }
    }

    @Test("Other keys are refused by their path", arguments: ["P-384", "secp256k1", "RSA", "with password", "swapped"])
    func otherKeys(kind: String) async throws {
        var paths = (publicKey, privateKey)
        switch kind {
        case "RSA": try makeKey(["-algorithm", "RSA"])
        case "with password":
            paths = (try directory.file("locked.pem", ""), "\(directory.path)/locked.pem")
            _ = try directory.openssl([
                "pkey", "-in", privateKey, "-aes256", "-passout", "pass:secret", "-out", paths.0,
            ])
        case "swapped":
            paths = (privateKey, publicKey)
            try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: publicKey)
        default: try makeKey(kind)
        }
        await #expect(throws: TokenError.key(path: paths.0, reason: "is not a P-256 public key in PEM form")) {
            try await TokenKeys.load(hs256SecretPath: nil, es256PublicKeyPath: paths.0)
        }
        await #expect(throws: TokenError.key(path: paths.1, reason: "is not a P-256 private key in PEM form")) {
            try await TokenMint.es256(privateKeyPath: paths.1)
        }
    }
}
