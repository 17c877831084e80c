# shellcheck shell=bash
# What the cluster scripts share: where things are, which ports they use, and how processes are watched.
# Sourced, never run. Each script has set -euo pipefail before it comes here.

export LC_ALL=C

REPOSITORY=$(cd -- "${BASH_SOURCE[0]%/*}/.." && pwd -P)
BASE=${REDOUBT_HOME:-$REPOSITORY/.redoubt}
[[ $BASE == /* ]] || BASE=$PWD/$BASE
# The members that the cluster begins with. More come and go by cluster/add and cluster/remove.
FOUNDERS=(1 2 3)
NODES=("${FOUNDERS[@]}")
if [[ -r $BASE/nodes ]]; then read -ra NODES <"$BASE/nodes"; fi

# use_build debug|release: makes that build the program of the scripts, unless REDOUBT_BINARY names one.
# shellcheck disable=SC2034 # for the scripts
use_build() {
    BUILD=$1
    BINARY=${REDOUBT_BINARY:-$REPOSITORY/.build/$1/redoubt}
}

# A cluster keeps the build that cluster/up last gave it.
if [[ -L $BASE/bin/redoubt && $(readlink "$BASE/bin/redoubt") == */.build/debug/redoubt ]]; then
    use_build debug
else
    use_build release
fi

# The offset that a cluster was made with stays its own, whatever the environment says later.
if [[ -r $BASE/port-offset ]]; then
    PORT_OFFSET=$(<"$BASE/port-offset")
else
    PORT_OFFSET=${REDOUBT_PORT_OFFSET:-0}
fi

gateway_port() { echo $((8440 + PORT_OFFSET + $1)); }
peer_port() { echo $((7100 + PORT_OFFSET + $1)); }
postgres_port() { echo $((54330 + PORT_OFFSET + $1)); }

node_directory() { echo "$BASE/node-$1"; }
node_url() { echo "https://127.0.0.1:$(gateway_port "$1")"; }

# Under `redoubt demo` the user has no checkout, so messages name that command instead of a script.
say() {
    local text=" $*"
    [[ -z ${REDOUBT_DEMO:-} ]] || text=${text// cluster\// redoubt demo }
    printf '%s\n' "${text# }"
}
fail() {
    say "${FAILURE_PREFIX:-cluster}: $*" >&2
    exit 1
}

# offer_help ARGUMENT...: if one is --help or -h, prints the comment at the top of the script, and ends.
offer_help() {
    local word folder
    for word in "$@"; do
        [[ $word == --help || $word == -h ]] || continue
        folder=$(dirname -- "$(realpath -- "$0")")
        printf 'Usage: %s/' "${folder#"$REPOSITORY/"}"
        sed -nE '1d; /^#/!q; s/^# ?//p' "$0"
        exit 0
    done
}

need_cluster() {
    [[ -r $BASE/cluster-id ]] || fail "there is no cluster in $BASE; run cluster/up first"
    refuse_moved_cluster
}

# The configurations have whole paths, and processes are recognised by them.
refuse_moved_cluster() {
    local file origin
    file=$(node_directory "${NODES[0]}")/node.yaml
    [[ -r $file ]] || return 0
    origin=$(sed -n '/\\/d; s|^sealing_key: "\(/.*\)/keys/sealing.key"$|\1|p' "$file" | tail -n 1)
    [[ -z $origin || -d $origin ]] || fail "this cluster was made in $origin; move $BASE back there"
}

# Takes the argument of scripts that are about a node that is there or may be.
need_number() {
    need_cluster
    [[ ${1:-} =~ ^[1-9]$ ]] || fail "say which node, 1 to 9: ${0##*/} N; there are ${NODES[*]}"
}

# Takes the argument of scripts that are about a node that is there.
need_node() {
    need_number "${1:-}"
    has_node "$1" || fail "there is no node $1, only ${NODES[*]}; cluster/add $1 adds it"
}

has_node() { [[ " ${NODES[*]} " == *" $1 "* ]]; }

# --- Processes ---

# True while the process runs; one that has ended but has not been waited for does not.
is_alive() {
    local stat
    [[ $1 =~ ^[0-9]+$ ]] || return 1
    { read -r stat <"/proc/$1/stat"; } 2>/dev/null || return 1
    stat=${stat##*) }
    [[ ${stat:0:1} != [ZX] ]]
}

# True if the process was started with that word on its command line: a number in a pid file may by now belong to
# something else. The status is 2 if it has no command line.
runs_with() {
    local -a words=()
    { mapfile -d '' -t words <"/proc/$1/cmdline"; } 2>/dev/null && ((${#words[@]} > 0)) || return 2
    local word
    for word in "${words[@]}"; do
        [[ $word == "$2" ]] && return 0
    done
    return 1
}

# Unlike is_alive, it looks at all threads.
has_ended() {
    local status=''
    { read -r -d '' status <"/proc/$1/status"; } 2>/dev/null || true
    [[ -z $status || $status == *$'State:\tZ'*$'Threads:\t1\n'* ]]
}

# Sets PID to the process of a pid file if it runs with that word, else to nothing.
#
# A node that restarts itself keeps its process, but has no command line for a moment. It may begin or finish that at any
# time, so each attempt decides by one look at the command line.
# shellcheck disable=SC2034 # for the scripts
find_process() {
    PID=
    local number='' tries
    [[ -r $1 ]] && read -r number <"$1" && [[ $number =~ ^[0-9]+$ ]] || return 1
    for ((tries = 0; tries < 1000; tries++)); do
        runs_with "$number" "$2" && PID=$number && return 0
        if (($? != 2)) || has_ended "$number"; then return 1; fi
        pause 0.01
    done
    return 1
}

find_node() { find_process "$(node_directory "$1")/pid" "$(node_directory "$1")/node.yaml"; }
find_kafka_mock() { find_process "$BASE/kafka-mock/pid" "$BASE/kafka-mock/address"; }
find_supervisor() { find_process "$(node_directory "$1")/postgres.supervisor" "supervise-postgres-$PORT_OFFSET-$1"; }

# Sets PID to a node's postmaster.
# shellcheck disable=SC2034 # for the scripts
find_postmaster() {
    PID=
    local data number=
    data=$(postgres_data "$1")
    [[ -r $data/postmaster.pid ]] && read -r number <"$data/postmaster.pid" || return 1
    number=${number#-}
    if is_alive "$number" && runs_with "$number" "$data"; then
        PID=$number
        return 0
    fi
    return 1
}

# Sleeps for a moment without starting a process. The descriptor is a pipe that nobody writes to.
pause() {
    [[ -n ${PAUSE_DESCRIPTOR:-} ]] || exec {PAUSE_DESCRIPTOR}<> <(:)
    read -r -t "$1" -u "$PAUSE_DESCRIPTOR" || true
}

# Waits until a process that was just started has become the program it is to be, so that it is found from now on.
# On its way it is setsid and nohup, which have the word too, and between two programs it has no command line.
await_program() {
    local end=$((SECONDS + 20))
    while is_alive "$1" && ((SECONDS < end)); do
        runs_with "$1" "$2" && ! grep -qsxE 'setsid|nohup' "/proc/$1/comm" && runs_with "$1" "$2" && return
        pause 0.01
    done
}

# Waits until a process is gone: wait_gone PID SECONDS.
wait_gone() {
    local end=$((SECONDS + $2))
    # A thread that waits for the disk outlives the main one, and keeps the ports.
    until has_ended "$1"; do
        ((SECONDS < end)) || return 1
        pause 0.02
    done
}

# --- PostgreSQL ---

# Where the programs of PostgreSQL 15 or later are.
postgres_programs() {
    local found
    if [[ -n ${REDOUBT_POSTGRES_PROGRAMS:-} ]]; then
        echo "$REDOUBT_POSTGRES_PROGRAMS"
        return
    fi
    found=$(
        for candidate in /usr/lib/postgresql/*/bin /usr/pgsql-*/bin; do
            [[ -x $candidate/postgres && -x $candidate/initdb ]] || continue
            version=$("$candidate/postgres" --version)
            version=${version##* (PostgreSQL) }
            version=$(sed -E 's/^[^0-9]*([0-9]+).*/\1/' <<<"$version")
            ((version >= 15)) && echo "$version $candidate"
        done | sort -n | tail -n 1
    ) || true
    if [[ -z $found ]] && command -v initdb >/dev/null && command -v postgres >/dev/null; then
        found="0 $(dirname "$(command -v initdb)")"
    fi
    [[ -n $found ]] || return 1
    echo "${found#* }"
}

# PostgreSQL refuses to run as root; then its own system user runs it.
as_postgres() {
    if ((EUID == 0)); then
        (cd / && exec setpriv --reuid=postgres --regid=postgres --init-groups --inh-caps=-all -- "$@")
    else
        (cd / && exec "$@")
    fi
}

# The directory of a node's data. It lies beside the node's own, or under /var/lib where the system user of PostgreSQL
# cannot reach that.
postgres_data() {
    if [[ -r $BASE/postgres-root ]]; then
        echo "$(<"$BASE/postgres-root")/node-$1"
    else
        echo "$(node_directory "$1")/postgres"
    fi
}

start_supervisor() {
    local directory
    umask 077
    directory=$(node_directory "$1")
    find_supervisor "$1" && return 0
    REDOUBT_HOME=$BASE REDOUBT_REPOSITORY=$REPOSITORY setsid nohup bash "$REPOSITORY/cluster/supervise-postgres" \
        "$1" "supervise-postgres-$PORT_OFFSET-$1" >>"$directory/postgres.log" 2>&1 </dev/null 9>&- &
    echo $! >"$directory/postgres.supervisor"
    await_program $! "supervise-postgres-$PORT_OFFSET-$1"
}

wait_postgres() {
    local end=$((SECONDS + 60)) programs
    programs=$(postgres_programs)
    until "$programs/pg_isready" -q -h 127.0.0.1 -p "$(postgres_port "$1")"; do
        if ((SECONDS >= end)) || ! find_supervisor "$1"; then
            tail -n 15 "$(node_directory "$1")/postgres.log" >&2
            fail "the PostgreSQL of node $1 does not start; its log is $(node_directory "$1")/postgres.log"
        fi
        pause 0.1
    done
}

# --- Nodes ---

start_node() {
    local directory
    umask 077
    directory=$(node_directory "$1")
    [[ -x $BINARY ]] || fail "there is no $BINARY; run cluster/up, which builds it"
    find_node "$1" && return 0
    if [[ -f $directory/log && $(stat -c %s "$directory/log") -gt 52428800 ]]; then
        mv -f "$directory/log" "$directory/log.1"
    fi
    setsid nohup "$BINARY" node --config "$directory/node.yaml" >>"$directory/log" 2>&1 </dev/null 9>&- &
    echo $! >"$directory/pid"
    await_program $! "$directory/node.yaml"
}

# One request to a node, quiet: node_get N PATH.
node_get() {
    curl -sS --noproxy '*' --max-time 5 --cacert "$BASE/keys/ca.crt" \
        -H @"$BASE/keys/operator.header" "$(node_url "$1")$2"
}

# Fails if the node has ended, and shows why.
need_running() {
    find_node "$1" && return
    tail -n 20 "$(node_directory "$1")/log" >&2
    fail "node $1 has stopped; its log is $(node_directory "$1")/log"
}

# Waits until a node has accepted its configuration and its data directory. It then listens for the other nodes.
wait_listening() {
    local end=$((SECONDS + 60))
    until (: <>"/dev/tcp/127.0.0.1/$(peer_port "$1")") 2>/dev/null || ((SECONDS >= end)); do
        need_running "$1"
        pause 0.05
    done
    need_running "$1"
}

# A node that answers may still refuse its database or its log. So this waits for it to be ready, but only a few seconds,
# because it may also run without that.
wait_settled() {
    local end=$((SECONDS + 4))
    until is_ready "$1" || ((SECONDS >= end)); do
        need_running "$1"
        pause 0.05
    done
    need_running "$1"
}

# Waits until a node answers. The first nodes that start cannot answer before a majority runs.
wait_answer() {
    local number last running=0 end=$((SECONDS + 60)) said=$SECONDS
    for number in "${NODES[@]}"; do
        if find_node "$number"; then running=$((running + 1)); fi
    done
    if ((2 * running <= ${#NODES[@]})); then
        wait_listening "$1"
        say "node $1 answers as soon as a majority of the nodes runs"
        return
    fi
    until curl -s --noproxy '*' -o /dev/null --max-time 2 --cacert "$BASE/keys/ca.crt" "$(node_url "$1")/health/live"; do
        if ((SECONDS >= end)) || ! find_node "$1"; then
            tail -n 20 "$(node_directory "$1")/log" >&2
            fail "node $1 does not answer; its log is $(node_directory "$1")/log"
        fi
        if ((SECONDS - said >= 5)); then
            said=$SECONDS
            last=$(conversion_news "$1")
            [[ -z $last ]] || say "  $last"
            [[ $last != *'converts its data'* ]] || end=$((SECONDS + 60))
            if [[ $last == *'must be converted'* ]] && ((running < ${#NODES[@]})); then
                say "node $1 answers after the conversion, which begins when all nodes run"
                return
            fi
        fi
        pause 0.05
    done
    wait_settled "$1"
}

# Prints what a node has last said of a conversion. That takes as long as its payments need, and reports every few seconds.
conversion_news() {
    tail -n 5 "$(node_directory "$1")/log" | grep -E 'converts its data|must be converted' | tail -n 1 || true
}

is_ready() {
    [[ $(curl -s --noproxy '*' -o /dev/null -w '%{http_code}' --max-time 2 --cacert "$BASE/keys/ca.crt" \
        -H @"$BASE/keys/operator.header" "$(node_url "$1")/health/ready") == 200 ]]
}

# Waits until these nodes are ready, and says so.
wait_ready() {
    local number last began=$SECONDS end=$((SECONDS + 120)) said=$SECONDS
    for number in "$@"; do
        until is_ready "$number"; do
            need_running "$number"
            if ((SECONDS >= end)); then
                tail -n 20 "$(node_directory "$number")/log" >&2
                fail "node $number is not ready after $((SECONDS - began)) s; its log is $(node_directory "$number")/log"
            fi
            if ((SECONDS - said >= 5)); then
                said=$SECONDS
                say "  still waiting for node $number ($((SECONDS - began)) s)"
                last=$(conversion_news "$number")
                [[ -z $last ]] || say "  $last"
                [[ $last != *'converts its data'* ]] || end=$((SECONDS + 120))
            fi
            pause 0.1
        done
        say "  node $number is ready: $(node_url "$number")"
    done
}

# Waits until these nodes of a new cluster have its version. A node may be ready a moment before the founding.
wait_version() {
    local number status end=$((SECONDS + 60))
    for number in "$@"; do
        until status=$(node_get "$number" /cluster 2>/dev/null) && [[ $status == *'"cluster_id"'* &&
            $(json_text version "$status") == "$(json_text cluster_version "$status")" ]]; do
            ((SECONDS < end)) || fail "node $number has not taken its program's version; its log is $(node_directory "$number")/log"
            pause 0.1
        done
    done
}

# json_text NAME JSON: the first text of that name; nothing if there is none.
json_text() { if [[ $2 =~ \"$1\":\"([^\"]*) ]]; then echo "${BASH_REMATCH[1]}"; fi; }

# Gives a running cluster the model that comes with the program, once, unless it has ever had an active one. The node
# tries it on the latest payments, and only a person confirms a drastic change.
push_model() {
    local model=$REPOSITORY/cluster/models/default.model answer chosen='"role" *: *"active"'
    [[ -r $model && ! -e $BASE/model-pushed ]] || return 0
    answer=$("$BINARY" model list --json 2>&1) || fail "the models can't be listed: $answer"
    if [[ ! $answer =~ $chosen ]]; then
        say "Sending the model that comes with the program"
        if ! answer=$("$BINARY" model push "$model" --activate 2>&1); then
            case $answer in
            *upgrade?finish*)
                say "  the cluster takes it when its upgrade is finished: run this again after redoubt cluster upgrade finish"
                ;;
            *--yes*) say "  the cluster wants a confirmation. To see why: redoubt model push $(printf %q "$model") --activate" ;;
            *) fail "the model was not taken: $answer" ;;
            esac
            return 0
        fi
        say "  $answer"
    fi
    : >"$BASE/model-pushed"
}

# --- Made-up payments ---
#
# No undo covers them, so they go only into a cluster that has no other payments. The cluster itself is asked: a run that
# was interrupted can then go on, unless real payments have come since.

showcase_merchant() { echo "kiosk-$(<"$BASE/cluster-id")"; }

# count_found QUERY: how many payments of a local cluster the first page of that search has.
count_found() {
    local answer
    answer=$(node_get "${NODES[0]}" "/transactions?$1" 2>&1) || true
    [[ $answer == *'"transactions"'* ]] || fail "node ${NODES[0]} does not say which payments it has: $answer"
    { grep -oE 'txn_[0-9A-Z]+' <<<"$answer" || true; } | sort -u | wc -l
}

# The sample is one batch, so one of its payments shows that all are there.
has_sample() {
    local found
    [[ -e $BASE/sample-time ]] || return 1
    found=$(count_found "user_id=felix.silva&device_id=phone-7777&limit=1") || exit 1
    ((found > 0))
}

# Whether a local cluster has a payment that neither cluster/sample nor cluster/showcase has posted. Needs its env.
has_real_payments() {
    local made_up stored
    # After this linearizable read the node's PostgreSQL has all payments.
    made_up=$(count_found "merchant_id=$(showcase_merchant)&limit=100") || exit 1
    if has_sample; then made_up=$((made_up + $("$REPOSITORY/cluster/sample" --print | wc -l))); fi
    stored=$("$(postgres_programs)/psql" "${REDOUBT_DATABASES%% *}" -X -At \
        -c "SELECT count(*) FROM (SELECT FROM transactions LIMIT $((made_up + 1))) AS first") ||
        fail "the PostgreSQL of node ${NODES[0]} does not say how many payments it has"
    ((stored > made_up))
}

refuse_made_up_payments() {
    fail "this cluster has payments. Made-up ones would distort its profiles, figures and training, and can't be taken back"
}

# Gives a running cluster the list that belongs to the sample payments, unless it has one of that name.
add_sample_list() {
    "$BINARY" lists get watched_merchants >/dev/null 2>&1 ||
        "$BINARY" lists put watched_merchants --kind merchant --description "Where stolen cards are used up" \
            "Gift Card Hub" >/dev/null
}
