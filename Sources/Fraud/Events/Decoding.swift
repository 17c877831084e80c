public import Basics

extension ByteReader {
    package mutating func readCount(atMost limit: Int) throws(MalformedBytes) -> Int {
        let count = Int(try read(UInt8.self))
        guard count <= limit else {
            throw MalformedBytes(offset: offset - 1, reason: "a list of \(count), at most \(limit) allowed")
        }
        return count
    }

    package mutating func readTime() throws(MalformedBytes) -> Int64 {
        let time = try read(Int64.self)
        guard PaymentEvent.occurredAtRange ~= time else {
            throw MalformedBytes(offset: offset - 8, reason: "a time outside its range")
        }
        return time
    }

    package mutating func readPayments() throws(MalformedBytes) -> Int64 {
        let count = try read(Int64.self)
        guard Limits.count ~= count else {
            throw MalformedBytes(offset: offset - 8, reason: "\(count) payments")
        }
        return count
    }

    package mutating func readDay() throws(MalformedBytes) -> Int32 {
        let day = try read(Int32.self)
        guard Limits.day ~= day else { throw MalformedBytes(offset: offset - 4, reason: "a day outside its range") }
        return day
    }

    /// A finite number within ±10^18. No sum in a profile reaches that.
    @inlinable
    package mutating func readNumber(notBelow least: Double = -1e18) throws(MalformedBytes) -> Double {
        let number = try readDouble()
        guard number >= least, number <= 1e18 else {
            throw MalformedBytes(offset: offset - 8, reason: "a number outside its range")
        }
        return number
    }

    @inlinable
    package mutating func readAmount() throws(MalformedBytes) -> Float {
        let number = try readFloat()
        // A sum of amounts has no bound of its own.
        guard number >= 0, number.isFinite else {
            throw MalformedBytes(offset: offset - 4, reason: "an amount outside its range")
        }
        return number
    }
}
