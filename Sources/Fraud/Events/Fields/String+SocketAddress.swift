extension String {
    /// The IP address in "192.0.2.1:443", "[2001:db8::1]:443" or "fe80::1%eth0", or the text itself if it is one.
    package var bareIPAddress: String? {
        if isIPAddress { return self }
        var host = self[...]
        if let colon = lastIndex(of: ":"), colon == firstIndex(of: ":") || self[..<colon].last == "]" {
            let port = self[colon...].dropFirst()
            guard UInt16(port) != nil, port.first?.isNumber == true else { return nil }
            host = self[..<colon]
        }
        if host.first == "[", host.last == "]" { host = host.dropFirst().dropLast() }
        if host.contains(":") { host = host.prefix { $0 != "%" } }
        return String(host).isIPAddress ? String(host) : nil
    }

    /// The number of an IP address that no customer has on the internet, such as a proxy's. Nil for other texts.
    package var privateIPAddress: UInt128? {
        var text = self
        guard let address = text.withUTF8({ IPRange.address(in: UnsafeRawBufferPointer($0)) }) else { return nil }
        return privateRanges.contains { $0.contains(address) } ? address : nil
    }
}

private let privateRanges = [
    "0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16", "172.16.0.0/12", "192.168.0.0/16",
    "::/127", "fc00::/7", "fe80::/10",
].map { IPRange($0)! }
