extension String {
    /// Whether it is an IPv4 or IPv6 address.
    package var isIPAddress: Bool {
        var text = self
        return text.withUTF8 { IPRange.address(in: UnsafeRawBufferPointer($0)) } != nil
    }
}
