import CEmbeddedFiles

/// What this program is.
package enum ThisProgram {
    /// The content of the file VERSION.
    package static let version = String(String(cString: redoubt_version()).prefix { !$0.isNewline })

    /// False for the build of `cluster/up --quick`, which decides alike but many times more slowly.
    package static var isOptimised: Bool {
        #if DEBUG
            false
        #else
            true
        #endif
    }

    /// The version, with a remark if the program is unoptimised.
    package static var description: String { isOptimised ? version : "\(version) (unoptimised)" }
}
