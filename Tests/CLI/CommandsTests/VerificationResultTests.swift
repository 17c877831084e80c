import API
import ClientCommands
import HTTPSClient
import Testing

@Suite("A verification")
struct VerificationResultTests {
    @Test(
        "says that nodes differ only if their digests do",
        arguments: [
            (["a", "a", "a"], "Equal at index 7: 3"), (["a", nil, "a"], "INCOMPLETE at index 7: 1 of 3"),
            (["a", nil, "b"], "NOT EQUAL"), ([nil, nil, nil], "Nothing was compared"),
        ] as [([String?], String)])
    func verdict(digests: [String?], begins: String) throws {
        let endpoint = try #require(HTTPSEndpoint("https://n1:8441"))
        let nodes = digests.map { digest in
            VerificationResult.Node(endpoint, digest.map { NodeDigest(node: 1, index: 7, digest: $0, transactions: 3) })
        }
        let last = try #require(VerificationResult(index: 7, nodes: nodes).text.split(separator: "\n").last)
        #expect(last.hasPrefix(begins))
    }
}
