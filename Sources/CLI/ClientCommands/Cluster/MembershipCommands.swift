package import API
package import ArgumentParser

package struct MemberAddressOptions: ParsableArguments {
    @Option(
        name: .long, help: ArgumentHelp("Where the other nodes reach the new one.", valueName: "host:port"))
    package var peerAddress: String?

    @Option(
        name: .long, help: ArgumentHelp("Where clients reach the new node.", valueName: "https://host:port"))
    package var gatewayUrl: String?

    package init() {}
}

package struct MembershipWaitOptions: ParsableArguments {
    @Flag(name: .long, help: "Return as soon as the change is committed, not when it is finished.")
    package var noWait = false

    @Option(name: .long, help: ArgumentHelp("How long to wait.", valueName: "seconds"))
    package var timeout = 600

    package init() {}

    package func validate() throws { try check("--timeout", timeout, in: 1...86_400) }
}

/// Refuses a number that no member can have.
package func checkMember(_ number: UInt64?) throws {
    try check("A member's number", number, in: 1...65_535)
}

package struct ClusterAddCommand: AdministrationCommand {
    package static let configuration = CommandConfiguration(
        commandName: "add",
        abstract: "Admit a node to the cluster.",
        discussion: """
            The node is admitted as a learner: it gets all that it lacks and does not vote. Once it has caught up it \
            votes. Start it before or while this runs, with `cluster: { join: true }` in its configuration.

              redoubt cluster add 4 --peer-address 10.0.0.4:7104 --gateway-url https://10.0.0.4:8444

            Exit code: 0 when it votes (with --learner: when it is admitted), 1 when it was refused and nothing was \
            changed, 2 when it is not finished in time or the outcome is not known.
            """)

    @OptionGroup package var administration: AdministrationOptions
    @OptionGroup package var addresses: MemberAddressOptions
    @OptionGroup package var waiting: MembershipWaitOptions

    @Argument(help: ArgumentHelp("The new node's number, as in its certificate.", valueName: "number"))
    package var number: UInt64

    @Flag(name: .long, help: "The node stays a learner: it holds everything and does not vote.")
    package var learner = false

    package init() {}

    package func validate() throws {
        _ = try member()
    }

    package func member() throws -> MemberAddition {
        guard let peerAddress = addresses.peerAddress else {
            throw ValidationError("Say where the other nodes reach it: --peer-address host:port.")
        }
        guard let url = addresses.gatewayUrl else {
            throw ValidationError("Say where clients reach it: --gateway-url https://host:port.")
        }
        try checkMember(number)
        return MemberAddition(number: number, peerAddress: peerAddress, url: url, promote: !learner)
    }

    package func answer(from cluster: ClusterClient) async throws -> MembershipChangeResult {
        let change = MembershipChange(
            verb: "added", goal: MembershipGoal(number: number, state: learner ? .learner : .voter),
            request: try .add(try member()), waiting: waiting)
        return try await change.perform(cluster)
    }
}

package struct ClusterRemoveCommand: AdministrationCommand {
    package static let configuration = CommandConfiguration(
        commandName: "remove",
        abstract: "Remove a member from the cluster.",
        discussion: """
            The node may run or not; if it leads, it hands over first. It can return only with an empty disk. Exit \
            codes as those of add.
            """)

    @OptionGroup package var administration: AdministrationOptions
    @OptionGroup package var waiting: MembershipWaitOptions

    @Argument(help: ArgumentHelp("The member's number.", valueName: "number"))
    package var number: UInt64

    package init() {}

    package func validate() throws { try checkMember(number) }

    package func answer(from cluster: ClusterClient) async throws -> MembershipChangeResult {
        let change = MembershipChange(
            verb: "removed", goal: MembershipGoal(number: number, state: .absent), request: .remove(number),
            waiting: waiting, isDisturbing: true)
        return try await change.perform(cluster)
    }
}

package struct ClusterReplaceCommand: AdministrationCommand {
    package static let configuration = CommandConfiguration(
        commandName: "replace",
        abstract: "Put a new node in a member's place.",
        discussion: """
            For a member whose disk or machine is lost. Without --by the new node has the number of the old one and \
            an empty disk; its addresses stay unless others are given. With --by it has another number. It is \
            admitted, catches up, and then takes the old one's vote in one change. Meanwhile this command measures \
            the longest pause of the cluster. Exit codes as those of add.
            """)

    @OptionGroup package var administration: AdministrationOptions
    @OptionGroup package var addresses: MemberAddressOptions
    @OptionGroup package var waiting: MembershipWaitOptions

    @Argument(help: ArgumentHelp("The number of the lost member.", valueName: "number"))
    package var number: UInt64

    @Option(name: .long, help: ArgumentHelp("The new node's number, if it is another.", valueName: "number"))
    package var by: UInt64?

    package init() {}

    package func validate() throws {
        try checkMember(number)
        try checkMember(by)
        guard by ?? number == number || (addresses.peerAddress != nil && addresses.gatewayUrl != nil) else {
            throw ValidationError(
                "Say where the new node is reached: --peer-address host:port --gateway-url https://host:port.")
        }
    }

    /// - Parameter known: the member as the cluster knows it.
    package func member(known: ClusterStatus.Member?) throws -> MemberAddition {
        guard let peerAddress = addresses.peerAddress ?? known?.address, let url = addresses.gatewayUrl ?? known?.url
        else {
            throw ValidationError(
                "The cluster does not know where node \(number) is reached: pass --peer-address host:port and "
                    + "--gateway-url https://host:port.")
        }
        return MemberAddition(number: by ?? number, peerAddress: peerAddress, url: url)
    }

    package func answer(from cluster: ClusterClient) async throws -> MembershipChangeResult {
        let members = await cluster.reports(timeoutSeconds: 3).latest?.members
        let known = members?.first { $0.id == number && $0.role != .learner }
        let change = MembershipChange(
            verb: "replaced", goal: MembershipGoal(number: by ?? number, state: .voter),
            request: try .replace(number, by: try member(known: known)), waiting: waiting, isDisturbing: true,
            acceptsMember: by == nil || by == number, formerLife: known?.life)
        return try await change.perform(cluster)
    }
}
