import Foundation
import Security
import Testing

/// A key pair that openssl makes and signs with.
struct OutsideKey {
    let algorithm: String
    let privatePath, publicPath: String
    private let directory: KeyDirectory

    init(_ algorithm: String, _ name: String, in directory: KeyDirectory, bits: Int = 2048) throws {
        self.algorithm = algorithm
        self.directory = directory
        privatePath = try directory.file("\(name).key", "")
        publicPath = "\(directory.path)/\(name).pem"
        let options =
            switch algorithm {
            case "ES256", "ES384": ["EC", "-pkeyopt", "ec_paramgen_curve:P-\(algorithm.suffix(3))"]
            case "EdDSA", "Ed25519": ["ED25519"]
            default: ["RSA", "-pkeyopt", "rsa_keygen_bits:\(bits)"]
            }
        _ = try directory.openssl(["genpkey", "-algorithm"] + options + ["-out", privatePath])
        _ = try directory.openssl(["pkey", "-in", privatePath, "-pubout", "-out", publicPath])
    }

    private var numberBytes: Int { algorithm == "ES384" ? 48 : 32 }

    /// The public key as a JWK, with further fields.
    func webKey(_ fields: String) throws -> String {
        let der = try directory.openssl(["pkey", "-pubin", "-in", publicPath, "-outform", "DER"])
        switch algorithm {
        case "ES256", "ES384":
            let (x, y) = (
                base64URL(der.suffix(2 * numberBytes).prefix(numberBytes)), base64URL(der.suffix(numberBytes))
            )
            return #"{"kty":"EC","crv":"P-\#(8 * numberBytes)","x":"\#(x)","y":"\#(y)",\#(fields)}"#
        case "EdDSA", "Ed25519": return #"{"kty":"OKP","crv":"Ed25519","x":"\#(base64URL(der.suffix(32)))",\#(fields)}"#
        default:
            // The modulus is followed by the five bytes of the exponent.
            let modulus = der.dropLast(5).suffix(der.count > 256 ? 256 : 128)
            return #"{"kty":"RSA","n":"\#(base64URL(modulus))","e":"AQAB",\#(fields)}"#
        }
    }

    func token(_ claims: String, kid: String? = nil, as named: String? = nil) throws -> String {
        let algorithm = named ?? algorithm
        let header = #"{"alg":"\#(algorithm)"\#(kid.map { #","kid":"\#($0)""# } ?? "")}"#
        let text = [header, claims].map { base64URL(Data($0.utf8)) }.joined(separator: ".")
        let file = try directory.file("unsigned", text)
        let padding = algorithm.hasPrefix("PS") ? ["rsa_padding_mode:pss", "rsa_pss_saltlen:digest"] : []
        let digest = algorithm.hasPrefix("Ed") ? [] : ["-digest", "sha\(algorithm.suffix(3))"]
        var signature = try directory.openssl(
            ["pkeyutl", "-sign", "-rawin", "-inkey", privatePath, "-in", file] + digest
                + padding.flatMap { ["-pkeyopt", $0] })
        if algorithm.hasPrefix("ES") {
            let split = 4 + Int(signature[3])
            let numbers = [signature[4..<split], signature[(split + 2)...]]
            signature = Data(numbers.flatMap { (Data(count: numberBytes) + $0).suffix(numberBytes) })
        }
        return text + "." + base64URL(signature)
    }
}

@Suite("Tokens choose among several keys, which can change")
struct KeySetTests {
    private static let claims = #"{"exp":9999999999,"sub":"s","roles":["viewer"]}"#
    private let directory: KeyDirectory
    private var files: TokenKeyFiles {
        TokenKeyFiles(hs256SecretPath: nil, es256PublicKeyPath: nil, folder: directory.path)
    }

    init() throws { directory = try KeyDirectory() }

    private func secret(_ name: String, _ letter: String) throws -> TokenMint {
        try TokenMint(.hs256, keyPath: try directory.file(name, String(repeating: letter, count: 32)))
    }

    private func token(_ mint: TokenMint, kid: String? = nil) async throws -> String {
        try await mint.mint(subject: "s", roles: [.viewer], lifetimeSeconds: 600, keyID: kid)
    }

    @Test("Signatures of openssl and of the mint are accepted", arguments: ["RS256", "PS256", "ES256", "EdDSA"])
    func algorithms(name: String) async throws {
        let key = try OutsideKey(name, "a", in: directory)
        let other = try OutsideKey(name, "b", in: directory)
        let verifier = TokenVerifier(keys: files.read().keys)
        let mint = try TokenMint(try #require(TokenAlgorithm(rawValue: name.lowercased())), keyPath: key.privatePath)
        let minted = try await token(mint, kid: "a")
        for token in [try key.token(Self.claims, kid: "a"), try other.token(Self.claims), minted] {
            #expect(try verifier.verify(bearer: token).roles == [.viewer])
        }
        let (misnamed, unknown) = (try other.token(Self.claims, kid: "a"), try key.token(Self.claims, kid: "c"))
        #expect(throws: TokenError.signatureInvalid) { try verifier.verify(bearer: misnamed) }
        #expect(throws: TokenError.unknownKey("c")) { try verifier.verify(bearer: unknown) }
    }

    @Test("A short RSA key is refused")
    func shortKey() throws {
        let key = try OutsideKey("RS256", "a", in: directory, bits: 1024)
        #expect(files.read().keys.count == 0)
        #expect(files.read().faults.first?.description.contains(key.publicPath) == true)
        let set = #"{"keys":[\#(try key.webKey(#""kid":"a""#))]}"#
        #expect(try TokenKeys(webKeySet: Array(set.utf8), origin: "set").count == 0)
    }

    @Test("A withdrawn key opens nothing although its token was cached, and a damaged file keeps its key")
    func change() async throws {
        let old = try await token(try secret("old.secret", "o"))
        let new = try await token(try secret("new.secret", "n"))
        let verifier = TokenVerifier(keys: files.read().keys)
        _ = try verifier.verify(bearer: old)
        _ = try directory.file("new.secret", "half")
        try FileManager.default.removeItem(atPath: directory.path + "/old.secret")
        let (keys, faults) = files.read(after: verifier.keys)
        #expect(faults.count == 1)
        verifier.replace(keys: keys)
        #expect(throws: TokenError.signatureInvalid) { try verifier.verify(bearer: old) }
        _ = try verifier.verify(bearer: new)
    }

    @Test("A deleted secret is withdrawn, although the configuration names it")
    func deletedSecret() throws {
        let path = try directory.file("main", String(repeating: "m", count: 32))
        let files = TokenKeyFiles(hs256SecretPath: path, es256PublicKeyPath: nil)
        let before = files.read().keys
        try FileManager.default.removeItem(atPath: path)
        #expect(before.count == 1 && files.read(after: before).keys.count == 0)
    }

    @Test("The secret takes tokens of any kid, and the folder beside it counts unless others may write it")
    func besideTheSecret() async throws {
        let first = try await token(try secret("token", "t"), kid: "any")
        let folder = directory.path + "/token.d"
        try FileManager.default.createDirectory(
            atPath: folder, withIntermediateDirectories: false, attributes: [.posixPermissions: 0o700])
        let next = try await token(try secret("token.d/next.secret", "n"))
        let files = TokenKeyFiles(hs256SecretPath: directory.path + "/token", es256PublicKeyPath: nil)
        for token in [first, next] { _ = try TokenVerifier(keys: files.read().keys).verify(bearer: token) }
        try FileManager.default.setAttributes([.posixPermissions: 0o777], ofItemAtPath: folder)
        #expect(files.read().keys.count == 1)
        #expect(files.read().faults.count == 1)
    }

    @Test("Every token has an id of its own, which a second signature does not change")
    func ids() async throws {
        let key = try OutsideKey("ES256", "a", in: directory)
        let mint = try secret("b.secret", "b")
        let verifier = TokenVerifier(keys: files.read().keys)
        let twins = [try key.token(Self.claims), try key.token(Self.claims)]
        #expect(twins[0] != twins[1])
        let numbered = try key.token(#"{"exp":9999999999,"sub":"s","roles":[],"jti":7,"aud":"any"}"#)
        let tokens = twins + [numbered, try await token(mint), try await token(mint)]
        let ids = try tokens.map { try verifier.verify(bearer: $0).tokenID }
        #expect(ids[0] == ids[1])
        #expect(Set(ids).count == 4)
    }
}
