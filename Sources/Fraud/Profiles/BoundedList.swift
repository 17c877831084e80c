/// At most `limit` elements, stored inline without heap memory.
struct BoundedList<let limit: Int, Element: BitwiseCopyable & Sendable>: BitwiseCopyable, Sendable {
    private var elements: InlineArray<limit, Element>
    private(set) var count = 0

    /// - Parameter filler: the value of the unused elements.
    init(filler: Element) { elements = InlineArray(repeating: filler) }

    var isEmpty: Bool { count == 0 }
    var isFull: Bool { count == limit }
    var last: Element? { count == 0 ? nil : elements[count - 1] }

    @inline(__always)
    subscript(position: Int) -> Element {
        get {
            precondition(position < count, "no such element")
            return elements[position]
        }
        set {
            precondition(position < count, "no such element")
            elements[position] = newValue
        }
    }

    @inline(__always)
    func firstIndex(where matches: (Element) -> Bool) -> Int? {
        for position in 0..<count where matches(elements[position]) { return position }
        return nil
    }

    /// Passes the elements to `body`. Loops use this, because the compiler may copy the whole list for each use of the
    /// subscript.
    @inline(__always)
    func withElements<Result>(_ body: (UnsafeBufferPointer<Element>) -> Result) -> Result {
        withUnsafeBytes(of: elements) {
            body(UnsafeBufferPointer(rebasing: $0.assumingMemoryBound(to: Element.self)[..<count]))
        }
    }

    /// Inserts at `position`. A full list first drops its first element: then `position` must be above 0, and the new
    /// element is at `position - 1`.
    mutating func insertDroppingFirst(_ element: Element, at position: Int) {
        if isFull {
            precondition(position > 0, "the new element would be dropped")
            var index = 1
            while index < position {
                elements[index - 1] = elements[index]
                index += 1
            }
            elements[position - 1] = element
        } else {
            var index = count
            while index > position {
                elements[index] = elements[index - 1]
                index -= 1
            }
            elements[position] = element
            count += 1
        }
    }

    mutating func appendDroppingFirst(_ element: Element) { insertDroppingFirst(element, at: count) }

    mutating func remove(at position: Int) {
        precondition(position < count, "no such element")
        var index = position + 1
        while index < count {
            elements[index - 1] = elements[index]
            index += 1
        }
        count -= 1
    }

    mutating func removeLast(while matches: (Element) -> Bool) {
        while count > 0, matches(elements[count - 1]) { count -= 1 }
    }

    /// Moves the element at `position` to the end.
    mutating func moveToEnd(_ position: Int) {
        guard position < count - 1 else { return }
        let element = self[position]
        remove(at: position)
        appendDroppingFirst(element)
    }
}

/// A large value behind one reference, with copy on write.
///
/// `UserProfile` and `MerchantProfile` hold a profile in it once the profile is copied out of the `Records`. The value
/// is accessed by its address, because reading a class's property would copy all of it.
struct Box<Value: Sendable>: @unchecked Sendable {
    private final class Storage: ManagedBuffer<Void, Value> {
        deinit { withUnsafeMutablePointerToElements { _ = $0.deinitialize(count: 1) } }
    }

    // Only the sole owner writes to it, so it may cross threads.
    private var storage: ManagedBuffer<Void, Value>

    init(_ value: Value) {
        storage = Storage.create(minimumCapacity: 1) { _ in }
        storage.withUnsafeMutablePointerToElements { $0.initialize(to: value) }
    }

    /// Gives this box its own storage. It copies from address to address, because passing the value would copy it
    /// twice.
    private mutating func separate() {
        let own = Storage.create(minimumCapacity: 1) { _ in }
        storage.withUnsafeMutablePointerToElements { shared in
            own.withUnsafeMutablePointerToElements { $0.initialize(from: shared, count: 1) }
        }
        storage = own
    }

    var value: Value {
        @inline(__always)
        unsafeAddress { UnsafePointer(storage.withUnsafeMutablePointerToElements { $0 }) }
        @inline(__always)
        unsafeMutableAddress {
            if !isKnownUniquelyReferenced(&storage) { separate() }
            return storage.withUnsafeMutablePointerToElements { $0 }
        }
    }
}
