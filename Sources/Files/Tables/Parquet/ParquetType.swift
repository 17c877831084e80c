/// How a column's values are stored, and what they mean.
struct ParquetType {
    enum Physical: Int { case boolean, int32, int64, int96, float, double, bytes, fixed }

    enum Meaning: Equatable {
        case text, json, boolean, signed, unsigned, float, date, uuid
        /// Bytes without an annotation, which is also how older writers store text.
        case binary
        case decimal(scale: Int)
        case time(perSecond: Int)
        case timestamp(perSecond: Int, isUTC: Bool)
        case julian(isUTC: Bool)
    }

    static let maximumDecimalBytes = 32
    private static let maximumScale = 76

    let physical: Physical
    /// The bytes of a value; 0 if they vary.
    let width: Int
    let meaning: Meaning

    /// Nil for intervals, BSON, geometries, unknown types and annotations that don't fit the physical type.
    init?(_ element: Thrift, isInt96UTC: Bool) {
        guard let physical = element[1]?.number.flatMap(Physical.init) else { return nil }
        let (width, plain): (Int, Meaning) =
            switch physical {
            case .boolean: (1, .boolean)
            case .int32: (4, .signed)
            case .int64: (8, .signed)
            case .int96: (12, .julian(isUTC: isInt96UTC))
            case .float: (4, .float)
            case .double: (8, .float)
            case .bytes: (0, .binary)
            case .fixed: (element[2]?.size ?? 0, .binary)
            }
        let meaning = element[10]?.choice == nil ? Self.converted(element, plain) : Self.logical(element[10], plain)
        guard let meaning, width > 0 || physical == .bytes else { return nil }
        let fits =
            switch meaning {
            case plain: true
            case .text, .json: plain == .binary
            case .uuid: width == 16
            case .float: width == 2
            case .date: physical == .int32
            case .decimal(let scale):
                (plain == .signed || plain == .binary) && scale <= Self.maximumScale
                    && width <= Self.maximumDecimalBytes
            default: plain == .signed
            }
        guard fits else { return nil }
        (self.physical, self.width, self.meaning) = (physical, width, meaning)
    }

    private static func logical(_ type: Thrift?, _ plain: Meaning) -> Meaning? {
        guard let choice = type?.choice, let details = type?[choice] else { return nil }
        let unit = [1: 1_000, 2: 1_000_000, 3: 1_000_000_000][details[2]?.choice ?? 0]
        switch choice {
        case 1, 4: return .text
        case 5: return details[1]?.size.map { .decimal(scale: $0) }
        case 6: return .date
        case 7: return unit.map { .time(perSecond: $0) }
        case 8: return unit.map { .timestamp(perSecond: $0, isUTC: details[1]?.isSet == true) }
        case 10: return details[2]?.isSet == false ? .unsigned : .signed
        case 11: return plain  // The null type.
        case 12: return .json
        case 14: return .uuid
        case 15: return .float
        default: return nil
        }
    }

    private static func converted(_ element: Thrift, _ plain: Meaning) -> Meaning? {
        guard let type = element[6]?.number else { return plain }
        switch type {
        case 0, 4: return .text
        case 5: return (element[7] ?? .int32(0)).size.map { .decimal(scale: $0) }
        case 6: return .date
        case 7, 8: return .time(perSecond: type == 7 ? 1_000 : 1_000_000)
        case 9, 10: return .timestamp(perSecond: type == 9 ? 1_000 : 1_000_000, isUTC: true)
        case 11...14: return .unsigned
        case 15...18: return .signed
        case 19: return .json
        default: return nil
        }
    }
}
