package import API
import ClientCommands
import Node

/// Says which of the programs at work are unoptimised, so that nobody takes their speed for Redoubt's.
package func warnIfUnoptimised(nodes: [ClusterStatus] = []) {
    var names = nodes.filter { $0.unoptimised == true }.map { "node \($0.node)" }
    if !ThisProgram.isOptimised { names.append("this program") }
    guard !names.isEmpty else { return }
    StandardError.line(
        "Warning: unoptimised, and so many times slower than usual: \(names.joined(separator: ", ")). "
            + "`cluster/up` builds the optimised program.")
}
