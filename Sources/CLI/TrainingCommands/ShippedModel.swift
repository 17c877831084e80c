package import Detection
import NodeCommands

extension DetectionModel {
    /// The model that is inside this program. Every training on a cluster's payments begins with it.
    package static let shipped: DetectionModel = {
        do {
            return try DetectionModel(decoding: ClusterScripts.files["cluster/models/default.model"] ?? [])
        } catch {
            preconditionFailure("the model that ships can't be read: \(error)")
        }
    }()
}
