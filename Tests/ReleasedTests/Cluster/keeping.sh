# shellcheck shell=bash
# What the scripts share that store a release's clusters: a temporary cluster, requests to it, its answers and its archive.
# Sourced by scripts whose first two arguments are REPOSITORY and FOLDER.

here=$(cd -- "${BASH_SOURCE[0]%/*}" && pwd -P)
repository=$(cd -- "${1:?}" && pwd -P)
# shellcheck disable=SC2034 # for the scripts
output=$(cd -- "${2:?}" && pwd -P)

work=$(mktemp -d "${TMPDIR:-/tmp}/redoubt-keep.XXXXXX")
chmod 711 "$work"
export REDOUBT_HOME=$work/store REDOUBT_PORT_OFFSET=${REDOUBT_PORT_OFFSET:-4000}
# A process that a script starts beside the cluster.
receiver=
# The file systems that a script mounts in the cluster's folder.
mounts=()
clean_up() {
    local folder
    for folder in "${mounts[@]}"; do umount --lazy "$folder" || true; done
    "$repository/cluster/down" --wipe >/dev/null || true
    kill "$receiver" 2>/dev/null || true
    rm -rf -- "$work"
}
trap clean_up EXIT
# shellcheck source=cluster/lib.sh
source "$repository/cluster/lib.sh"
# shellcheck source=cluster/nodes.sh
source "$repository/cluster/nodes.sh"

# --- Requests ---

# start [OPTION...]: starts the cluster, and sets its environment and `url`.
start() {
    "$repository/cluster/up" --no-model "$@"
    # shellcheck disable=SC1091
    source "$BASE/env"
    url=${REDOUBT_URLS%% *}
}
request() {
    curl -sS --fail-with-body --max-time 30 --cacert "$REDOUBT_CACERT" -H @"$BASE/keys/operator.header" \
        -H "Content-Type: ${type:-application/json}" "$@"
}
post() {
    request -H 'Prefer: wait' "$url/transactions" -d "$1"
}
pay() {
    request -H 'Prefer: wait' -H "Idempotency-Key: $1-$2" "$url/transactions" -d '{"user_id":"'"$1"'",
        "amount":"'"$2"'","currency":"EUR","merchant":"Corner Books","merchant_id":"books","location":"Berlin, DE",
        "device_id":"phone-1","ip":"192.0.2.1","channel":"online"}' | jq -r .transaction_id
}
# order REFERENCE CARD [MEMBERS]: a guest's payment, unless the further members of the document name a customer.
order() {
    post '{"reference":"'"$1"'","amount":"20.00","currency":"EUR","merchant":"Corner Books","country":"DEU",
        "fields":{"card":"'"$2"'","email":"shopper@example.org","prepaid":true,"items":2}'"${3:+,$3}}"
}
# await PATH CONDITION: waits until the answer meets that condition of jq.
await() {
    local end=$((SECONDS + 300))
    until request "$url$1" | jq -e "$2" >/dev/null; do
        ((SECONDS < end)) || fail "$1 does not come to $2"
        sleep 0.2
    done
}
# approved WORD...: runs a command that needs a second person, who approves it.
approved() {
    "$BINARY" "$@" || (($? == 3))
    "$BINARY" approvals approve "$(request "$url/approvals?state=pending" | jq '.requests[0].id')" \
        --token "$("$BINARY" token mint --subject bob --role supervisor --key "$BASE/keys/token.secret")"
}

# --- Parts of the rules ---

# The tests look for this rule in a new payment's reasons.
# shellcheck disable=SC2034 # for the scripts
KEPT_RULE='  - id: kept_rule
    when: amount > 0
    points: 0.01
    reason: "a rule of our own"'

# shellcheck disable=SC2034 # for the scripts
COUNTERS='fields: {card: id, email: email, prepaid: boolean, items: number}
counters:
  declines: {by: fields.card, where: outcome == declined, within: 90d}
  frauds: {by: fields.card, where: label == fraud, within: 90d}
  spent: {by: [fields.card, currency], sum: amount, in: SEK, within: 1d, capacity: 1000}
  cards: {by: domain(fields.email), distinct: fields.card, within: 1h}
  card_age: {by: fields.card, since: first, within: 30d}
  last_items: {by: fields.card, last: fields.items, within: 30d}
  since_refund: {by: fields.card, reset: kind == refund, within: 1d}'

# No route shows a counter's value, but a reason can. This rule has them for one merchant.
# shellcheck disable=SC2034 # for the scripts
COUNTS_RULE='  - id: kept_counts
    when: merchant_name == "Counter Desk"
    points: 0.01
    reason: "{counters.declines} declines, {counters.frauds} frauds, {counters.spent} spent, {counters.cards} cards,
      age {counters.card_age}, {counters.since_refund} since a refund"'

# --- Answers ---

# counts_question CARD: a dry run that meets COUNTS_RULE. It has its own time, so that the windows stay where they are.
counts_question() {
    jq -nrc --arg card "$1" '{
        amount: "1.00", currency: "EUR", merchant: "Counter Desk", occurred_at: now | todate,
        fields: {card: $card, email: "shopper@example.org", prepaid: false, items: 1}
    } | "/transactions?dry_run=true \(.)"'
}

# wait_for_counters: waits until the leader has filled all new counters.
wait_for_counters() { await /counters 'all(.counters[]; .filling | not)'; }

# ask FILE: keeps in the file what the nodes answer to the questions on standard input, one a line. It leaves out what
# changes with the date, the brokers or the next entry.
ask() {
    jq -Rn '[inputs | {(.): null}] | add' >"$1"
    "$here/answers" "$1" --keep
    jq --indent 1 'with_entries(
        if .key == "/cluster" then .value |= {cluster_version}
        elif .key == "/pipeline" then del(.value.producer, .value.reader)
        elif .key == "/models" then del(.value.models[].health.frauds | .status, .due, .weeks[]?.due)
        elif .key | endswith("/profile") then del(.value.log_index)
        elif .key | startswith("/report") then del(.value | .. | objects | .provisional)
        else . end)' "$1" >"$work/answers.json"
    cp "$work/answers.json" "$1"
}

# --- The archive ---

# dump N: keeps what the node's PostgreSQL has now.
dump() {
    local -a databases
    read -ra databases <<<"$REDOUBT_DATABASES"
    "$(postgres_programs)/pg_dump" --no-owner "${databases[$1 - 1]}" >"$(node_directory "$1")/postgres.sql"
}

# keep_digest FOLDER: writes backup-digest, and waits until the backup has that entry.
keep_digest() {
    local index
    "$BINARY" verify --json | jq -r '"\(.index) \(.nodes[0].digest)"' >"$1/backup-digest"
    read -r index _ <"$1/backup-digest"
    await /cluster/backup ".log.index >= $index"
}

# pack FOLDER: stops the cluster, and writes store.tar.xz. Before it, `dump 2` and `dump 3` must have run, and some entries
# must have followed.
#
# The nodes are kept in two states that a later version must be able to start from: node 1 as it was stopped, and nodes 2
# and 3 with a PostgreSQL that has lost the last transactions, which are in their logs.
pack() {
    local number segment copy=$work/copy
    for number in "${NODES[@]}"; do stop_node "$number"; done
    dump 1
    "$repository/cluster/down"
    # The cluster itself stays as it is, and can go on.
    mkdir "$copy"
    (cd "$BASE" && cp -a --parents cluster-id nodes port-offset keys/{sealing.key,backup.key,token.secret,postgres.password} \
        backups node-?/data node-?/postgres.sql "$copy")
    # Segments of the log are mostly zeros.
    for segment in "$copy"/node-?/data/log/*.segment; do fallocate --dig-holes "$segment"; done
    (cd "$copy" && tar -c --sparse --sort=name --owner=0 --group=0 -- *) | xz -9e >"$1/store.tar.xz"
    rm -r -- "$copy"
    ls -l "$1/store.tar.xz"
}
