import Basics

/// Runs the command of `credential_process`.
package enum S3CredentialProcess {
    /// Blocks. An error leaves out the command's standard error, because the status of backups shows it to supervisors.
    package static func output(of command: String, timeoutMilliseconds: Int) throws -> [UInt8] {
        do throws(ShellCommand.Failure) {
            return try ShellCommand.output(of: command, milliseconds: timeoutMilliseconds, maxByteCount: 64 << 10)
        } catch {
            throw BackupError("credential_process \(error.reason); run it by hand to see why")
        }
    }
}
