import Yams

/// Finds what an earlier description of an API (OpenAPI 3.1) promises and a later one does not keep. More of everything is
/// fine, but for what a client would have to send.
struct APIComparison {
    private enum Direction { case request, response }

    private let old: Node
    private let new: Node
    private(set) var losses: [String] = []

    /// - Parameter removed: parts of the earlier description that may go. Each has the keys that lead to it, with spaces
    ///   between them.
    init(from old: String, to new: String, without removed: Set<String> = []) throws {
        var earlier = try Yams.compose(yaml: old) ?? [:]
        for keys in removed.sorted() {
            if let rest = earlier.removing(keys.split(separator: " ").map(String.init)[...]) {
                earlier = rest
            } else {
                losses.append("\(keys) was never there")
            }
        }
        self.old = earlier
        self.new = try Yams.compose(yaml: new) ?? [:]
        for (path, item) in self.old["paths"].entries {
            guard let now = self.new["paths"]?[path] else {
                losses.append("\(path) is gone")
                continue
            }
            for (method, operation) in item.entries where method != "parameters" {
                compareOperations(operation, now[method], "\(method.uppercased()) \(path)")
            }
        }
    }

    private mutating func expect(_ holds: Bool, _ loss: @autoclosure () -> String) {
        if !holds { losses.append(loss()) }
    }

    private mutating func compareOperations(_ before: Node, _ now: Node?, _ place: String) {
        guard let now else { return losses.append("\(place) is gone") }
        // Generated clients name their functions by it.
        expect(now["operationId"]?.text == before["operationId"]?.text, "\(place): has another operationId")
        expect(
            before["security"]?.sequence?.isEmpty != true || now["security"]?.sequence?.isEmpty == true,
            "\(place): needs a token")

        let parameters = parameters(of: now, in: new)
        let known = self.parameters(of: before, in: old)
        for (name, parameter) in known.sorted(by: { $0.key < $1.key }) {
            let place = "\(place): \(name)"
            guard let now = parameters[name] else {
                losses.append("\(place) is gone")
                continue
            }
            expect(now["required"]?.bool != true || parameter["required"]?.bool == true, "\(place) is required")
            compareSchemas(parameter["schema"], now["schema"], place, .request)
        }
        for (name, parameter) in parameters where known[name] == nil {
            expect(parameter["required"]?.bool != true, "\(place): \(name) is required")
        }

        let body = old.resolved(before["requestBody"])
        let bodyNow = new.resolved(now["requestBody"])
        expect(bodyNow?["required"]?.bool != true || body?["required"]?.bool == true, "\(place): a body is required")
        compareContents(body, bodyNow, "\(place): body", .request)

        // Not by subscript, which would look for a number.
        let responses = Dictionary(uniqueKeysWithValues: now["responses"].entries)
        for (status, response) in before["responses"].entries {
            let place = "\(place): \(status)"
            guard let found = new.resolved(responses[status]) else {
                losses.append("\(place) is gone")
                continue
            }
            let response = old.resolved(response)
            for (header, _) in response?["headers"].entries ?? [] {
                expect(found["headers"]?[header] != nil, "\(place): the header \(header) is gone")
            }
            compareContents(response, found, place, .response)
        }
    }

    /// By where they are and what they are called: `query limit`.
    private func parameters(of operation: Node, in document: Node) -> [String: Node] {
        let found = operation["parameters"]?.array().compactMap { document.resolved($0) } ?? []
        return Dictionary(found.map { ("\($0["in"].text) \($0["name"].text)", $0) }) { first, _ in first }
    }

    private mutating func compareContents(_ before: Node?, _ now: Node?, _ place: String, _ direction: Direction) {
        for (type, content) in before?["content"].entries ?? [] {
            guard let found = now?["content"]?[type] else {
                losses.append("\(place): \(type) is gone")
                continue
            }
            compareSchemas(content["schema"], found["schema"], place, direction)
        }
    }

    private mutating func compareSchemas(_ before: Node?, _ now: Node?, _ place: String, _ direction: Direction) {
        losses += differences(Schema(before, in: old), Schema(now, in: new), place, direction)
    }

    private func differences(
        _ before: Schema, _ now: Schema, _ place: String, _ direction: Direction
    ) -> [String] {
        var found: [String] = []
        func expect(_ holds: Bool, _ loss: String) { if !holds { found.append("\(place) \(loss)") } }

        // A client may send what it sent, and gets nothing that it never got.
        let (narrow, wide) = direction == .request ? (before, now) : (now, before)
        expect(wide.types.isEmpty || narrow.types.isSubset(of: wide.types), "has another type")
        expect(wide.required.isSubset(of: narrow.required) || direction == .request, "may lack a field")
        if let values = now.values {
            expect(before.values?.isSubset(of: values) ?? (direction == .response), "has fewer values")
        }
        for (keyword, value) in before.keywords where value != now.keywords[keyword] {
            if keyword == "default" || direction == .response { expect(false, "has another \(keyword)") }
        }
        if direction == .request {
            for name in now.required.subtracting(before.required).sorted() { expect(false, "must have \(name)") }
            for (keyword, value) in now.keywords where value != before.keywords[keyword] {
                expect(keyword == "default", "has another \(keyword)")
            }
            for (keyword, limit) in now.limits {
                let loosens = before.limits[keyword].map { keyword.hasPrefix("min") ? limit <= $0 : limit >= $0 }
                expect(loosens == true, "has a narrower \(keyword)")
            }
            expect(!now.isClosed || before.isClosed, "takes no other fields")
        }
        for (name, property) in before.properties.sorted(by: { $0.key < $1.key }) {
            guard let other = now.properties[name] else {
                found.append("\(place).\(name) is gone")
                continue
            }
            found += differences(Schema(property, in: old), Schema(other, in: new), "\(place).\(name)", direction)
        }
        for (part, other) in zip(before.parts, now.parts) {
            guard let part else { continue }
            found += differences(Schema(part, in: old), Schema(other, in: new), "\(place)[]", direction)
        }
        for (number, form) in before.forms.enumerated() {
            let isThere = (now.forms.isEmpty ? [now] : now.forms).contains {
                differences(form, $0, place, direction).isEmpty
            }
            expect(isThere, "has lost its form \(number + 1)")
        }
        return found
    }
}

/// What a schema says, whichever way it is written.
private struct Schema {
    /// Empty: any.
    var types: Set<String> = []
    var values: Set<String>?
    var properties: [String: Node] = [:]
    var required: Set<String> = []
    var isClosed = false
    /// What the elements of a list, and the other fields of an object, are.
    var parts: [Node?] = [nil, nil]
    var keywords: [String: String] = [:]
    var limits: [String: Double] = [:]
    /// More than one, or none: a single one and null are put into the schema itself.
    var forms: [Schema] = []

    init(_ node: Node?, in document: Node) {
        guard let node = document.resolved(node) else { return }
        types = Set(node["type"]?.sequence?.map(\.text) ?? node["type"].map { [$0.text] } ?? [])
        if types.contains("number") { types.insert("integer") }
        if let found = node["enum"]?.array() ?? node["const"].map({ [$0] }) {
            values = Set(found.map(\.text))
            if types.isEmpty { types = Set(found.map(\.kind)) }
        }
        for (name, property) in node["properties"].entries { properties[name] = property }
        required = Set(node["required"]?.array().map(\.text) ?? [])
        isClosed = node["additionalProperties"]?.bool == false
        parts = [node["items"], node["additionalProperties"]?.mapping == nil ? nil : node["additionalProperties"]]
        for keyword in ["format", "pattern", "default"] { keywords[keyword] = node[keyword]?.text }
        for (keyword, value) in node.entries where keyword.hasPrefix("min") || keyword.hasPrefix("max") {
            limits[keyword] = value.float
        }
        for part in node["allOf"]?.array() ?? [] { add(Schema(part, in: document)) }
        let alternatives = (node["oneOf"] ?? node["anyOf"])?.array().map { Schema($0, in: document) } ?? []
        forms = alternatives.filter { $0.types != ["null"] }
        if forms.count == 1 { add(forms.removeFirst()) }
        if !alternatives.isEmpty { types.formUnion(alternatives.flatMap(\.types)) }
    }

    private mutating func add(_ other: Schema) {
        types.formUnion(other.types)
        values = other.values ?? values
        properties.merge(other.properties) { $1 }
        required.formUnion(other.required)
        isClosed = isClosed || other.isClosed
        parts = zip(parts, other.parts).map { $0 ?? $1 }
        keywords.merge(other.keywords) { $1 }
        limits.merge(other.limits) { $1 }
        forms += other.forms
    }
}

extension Node {
    /// Itself, or what it refers to in this document.
    fileprivate func resolved(_ node: Node?) -> Node? {
        guard let reference = node?["$ref"]?.text else { return node }
        let found = reference.split(separator: "/").dropFirst().reduce(Optional(self)) { $0?[String($1)] }
        precondition(found != nil, "\(reference) leads nowhere")
        return resolved(found)
    }

    /// A copy without the entry that these keys lead to; nil if there is none. A property also leaves the list of the
    /// required ones.
    fileprivate func removing(_ keys: ArraySlice<String>) -> Node? {
        guard var mapping, let first = keys.first, let key = mapping.keys.first(where: { $0.text == first }) else {
            return nil
        }
        if keys.count == 1 {
            mapping[key] = nil
            return .mapping(mapping)
        }
        guard let rest = mapping[key]?.removing(keys.dropFirst()) else { return nil }
        mapping[key] = rest
        if first == "properties", keys.count == 2, let required = mapping["required"] {
            mapping["required"] = Node(required.array().filter { $0.text != keys.last })
        }
        return .mapping(mapping)
    }

    /// Of a scalar; of anything else an empty text.
    fileprivate var text: String { scalar?.string ?? "" }

    /// What JSON calls the type of a scalar.
    fileprivate var kind: String {
        if null != nil { return "null" }
        if bool != nil { return "boolean" }
        return int != nil ? "integer" : "string"
    }
}

extension Node? {
    fileprivate var text: String { self?.text ?? "" }
    fileprivate var entries: [(String, Node)] { self?.entries ?? [] }
}

extension Node {
    fileprivate var entries: [(String, Node)] { mapping?.map { ($0.key.text, $0.value) } ?? [] }
}
