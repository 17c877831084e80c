import Basics
import Foundation
import HTTPSClient
import NIOCore
import NIOHTTP1
import Security

/// How an S3 server is reached. What is nil comes from the environment variables that AWS's own tools read.
package struct S3Options: Sendable {
    package var endpoint: String?
    package var region: String?
    package var credentialsPath: String?
    /// Nil: the authorities of the system, of `AWS_CA_BUNDLE` and of `SSL_CERT_FILE`.
    package var authorityPath: String?
    package var timeoutMilliseconds = 30_000
    /// How long a request is repeated. A node does not wait: it shows the failure, and tries again later.
    package var patienceSeconds = 0
    /// Gets a line for the user while a request waits.
    package var report: (@Sendable (String) -> Void)?
    /// For readers only; see `S3Versions`.
    package var deletedSinceMicroseconds: Int64?

    package init() {}
}

/// A bucket of S3, or of a server that speaks its protocol. Several threads may use it at once.
package struct S3Target: BackupTarget {
    package let description: String
    private let server: S3Server
    /// Empty, or with "/" at its end.
    private let prefix: String
    private let deletedSinceMicroseconds: Int64?
    private let listedVersions = Monitor<S3Versions?>(nil)
    private let hasConditionalWrites = Monitor(true)

    /// - Parameter url: `s3://bucket` or `s3://bucket/folder`.
    package init(url: String, options: S3Options) throws {
        let parts = url.dropFirst("s3://".count).split(separator: "/")
        guard let bucket = parts.first, bucket.wholeMatch(of: /[A-Za-z0-9._-]+/) != nil else {
            throw BackupError("the target names no bucket: write s3://BUCKET or s3://BUCKET/FOLDER")
        }
        description = "s3://" + parts.joined(separator: "/")
        prefix = parts.dropFirst().map { $0 + "/" }.joined()
        deletedSinceMicroseconds = options.deletedSinceMicroseconds
        server = try S3Server(bucket: String(bucket), options: options)
    }

    package func create(_ name: String, _ bytes: [UInt8]) throws {
        let response = try put(name, bytes)
        // An attempt whose answer was lost may have written it.
        if response?.isSuccess == true || (try? read(name)) == bytes { return }
        guard let response else { throw BackupError("\(self)/\(name): cannot create: the file exists") }
        throw refusal(response, to: "create", name)
    }

    /// Nil if the file exists at a server that would overwrite it.
    private func put(_ name: String, _ bytes: [UInt8]) throws -> HTTPSResponse? {
        // With the checksum the server refuses a body that is not whole. Buckets with object lock demand it.
        var fields = ["if-none-match": "*"]
        fields["content-md5"] = md5Checksum(of: bytes).map { Data($0).base64EncodedString() }
        if hasConditionalWrites.withLock({ $0 }) {
            let response = try server.send("PUT", prefix + name, fields: fields, body: bytes)
            guard response.status == 501 || response.s3Code == "NotImplemented" else { return response }
        }
        if try exists(name) { return nil }
        fields["if-none-match"] = nil
        let response = try server.send("PUT", prefix + name, fields: fields, body: bytes)
        if response.isSuccess { hasConditionalWrites.withLock { $0 = false } }
        return response
    }

    package func read(_ name: String) throws -> [UInt8]? {
        var query: [String: String] = [:]
        if let known = try versions() {
            guard let id = known.id(of: prefix + name) else { return nil }
            query["versionId"] = id
        }
        let response = try server.send("GET", prefix + name, query: query)
        if response.isSuccess { return Array(buffer: response.body) }
        // The file is in an archive class, or its own key is gone. Other files may be readable.
        if ["InvalidObjectState", "KMS.DisabledException", "KMS.NotFoundException"].contains(response.s3Code) {
            throw BackupError.damage("\(refusal(response, to: "read", name))", isWithheld: true)
        }
        guard response.status == 404, response.s3Code == "NoSuchKey" else {
            throw refusal(response, to: "read", name)
        }
        return nil
    }

    /// Not by HEAD, whose answer does not say whether the file or the bucket is missing.
    package func exists(_ name: String) throws -> Bool {
        if let known = try versions() { return known.id(of: prefix + name) != nil }
        return try list(name, ["max-keys": "1"]).names.contains("")
    }

    package func names(in folder: String, after: String, before: String?) throws -> [String] {
        let start = folder.isEmpty ? "" : folder + "/"
        if let known = try versions() {
            return known.names(in: prefix + start).filter { name in name > after && before.map { name < $0 } != false }
        }
        var query = after.isEmpty ? [:] : ["start-after": prefix + start + after]
        var names: [String] = []
        while true {
            let page = try list(start, query)
            let wanted = page.names.filter { name in before.map { name < $0 } != false }
            names += wanted.filter { $0 > after }
            guard let next = page.next, wanted.count == page.names.count else { return names.sorted() }
            guard query.updateValue(next, forKey: "continuation-token") != next else {
                throw BackupError("\(self): the server gives the same page of a list again and again")
            }
        }
    }

    package func remove(_ name: String) throws {
        let response = try server.send("DELETE", prefix + name)
        guard response.isSuccess || response.status == 404 else { throw refusal(response, to: "delete", name) }
    }

    package func terms(of name: String) throws -> [FileTerm] {
        let file = try server.send("GET", prefix + name)
        guard file.isSuccess else { throw refusal(file, to: "read", name) }
        let rules: [FileTerm] = file.headers["x-amz-expiration"].map { FileTerm.ofExpiration($0) }
        // Only versions have locks.
        guard let version = file.headers.first(name: "x-amz-version-id"), version != "null" else { return rules }
        // The file's own header would be left out in silence if the permission is missing.
        let lock = try server.send("GET", prefix + name, query: ["retention": ""])
        if [401, 403].contains(lock.status) { return rules + [FileTerm.unknown] }
        guard lock.isSuccess || [400, 404, 405, 501].contains(lock.status) else {
            throw refusal(lock, to: "read the lock", name)
        }
        return rules + (lock.xml?.texts(of: "RetainUntilDate") ?? []).map { FileTerm(time: $0) }
    }

    /// One page of the names that begin with `start`, without it.
    private func list(_ start: String, _ query: [String: String]) throws -> (names: [String], next: String?) {
        let query = query.merging(["list-type": "2", "delimiter": "/", "prefix": prefix + start]) { $1 }
        let response = try server.send("GET", "", query: query)
        guard response.isSuccess, let xml = response.xml, xml.name == "ListBucketResult" else {
            throw refusal(response, to: "list", start)
        }
        let folders = xml.texts(of: "Prefix").filter { $0 != prefix + start }.map { String($0.dropLast()) }
        return (
            (xml.texts(of: "Key") + folders).map { String($0.trimmingPrefix(prefix + start)) },
            xml.texts(of: "NextContinuationToken").first { !$0.isEmpty }
        )
    }

    /// Nil if the present files are wanted. They are listed once.
    private func versions() throws -> S3Versions? {
        guard let moment = deletedSinceMicroseconds else { return nil }
        return try listedVersions.withLock { (listed: inout S3Versions?) throws -> S3Versions? in
            if listed == nil { listed = try listVersions(since: moment) }
            return listed
        }
    }

    private func listVersions(since moment: Int64) throws -> S3Versions {
        var found = S3Versions(sinceMicroseconds: moment)
        var query = ["versions": "", "prefix": prefix]
        while true {
            let response = try server.send("GET", "", query: query)
            guard response.isSuccess, let xml = response.xml, xml.name == "ListVersionsResult" else {
                throw refusal(response, to: "list versions", "")
            }
            try found.add(page: xml)
            guard xml.texts(of: "IsTruncated") == ["true"] else { return found }
            let last = query
            query["key-marker"] = xml.texts(of: "NextKeyMarker").first { !$0.isEmpty }
            query["version-id-marker"] = xml.texts(of: "NextVersionIdMarker").first { !$0.isEmpty }
            guard query != last, query["key-marker"] != nil else {
                throw BackupError("\(self): the server gives the same page of a list again and again")
            }
        }
    }

    private func refusal(_ response: HTTPSResponse, to action: String, _ name: String) -> BackupError {
        BackupError("\(self)/\(name): cannot \(action): \(response.s3Reason)")
    }
}
