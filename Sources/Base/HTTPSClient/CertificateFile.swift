import Basics
import NIOSSL

/// The certificates of a file in PEM form, or the one of a file in DER form.
package struct CertificateFile: Sendable {
    let path: String
    /// At least one.
    let certificates: [NIOSSLCertificate]

    /// Why a file has no certificates.
    package struct Unusable: Error, CustomStringConvertible {
        let path: String
        let reason: String

        package var description: String { "\(path): \(reason)" }
    }

    package init(path: String) throws(Unusable) {
        self.path = path
        let bytes: [UInt8]?
        do throws(FileError) {
            bytes = try FileSystem.contents(of: path)
        } catch {
            throw Unusable(path: path, reason: "\(error)")
        }
        guard let bytes else { throw Unusable(path: path, reason: "there is no such file") }
        // DER begins with the mark of a sequence.
        if bytes.first == 0x30, let certificate = try? NIOSSLCertificate(bytes: bytes, format: .der) {
            certificates = [certificate]
        } else if !bytes.isEmpty, let text = try? TextDecoder.utf8(of: bytes),
            let found = try? NIOSSLCertificate.fromPEMBytes(text), !found.isEmpty
        {
            certificates = found
        } else {
            throw Unusable(path: path, reason: "it has no certificate in PEM or DER form, or one that is cut off")
        }
    }

    /// When each certificate is valid, in seconds since 1970 UTC.
    package var validities: [(from: Int, until: Int)] { certificates.map { ($0.notValidBefore, $0.notValidAfter) } }
}
