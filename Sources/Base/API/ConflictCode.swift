/// Why the cluster's current state does not allow a change. The raw value is the last part of the problem document's
/// type: `urn:redoubt:problem:change-under-way`.
public enum ConflictCode: String, CaseIterable, Sendable {
    case changeUnderWay = "change-under-way"
    case notCaughtUp = "not-caught-up"
    case nodeNotWaiting = "node-not-waiting"
    case memberUnknown = "member-unknown"
    case memberAlive = "member-alive"
    case alreadyMember = "already-member"
    case lastVoter = "last-voter"
    case quorumAtRisk = "quorum-at-risk"
    case tooManyMembers = "too-many-members"
    case transferUnderWay = "transfer-under-way"
    case transferFailed = "transfer-failed"
    case inMaintenance = "in-maintenance"
    case upgradeUnderWay = "upgrade-under-way"
    case upgradeNotFinished = "upgrade-not-finished"
    case modelChanged = "model-changed"
    case modelInUse = "model-in-use"
    case tooManyModels = "too-many-models"
    case tooManyLists = "too-many-lists"
    case listKindDiffers = "list-kind-differs"
    case noEarlierModel = "no-earlier-model"
    case approvalClosed = "approval-closed"
    case approvalStale = "approval-stale"
    case secondPersonNeeded = "second-person-needed"
    case notYourRequest = "not-your-request"
    case tooManyApprovals = "too-many-approvals"
    case tooManyRevocations = "too-many-revocations"
    case tooManyWebhooks = "too-many-webhooks"
    case alertChanged = "alert-changed"
    case keyMissing = "key-missing"
    case legalHold = "legal-hold"
    case tooManyHolds = "too-many-holds"
    case tooManyStreams = "too-many-streams"
    case backtestUnderWay = "backtest-under-way"
    case suggestionsUnderWay = "suggestions-under-way"
    case undoUnderWay = "undo-under-way"
    case confirmationNeeded = "confirmation-needed"
    /// Its status is 412.
    case preconditionFailed = "precondition-failed"

    /// The same for all problems with this code.
    public var title: String { texts.title }
    /// How the client can solve the problem, without a full stop.
    public var advice: String { texts.advice }

    private var texts: (title: String, advice: String) {
        switch self {
        case .changeUnderWay:
            (
                "Another change of the members is under way",
                "wait until GET /cluster shows the membership committed and nothing outgoing, then repeat"
            )
        case .notCaughtUp:
            ("The node lacks too much of the log to vote", "watch its lag in GET /cluster and repeat when it is small")
        case .nodeNotWaiting:
            (
                "The node does not ask to be admitted",
                "start it with cluster.join: true and an empty data directory; its log says what it waits for"
            )
        case .memberUnknown: ("There is no such member", "GET /cluster lists the members and their numbers")
        case .memberAlive:
            ("The member to be replaced is alive", "stop the node first, or remove it and add the new one")
        case .alreadyMember:
            (
                "A member has this number already",
                "take a number that is free, or replace the member by POST /cluster/replace"
            )
        case .lastVoter: ("No voter would be left", "add a voter first")
        case .quorumAtRisk:
            ("Too few voters could be reached", "bring members back first; GET /cluster shows which cannot be reached")
        case .tooManyMembers: ("The cluster has as many members as it may", "remove a member first")
        case .transferUnderWay: ("The leadership is being handed over", "repeat when GET /cluster names a leader")
        case .transferFailed:
            (
                "The leadership was not handed over",
                "see in GET /cluster that the member votes, is reachable and has no lag, then repeat"
            )
        case .inMaintenance: ("The member is in maintenance", "end its maintenance first, or name another member")
        case .upgradeUnderWay:
            ("Not every member runs the new version", "upgrade the members that are named, then repeat")
        case .upgradeNotFinished:
            (
                "The cluster still uses the formats of an earlier version",
                "when all nodes run the new version, finish the upgrade with POST /cluster/upgrade/finish, then repeat"
            )
        case .modelChanged: ("Another model is active", "look at GET /models, then repeat")
        case .modelInUse: ("The model is in use", "activate another model, or end its shadow, first")
        case .tooManyModels: ("The cluster keeps as many models as it may", "remove one that is not in use first")
        case .tooManyLists: ("There are as many lists or entries as there may be", "remove entries or lists first")
        case .listKindDiffers:
            (
                "The list is for entries of another kind",
                "use that kind or another name; to change the kind, delete the list and declare the new one in the rules"
            )
        case .noEarlierModel: ("There is no earlier model", "activate one by its id")
        case .approvalClosed: ("The request is not pending", "ask for the change again if it is still wanted")
        case .approvalStale:
            ("The request is out of date", "reject or withdraw it, and ask again if the change still makes sense")
        case .secondPersonNeeded:
            ("A second person has to approve the request", "ask another supervisor or operator")
        case .notYourRequest: ("Only its author can withdraw a request", "reject it instead")
        case .tooManyApprovals:
            ("As many changes wait for approval as may", "approve, reject or withdraw requests first")
        case .tooManyRevocations:
            ("There are as many revocations as there may be", "lift some first, or replace the key that signs tokens")
        case .tooManyWebhooks: ("There are as many webhooks as there may be", "remove one first")
        case .alertChanged:
            (
                "The alert was reviewed meanwhile",
                "look at GET /alerts/{id}, and repeat with its revision if the review still makes sense"
            )
        case .keyMissing:
            ("Not every member has the sealing key", "give every node the key file, see GET /keys, then repeat")
        case .legalHold: ("The customer is under a legal hold", "GET /holds has the reason; release the hold first")
        case .tooManyHolds: ("There are as many legal holds as there may be", "release one first")
        case .tooManyStreams:
            ("The cluster knows as many partitions as it may", "have the ledger forget partitions that nobody reads")
        case .suggestionsUnderWay: ("A search for rules is under way", "wait for it to end, or cancel it, then repeat")
        case .backtestUnderWay: ("A backtest is under way", "wait for it to end, or cancel it, then repeat")
        case .undoUnderWay: ("An import is being undone", "wait until GET /imports shows no undo, then repeat")
        case .confirmationNeeded:
            (
                "The change needs a confirmation",
                "if it is meant, repeat the request with the header \(ChangeTrial.confirmationHeader): true"
            )
        case .preconditionFailed:
            (
                "It was changed meanwhile, or exists already",
                "GET it again, and repeat with its ETag if the change still makes sense"
            )
        }
    }
}
