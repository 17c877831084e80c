import Basics
import HTTPSClient
import TestSupport
import Testing

@Suite struct `The choice of a proxy` {
    private func server(
        _ host: String, proxy: String = "gate:3128", except: String = "", at address: String? = nil
    ) throws -> ProxyRules.Server? {
        try ProxyRules(["HTTPS_PROXY": proxy, "NO_PROXY": except])
            .server(for: HTTPSEndpoint(host: host, port: 443), at: address)
    }

    @Test(arguments: [
        ("*", "a.example", true), ("a.example", "A.example", true), ("a.example", "b.a.example", true),
        ("a.example", "ba.example", false), ("x, .a.example", "a.example", true), ("*.a.example", "b.a.example", true),
        ("a.example:443", "a.example", true), ("a.example:80", "a.example", false), (".,", "a.example", false),
        ("2.7", "192.0.2.7", false), ("192.0.2.7:443", "192.0.2.7", true), ("192.0.2.0/33", "192.0.2.0", false),
        ("[fd00::1]:443", "fd00::1", true), ("fd00::/8", "fd12::1", true), ("fd00::1:443", "fd00::1", false),
        ("", "localhost", true), ("", "127.0.0.2", true), ("", "::1", true),
    ])
    func `exceptions are names, domains, addresses and ranges`(_ list: String, _ host: String, _ isDirect: Bool) throws
    {
        let found = try server(host, except: list)
        #expect((found == nil) == isDirect)
    }

    @Test func `a range has the addresses that agree with it in its leading bits`() throws {
        func text(_ number: UInt32) -> String {
            withUnsafeBytes(of: number.bigEndian) { bytes in bytes.map { "\($0)" }.joined(separator: ".") }
        }
        for seed: UInt64 in seeds(200) {
            var random = SeededRandom(seed: seed)
            let start: UInt32 = 0x0A00_0000 + UInt32(random.next(below: 1 << 24))
            let (bits, changed) = (random.next(below: 33), random.next(below: 32))
            let flip: UInt32 = 0x8000_0000 >> UInt32(changed)
            let found = try server("a.example", except: "\(text(start))/\(bits)", at: text(start ^ flip))
            #expect((found == nil) == (changed >= bits), "seed \(seed)")
        }
    }

    @Test func `a password is decoded, and is in no message`() throws {
        let found = try server("a.example", proxy: "http://ada:p%40ss@gate:3128/")
        #expect(found?.authorization == "Basic YWRhOnBAc3M=")
        #expect(found?.endpoint.description == "http://gate:3128")
        for proxy in ["socks5://ada:hush@gate:1080", "https://ada:hush@gate", "http://ada:hush@gate:0"] {
            let error = #expect(throws: HTTPSError.self) { _ = try server("a.example", proxy: proxy) }
            #expect(error?.description == "https://a.example: HTTPS_PROXY must be http://[NAME:PASSWORD@]HOST:PORT")
        }
    }
}
