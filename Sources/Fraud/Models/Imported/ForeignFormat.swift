/// Files of other programs that people may take for a model, recognised by their first bytes.
package enum ForeignFormat: String {
    case lightGBM = "a text model of LightGBM"
    case lightGBMDump = "a JSON dump of LightGBM"
    case xgboost = "a model of XGBoost"
    case catBoost = "a model of CatBoost"
    case onnx = "an ONNX model"
    case pickle = "a pickle or joblib file of Python"
    case pmml = "a PMML model"
    case json = "a JSON document"
    case parquet = "a Parquet file"
    case compressed = "a compressed file"

    package init?(of bytes: [UInt8]) {
        let head = bytes.prefix(4_096)
        func begins(_ texts: String...) -> Bool { texts.contains { head.starts(with: $0.utf8) } }
        func has(_ texts: String...) -> Bool { texts.contains { head.firstRange(of: $0.utf8) != nil } }
        switch Array(head.prefix(2)) {
        case _ where begins("tree\n", "tree\r\n"): self = .lightGBM
        // XGBoost has a `tree_info` too.
        case _ where begins("binf", "booster[") || begins("{", "[") && has("learner", "nodeid"): self = .xgboost
        case _ where begins("{") && has("num_tree_per_iteration", "tree_info"): self = .lightGBMDump
        case _ where begins("{", "["): self = .json
        case _ where begins("CBM1"): self = .catBoost
        case _ where begins("<") && has("<PMML"): self = .pmml
        case _ where begins("PAR1"): self = .parquet
        case [0x80, 2], [0x80, 3], [0x80, 4], [0x80, 5]: self = .pickle
        // gzip, zip, xz, zstd and zlib.
        case [0x1F, 0x8B], [0x50, 0x4B], [0xFD, 0x37], [0x28, 0xB5], [0x78, 0x5E], [0x78, 0x9C], [0x78, 0xDA]:
            self = .compressed
        // A protocol buffer with the format's version, and then the producer's name or the graph.
        case _ where head.count > 2 && head[0] == 0x08 && [0x12, 0x3A].contains(head[2]): self = .onnx
        default: return nil
        }
    }

    /// Why a node does not take it.
    package var refusal: String {
        guard self != .lightGBM else {
            return "this is \(rawValue): send it with `redoubt model push`, which converts it"
        }
        return "this is \(rawValue), which Redoubt can't run. It runs its own models, and the text that LightGBM's "
            + "Booster.save_model() writes"
    }
}
