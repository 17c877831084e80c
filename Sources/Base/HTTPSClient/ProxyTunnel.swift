import NIOCore
import NIOSSL

/// Asks a proxy for a tunnel with CONNECT. For the handlers behind it the connection opens when the proxy has agreed.
final class ProxyTunnel: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private static let maxHeadBytes = 16_384
    private static let emptyLine = Array("\r\n\r\n".utf8)

    private let proxy: ProxyRules.Server
    private let endpoint: HTTPSEndpoint
    private let target: String
    private var head: [UInt8] = []
    private var isOpen = false

    /// - Parameter address: the proxy gets it instead of the name, so it can't look up one that nobody has checked.
    init(through proxy: ProxyRules.Server, to endpoint: HTTPSEndpoint, at address: String?) {
        self.proxy = proxy
        self.endpoint = endpoint
        let host = address ?? endpoint.host
        target = host.utf8.contains(UInt8(ascii: ":")) ? "[\(host)]:\(endpoint.port)" : "\(host):\(endpoint.port)"
    }

    func channelActive(context: ChannelHandlerContext) {
        guard target.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
            return fail(context, "can't be asked for a host of this name", isLasting: true)
        }
        let login = proxy.authorization.map { "Proxy-Authorization: \($0)\r\n" } ?? ""
        let request = "CONNECT \(target) HTTP/1.1\r\nHost: \(target)\r\n\(login)\r\n"
        context.writeAndFlush(wrapOutboundOut(ByteBuffer(string: request)), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if isOpen { return context.fireChannelRead(data) }
        head.append(contentsOf: unwrapInboundIn(data).readableBytesView)
        let isWhole = head.firstRange(of: Self.emptyLine) != nil
        guard isWhole || head.count > Self.maxHeadBytes else { return }
        guard isWhole, head.starts(with: "HTTP/1.".utf8),
            let status = Int(String(decoding: head.dropFirst(9).prefix(3), as: UTF8.self))
        else { return fail(context, "does not answer in HTTP", isLasting: true) }
        guard (200..<300).contains(status) else {
            let hint = status == 407 ? "; HTTPS_PROXY needs the right name and password" : ""
            return fail(context, "answers \(status) for \(target)\(hint)", isLasting: status == 403 || status == 407)
        }
        // In TLS the client speaks first, so no bytes of the server follow the head.
        (isOpen, head) = (true, [])
        context.fireChannelActive()
    }

    func channelInactive(context: ChannelHandlerContext) {
        if !isOpen { fail(context, "has closed the connection", isLasting: false) }
        context.fireChannelInactive()
    }

    private func fail(_ context: ChannelHandlerContext, _ reason: String, isLasting: Bool) {
        context.fireErrorCaught(
            HTTPSError.handshake(endpoint, "the proxy \(proxy.endpoint) \(reason)", isLasting: isLasting))
    }

    /// TLS inside a tunnel. It checks the certificate's names itself, because NIOSSL would compare IP addresses with
    /// the proxy's.
    ///
    /// - Parameter context: checks the chain, and no names.
    static func encryption(_ context: NIOSSLContext, to endpoint: HTTPSEndpoint) throws -> NIOSSLClientHandler {
        try NIOSSLClientHandler._makeSSLClientHandler(
            context: context, serverHostname: endpoint.isNumeric ? nil : endpoint.host
        ) { certificate, channel in
            if Self.isNamed(endpoint.host, in: certificate) { return channel.eventLoop.makeSucceededVoidFuture() }
            return channel.eventLoop.makeFailedFuture(NIOSSLExtraError.failedToValidateHostname)
        }
    }

    private static func isNamed(_ host: String, in certificate: NIOSSLCertificate) -> Bool {
        let names = certificate._subjectAlternativeNames()
        if let address = ProxyRules.addressBytes(of: host) {
            return names.contains { $0.nameType == .ipAddress && $0.contents.elementsEqual(address) }
        }
        let labels = host.lowercased().split(separator: ".")
        var wanted = [labels.joined(separator: ".")]
        if labels.count > 2 { wanted.append("*." + labels.dropFirst().joined(separator: ".")) }
        return names.contains { name in
            guard name.nameType == .dnsName, name.contents.allSatisfy({ $0 < 0x80 }) else { return false }
            return wanted.contains(String(decoding: name.contents, as: UTF8.self).lowercased())
        }
    }
}
