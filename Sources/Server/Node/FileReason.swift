import Foundation

extension Error {
    /// Why Foundation could not use a file. Its own description may be only a code.
    package var fileReason: String {
        guard let cause = (self as? CocoaError)?.underlying as? POSIXError else { return localizedDescription }
        return String(cString: strerror(cause.code.rawValue))
    }
}
