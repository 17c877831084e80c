import Basics
import Foundation
import NIOSSL

/// The certificate authorities in some files. They are read again when a file has changed.
struct Authorities {
    /// The files' certificates, and all of them in PEM form.
    typealias Content = (files: [CertificateFile], pem: [UInt8])

    private let paths: [String]
    private var watch: FileWatch
    private var content: Content?

    init(paths: [String]) {
        self.paths = paths
        watch = FileWatch(paths)
    }

    /// After a failure the next call tries again, because configured files may be missing at first. Files that change and
    /// can't be used leave the content as it is.
    mutating func current() throws(HTTPSError) -> Content {
        let hasChanged = watch.hasChanged()
        if let content, !hasChanged { return content }
        do {
            let files = try paths.map { path throws(CertificateFile.Unusable) in try CertificateFile(path: path) }
            let read: Content = (files, Array(files.flatMap(\.certificates).map(Self.pem).joined().utf8))
            content = read
            return read
        } catch {
            guard let content else { throw .authority(error.path, error.reason) }
            return content
        }
    }

    private static func pem(_ certificate: NIOSSLCertificate) -> String {
        let text = Data((try? certificate.toDERBytes()) ?? []).base64EncodedString(options: .lineLength64Characters)
        return "-----BEGIN CERTIFICATE-----\n\(text)\n-----END CERTIFICATE-----\n"
    }
}
