/// Why a table cannot be read: file, line and cause.
public struct TableError: Error, Equatable, CustomStringConvertible {
    private let place: String?
    public let reason: String

    /// - Parameter place: nil for a fault of the row that is being read. The reader adds file and line.
    public init(_ reason: String, in place: String? = nil) {
        self.reason = reason
        self.place = place
    }

    public var description: String { (place.map { $0 + ": " } ?? "") + reason }

    public var isLocated: Bool { place != nil }

    /// With this place, unless it has one.
    public func located(_ place: String) -> TableError { isLocated ? self : TableError(reason, in: place) }
}

extension TableError {
    static func unreadable(_ path: String, _ cause: String) -> TableError {
        TableError("cannot be read to its end: \(cause)", in: path)
    }

    static func trailingBytes(_ path: String) -> TableError {
        TableError("other bytes follow the packed data; if files were joined, give them one by one", in: path)
    }
}
