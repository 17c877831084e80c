import Glibc
import NIOCore
import NIOPosix
import Synchronization

/// Finds the addresses of a host.
public protocol AddressResolver: Sendable {
    /// At least one address, or else throws `ResolutionError`. Ends soon after the task is cancelled.
    func addresses(of host: String) async throws -> [NetworkAddress]
}

/// A host's addresses cannot be resolved.
public struct ResolutionError: Error, Equatable, Sendable, CustomStringConvertible {
    public let host: String
    public let reason: String

    public init(host: String, reason: String) {
        self.host = host
        self.reason = reason
    }

    public var description: String { "the address of \(host) is not known: \(reason)" }
}

/// The system's resolver, on threads that may block. It caches the answers.
public final class SystemResolver: AddressResolver {
    private struct State {
        var known: [String: (addresses: [NetworkAddress], until: ContinuousClock.Instant)] = [:]
        var asking = 0
    }

    private static let hostLimit = 256
    /// Look-ups at the same time. A resolver that hangs must not block all threads.
    private static let questionLimit = 16

    private let lifetime = Duration.seconds(30)
    private let state = Mutex(State())

    public init() {}

    public func addresses(of host: String) async throws -> [NetworkAddress] {
        let now = ContinuousClock.now
        let known = try state.withLock { state -> [NetworkAddress]? in
            if let known = state.known[host], known.until > now { return known.addresses }
            guard state.asking < Self.questionLimit else {
                throw ResolutionError(host: host, reason: "too many names are being looked up")
            }
            state.asking += 1
            return nil
        }
        if let known { return known }
        let answer = OneAnswer<[NetworkAddress]>()
        NIOSingletons.posixBlockingThreadPool.submit { [self] _ in
            let result = Self.ask(host)
            state.withLock { state in
                state.asking -= 1
                guard case .success(let addresses) = result else { return }
                if state.known.count >= Self.hostLimit { state.known = [:] }
                state.known[host] = (addresses, .now + lifetime)
            }
            answer.give(result)
        }
        return try await answer.value
    }

    private static func ask(_ host: String) -> Result<[NetworkAddress], any Error> {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        hints.ai_flags = AI_ADDRCONFIG
        var list: UnsafeMutablePointer<addrinfo>?
        let status = getaddrinfo(host, nil, &hints, &list)
        guard status == 0 else {
            return .failure(ResolutionError(host: host, reason: String(cString: gai_strerror(status))))
        }
        defer { freeaddrinfo(list) }
        var addresses: [NetworkAddress] = []
        for entry in sequence(first: list!, next: \.pointee.ai_next) {
            var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
            getnameinfo(
                entry.pointee.ai_addr, entry.pointee.ai_addrlen, &text, socklen_t(text.count), nil, 0, NI_NUMERICHOST)
            let address = NetworkAddress(String(decoding: text.prefix { $0 != 0 }.map(UInt8.init), as: UTF8.self))
            if let address, !addresses.contains(address) { addresses.append(address) }
        }
        return addresses.isEmpty ? .failure(ResolutionError(host: host, reason: "it has none")) : .success(addresses)
    }
}
