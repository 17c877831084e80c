package import Detection
import NodeCommands

extension DetectionModel {
    static let shippedPath = "cluster/models/default.model"

    /// The model that is inside this program. Every training on a cluster's payments begins with it.
    package static let shipped: DetectionModel = {
        do {
            return try DetectionModel(decoding: ClusterScripts.files[shippedPath] ?? [])
        } catch {
            preconditionFailure("the model that ships can't be read: \(error)")
        }
    }()
}
