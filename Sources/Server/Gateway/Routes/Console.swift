import API
import CEmbeddedFiles
import Glibc
import HTTPTypes
import NIOCore
import NIOHTTP1
import Security

extension Route {
    static let console: [Route] = [
        Route(.GET, "/console", .visitor) { _, _ in .redirect(to: "/console/") },
        Route(.GET, "/console/", .visitor) { try $0.consoleFile("index.html", $1) },
        Route(.GET, "/console/session", .anyRole) { try $0.consoleSession($1) },
        Route(.POST, "/console/session", .visitor, body: .json(8192)) { try await $0.logIn($1) },
        Route(.DELETE, "/console/session", .visitor) { try await $0.logOut($1) },
        Route(.GET, "/console/sign-on", .visitor) { r, _ in try await r.consoleSignOn() },
        Route(.GET, "/console/{file}", .visitor) { try $0.consoleFile(try $1.name(), $1) },
        Route(.GET, "/console/{folder}/{file}", .visitor) {
            try $0.consoleFile("\(try $1.name())/\(try $1.name(1))", $1)
        },
    ]
}

extension Responder {
    func consoleFile(_ name: String, _ request: Request) throws(Problem) -> Reply {
        guard let file = ConsoleFile.all[name] else { throw Problem(.notFound, "the console has no such file") }
        return request.reply(file.reply, of: file.version)
    }
}

extension Request {
    /// The bearer token of the Authorization header, or else the console's cookie.
    func token() throws(Problem) -> String {
        guard let field = self[.authorization] else {
            guard let token = cookie(ConsoleSession.cookie) else {
                throw .unauthorized("the Authorization header with a bearer token is missing")
            }
            if head.method != .GET, head.method != .HEAD { try checkOrigin() }
            return token
        }
        guard field.utf8.count > 7, field.utf8.prefix(7).elementsEqual("Bearer ".utf8, by: { $0 | 0x20 == $1 | 0x20 })
        else { throw .unauthorized("the Authorization header does not hold a bearer token") }
        return String(field.dropFirst(7))
    }

    /// Browsers send cookies with requests that pages of other origins make, but not the console's header.
    func checkOrigin() throws(Problem) {
        guard head.headers.first(name: ConsoleSession.header) == "1" else {
            throw Problem(.foreignRequest, "a change by cookie takes the header \(ConsoleSession.header): 1")
        }
    }

    func cookie(_ name: String) -> String? {
        for cookie in head.headers["cookie"].joined(separator: ";").split(separator: ";") {
            let sides = cookie.drop { $0 == " " }.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            if sides.count == 2, sides[0] == name { return String(sides[1]) }
        }
        return nil
    }
}

extension Reply {
    static func redirect(to path: String) -> Reply {
        Reply(
            .movedPermanently, completeFields: [.location: path, .cacheControl: "no-cache", .contentLength: "0"],
            body: ByteBuffer())
    }
}

/// A file of the console, as it was when the program was built.
private struct ConsoleFile: Sendable {
    let reply: Reply
    /// From the content, so that nodes with the same build have the same ETag.
    let version: UInt64

    private static let types = [
        "html": "text/html; charset=utf-8", "css": "text/css; charset=utf-8",
        "js": "text/javascript; charset=utf-8", "svg": "image/svg+xml",
    ]
    private static let policy = """
        default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; \
        form-action 'none'; base-uri 'none'; frame-ancestors 'none'
        """

    /// By their paths in the folder `console`.
    static let all: [String: ConsoleFile] = {
        var files: [String: ConsoleFile] = [:]
        var path = redoubt_console_paths()!
        var content = redoubt_console_contents()!
        while let name = path.pointee {
            let bytes = UnsafeRawBufferPointer(start: content, count: strlen(content))
            let name = String(String(cString: name).dropFirst("../../../console/".count))
            files[name] = ConsoleFile(name, bytes)
            path += 1
            content += bytes.count + 1
        }
        return files
    }()

    private init(_ path: String, _ content: UnsafeRawBufferPointer) {
        let type = Self.types[String(path.split(separator: ".").last ?? "")] ?? "application/octet-stream"
        reply = Reply(
            .ok,
            completeFields: [
                .contentType: type, .contentLength: String(content.count), .cacheControl: "no-cache",
                .contentSecurityPolicy: Self.policy, .xContentTypeOptions: "nosniff", .referrerPolicy: "no-referrer",
            ], body: ByteBuffer(bytes: content))
        version = SHA256Digest(of: content).bytes.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }
}
