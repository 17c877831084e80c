import Basics
public import Coordinator
import Ledger

extension DeliveryService {
    /// Disables a webhook whose receiver has answered 410, unless it has another URL by now. Throws if somebody changes
    /// it at the same moment.
    public func disableWebhook(_ name: String, goneFrom url: String) async throws(BackendError) {
        guard let webhook = try await state().webhooks[name], webhook.isEnabled, webhook.url == url else { return }
        let unchanged = Precondition(match: .these([webhook.version]))
        _ = try await putWebhook(name, url: url, secret: nil, isEnabled: false, if: unchanged, author: "receiver:410")
    }
}
