import ClientCommands
import Detection
import Foundation

/// Measures the memory of a profile: the growth of the process by many profiles, over their number.
///
/// Must run first, because the process does not grow while it uses freed memory.
struct ProfileMemoryBench {
    let entries: Int

    func run() -> ProfileMemoryResult {
        var profiles = Profiles()
        let perUser = growth {
            for user in 0..<entries { pay(user: UInt64(user), merchant: 0, into: &profiles) }
        }
        let perMerchant = growth {
            for merchant in 0..<entries { pay(user: 0, merchant: UInt64(merchant), into: &profiles) }
        }
        let perOrigin = growth {
            for device in 1...UInt64(entries) { pay(user: 0, merchant: 0, device: device, into: &profiles) }
        }
        return ProfileMemoryResult(
            userBytes: perUser, userBytesBound: UserProfile.byteCount + Profiles.overheadBytes,
            merchantBytes: perMerchant, merchantBytesBound: MerchantProfile.byteCount + Profiles.overheadBytes,
            originBytes: perOrigin, transformerCacheBytesPerUser: Transformer.Configuration().stateByteCount)
    }

    /// A profile has a fixed size from the first payment on, so two payments are enough.
    private func pay(user: UInt64, merchant: UInt64, device: UInt64 = 0, into profiles: inout Profiles) {
        for minute in 0..<2 {
            let at = 1_700_000_000_000_000 + Int64(minute) * 60_000_000
            let event = PaymentEvent(
                userKey: (user + 1) &* 0x9E37_79B9_7F4A_7C15, merchantKey: merchant &* 0xD6E8_FEB8_6659_FD93,
                deviceKey: device, amountMinor: 1000, currency: CurrencyTag("EUR")!, minorUnitExponent: 2,
                occurredAtMicroseconds: at)
            profiles.apply(event)
        }
    }

    private func growth(_ body: () -> Void) -> Double {
        let before = Self.residentBytes()
        body()
        return (Double(max(0, Self.residentBytes() - before)) / Double(entries)).rounded(places: 0)
    }

    /// The resident memory of this process; 0 if it is not known.
    static func residentBytes() -> Int {
        guard let line = try? String(contentsOfFile: "/proc/self/statm", encoding: .utf8) else { return 0 }
        let fields = line.split(separator: " ")
        return fields.count > 1 ? (Int(fields[1]) ?? 0) * Int(sysconf(Int32(_SC_PAGESIZE))) : 0
    }
}

struct ProfileMemoryResult: Encodable {
    let userBytes: Double
    /// No user takes more.
    let userBytesBound: Int
    let merchantBytes: Double
    let merchantBytesBound: Int
    /// A device, an IP address or a network.
    let originBytes: Double
    /// The transformer keeps them for the users of the latest payments.
    let transformerCacheBytesPerUser: Int
}
