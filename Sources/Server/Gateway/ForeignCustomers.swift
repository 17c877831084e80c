import Basics
import Coordinator
import HTTPTypes
import KafkaIngest
import Ledger
import Services

extension CustomerOwners {
    func write(into json: inout JSONWriter) {
        json.field("shard", shard)
        json.field("own_shard", own.number)
        json.field("shards", own.count)
        guard !ofPayments.isEmpty else { return }
        json.name("payment_shards")
        json.array(ofPayments) { $0.json(Array(String($1).utf8)) }
    }
}

/// Where clusters share a topic, a customer lives in one of them. Another one would report an erasure that removes nothing.
/// So it answers 421 and names the owner, as `PaymentEntrance` has it do for payments.
extension Responder {
    /// For a customer in the path or the query. A cluster may hold payments of foreign customers, from a producer with
    /// another key or from before a split. A request that names this very shard reaches them.
    func refuseForeignCustomer(of request: Request, _ route: Route) throws(Problem) {
        guard let place = route.customer else { return }
        let shard = services.entrance.shard
        guard shard.partitioner != nil, request[.shard].flatMap({ Int($0) }) != shard.number,
            let customer = try place == .path ? request.name() : request.query.text(.userID),
            // Any cluster may have a guest, who goes by the payment's id or by a value.
            TransactionID(customer) == nil, request.query["by"] == nil
        else { return }
        let owner = shard.owner(ofCustomer: customer.inNormalForm)
        if owner != shard.number { throw Problem(CustomerOwners(shard: owner, own: shard)) }
    }
}

extension Route {
    /// Where a request names the customer that it is about.
    enum CustomerPlace {
        case path, query

        init?(path: String, query: Set<String>) {
            // The audit log shows who has asked this cluster, also about foreign customers.
            if path.hasPrefix("/users/") {
                self = .path
            } else if query.contains("user_id"), path != "/audit" {
                self = .query
            } else {
                return nil
            }
        }
    }
}

extension Problem {
    init(_ owners: CustomerOwners) {
        let customer = owners.ofPayments.isEmpty ? "the customer" : "nothing of the batch was taken: a customer"
        self.init(.wrongShard, "\(customer) belongs to shard \(owners.shard), and this cluster is \(owners.own)")
        self.owners = owners
    }
}

extension HTTPField.Name {
    fileprivate static let shard = HTTPField.Name("Redoubt-Shard")!
}
