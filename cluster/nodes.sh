# shellcheck shell=bash
# What a node of the local cluster consists of, from its directory to its place in the list. Sourced by cluster/up,
# cluster/restore, cluster/add, cluster/remove and cluster/replace, after lib.sh and keys.sh; kafka.sh comes after it.

# shellcheck source=cluster/configuration.sh
source "$REPOSITORY/cluster/configuration.sh"

# One script at a time changes what there is.
take_lock() {
    exec 9>"$BASE/lock"
    flock -n 9 || fail "another cluster script is at work in $BASE"
}

# Sets NODES, and writes down which nodes there are.
write_nodes() {
    mapfile -t NODES < <(printf '%s\n' "$@" | sort -n)
    echo "${NODES[*]}" >"$BASE/nodes.new"
    mv -f "$BASE/nodes.new" "$BASE/nodes"
}

make_node_directory() {
    mkdir -p "$(node_directory "$1")"
    chmod 711 "$(node_directory "$1")"
}

# Sets the environment of `redoubt cluster` to all nodes but one.
use_others() {
    local other
    local -a urls=()
    # shellcheck disable=SC1091
    source "$BASE/env"
    for other in "${NODES[@]}"; do
        [[ $other == "$1" ]] || urls+=("$(node_url "$other")")
    done
    ((${#urls[@]} > 0)) || fail "node $1 is the only one; cluster/down stops it"
    export REDOUBT_URLS="${urls[*]}"
}

# --- Stopping ---

# stop_process WHAT PID SIGNAL SECONDS
stop_process() {
    kill "-$3" "$2" 2>/dev/null || true
    if ! wait_gone "$2" "$4"; then
        say "  $1 did not stop within $4 s: killing it"
        kill -KILL "$2" 2>/dev/null || true
        wait_gone "$2" 5 || fail "$1 (pid $2) does not die"
    fi
    say "  stopped $1"
}

stop_node() {
    if find_node "$1"; then stop_process "node $1" "$PID" TERM 20; fi
}

stop_postgres() {
    if find_supervisor "$1"; then stop_process "the PostgreSQL of node $1" "$PID" TERM 60; fi
    # A postmaster whose supervisor was killed.
    if find_postmaster "$1"; then stop_process "the PostgreSQL of node $1" "$PID" INT 60; fi
}

# Deletes what a node has stored: its log and checkpoints, and its PostgreSQL. Both must be stopped.
wipe_node() {
    local data
    data=$(postgres_data "$1")
    [[ $data == */node-"$1"* ]] || fail "$data is not where the PostgreSQL of node $1 should be"
    rm -rf -- "$(node_directory "$1")/data" "$data"
    say "  deleted the data directory and the PostgreSQL of node $1"
}

# --- Making ---

need_free_ports() {
    local number port setting=REDOUBT_PORT_OFFSET
    [[ -z ${REDOUBT_DEMO:-} ]] || setting=--port-offset
    for number in "${NODES[@]}"; do
        for port in "$(gateway_port "$number")" "$(peer_port "$number")" "$(postgres_port "$number")"; do
            # The address is 127.0.0.1 or any, and 0A is the state of a socket that listens.
            if grep -qsE ": (0100007F|0+):$(printf %04X "$port") [0:]+ 0A " /proc/net/tcp /proc/net/tcp6; then
                fail "port $port is in use; move all ports with $setting, which is now $PORT_OFFSET"
            fi
        done
    done
}

prepare_base() {
    if ! [[ $PORT_OFFSET =~ ^[0-9]{1,5}$ ]] || ((PORT_OFFSET > 11000)); then
        fail "REDOUBT_PORT_OFFSET must be a number from 0 to 11000"
    fi
    # Other users may pass through to reach PostgreSQL's data, but not list the directory.
    mkdir -p "$BASE"
    umask 077
    chmod 711 "$BASE"
    take_lock
    [[ -r $BASE/nodes ]] || write_nodes "${FOUNDERS[@]}"
    if [[ ! -r $BASE/port-offset ]]; then
        need_free_ports
        echo "$PORT_OFFSET" >"$BASE/port-offset"
    elif [[ ${REDOUBT_PORT_OFFSET:-$PORT_OFFSET} != "$PORT_OFFSET" ]]; then
        say "  This cluster keeps its port offset, $PORT_OFFSET. Only a new one takes $REDOUBT_PORT_OFFSET."
    fi
    [[ -r $BASE/cluster-id ]] || echo "local-$(openssl rand -hex 4)" >"$BASE/cluster-id"
    local number
    for number in "${NODES[@]}"; do make_node_directory "$number"; done
    if ((EUID == 0)) && [[ ! -e $BASE/postgres-root ]] && ! as_postgres test -x "$(node_directory "${NODES[0]}")/."; then
        local root
        root=/var/lib/redoubt-$(printf '%s' "$BASE" | sha256sum | cut -c 1-12)
        mkdir -p "$root"
        chmod 711 "$root"
        echo "$root" >"$BASE/postgres-root"
        say "PostgreSQL's user cannot reach $BASE; its data goes to $root."
    fi
}

# init_postgres FOLDER. Tests run it once, and copy the result for each of their nodes.
init_postgres() {
    as_postgres "$(postgres_programs)/initdb" -D "$1" -U postgres --auth-local=reject --auth-host=reject --encoding=UTF8 \
        --no-locale --data-checksums --no-sync
}

# The database cluster of one node: its role and one that only reads, its database and one to test restores in,
# connections over loopback with a password.
make_postgres() {
    local number=$1 data programs compression=lz4
    data=$(postgres_data "$number")
    programs=$(postgres_programs)
    [[ -e $data/redoubt.conf ]] && return 0
    make_secret reader.password 16 "$BASE"/node-*/has-reader
    rm -rf -- "$data"
    mkdir -p "$data"
    chmod 700 "$data"
    ((EUID == 0)) && chown postgres:postgres "$data"
    if [[ -n ${REDOUBT_TEST_POSTGRES_TEMPLATE:-} ]]; then
        cp -a "$REDOUBT_TEST_POSTGRES_TEMPLATE/." "$data"
    else
        init_postgres "$data" >"$(node_directory "$number")/initdb.log" ||
            fail "initdb failed for node $number; see $(node_directory "$number")/initdb.log"
    fi
    as_postgres "$programs/postgres" -D "$data" -c wal_compression=lz4 -C wal_compression >/dev/null 2>&1 ||
        compression=on
    printf 'host all all 127.0.0.1/32 scram-sha-256\n' | as_postgres tee "$data/pg_hba.conf" >/dev/null
    printf '%s;\n' "CREATE ROLE redoubt LOGIN PASSWORD '$(<"$BASE/keys/postgres.password")' IN ROLE pg_monitor" \
        "CREATE ROLE redoubt_reader LOGIN CONNECTION LIMIT 10 PASSWORD '$(<"$BASE/keys/reader.password")' IN ROLE pg_read_all_data" \
        "CREATE DATABASE redoubt OWNER redoubt" "CREATE DATABASE redoubt_scratch OWNER redoubt" |
        as_postgres "$programs/postgres" --single -D "$data" -c log_min_messages=fatal postgres >/dev/null
    printf "include_if_exists 'redoubt.conf'\n" | as_postgres tee -a "$data/postgresql.conf" >/dev/null
    touch "$(node_directory "$number")"/has-{scratch,reader}
    # One flush of the file system instead of one for each of a thousand files.
    sync -f "$data"
    # Written last, so that an incomplete directory is created again. Commits are asynchronous because the nodes' log is
    # the durable copy. Everything that protects the database from corruption stays on.
    as_postgres tee "$data/redoubt.conf" >/dev/null <<CONF
listen_addresses = '127.0.0.1'
port = $(postgres_port "$number")
unix_socket_directories = ''
wal_compression = $compression
$(<"$REPOSITORY/cluster/postgres/redoubt.conf")
CONF
    say "  made the PostgreSQL of node $number, port $(postgres_port "$number")"
}

# write_node_configuration N [join]: with `join` the node founds no cluster, but is admitted to the one that is there.
write_node_configuration() {
    local number=$1 joins=${2:-} directory peer
    local -a peers=("${NODES[@]}") others=()
    directory=$(node_directory "$number")
    [[ -r $directory/node.yaml ]] && return 0
    if [[ -n $joins ]]; then mapfile -t peers < <(present_members "$number"); fi
    for peer in "${peers[@]}"; do others+=(peer="$peer=127.0.0.1:$(peer_port "$peer")" url="$peer=$(node_url "$peer")"); done
    {
        if [[ -r $BASE/backup-target ]]; then backup_section "$number"; fi
        node_configuration cluster="$(<"$BASE/cluster-id")" node="$number" data="$directory/data" join="$joins" \
            listen="127.0.0.1:$(gateway_port "$number")" keys="$BASE/keys" own="$directory" \
            postgres="$(database_uri "$number")" log_level=info "${others[@]}"
        # Settings of the user for all nodes: a document of its own, whose keys replace those above. sed adds a missing line
        # end.
        if [[ -r $BASE/extra.yaml ]]; then
            echo "---"
            # shellcheck disable=SC1003
            sed '$a\' "$BASE/extra.yaml"
        fi
    } | write_private "$directory/node.yaml"
}

# The first line of a configuration. A PostgreSQL without the file has-scratch has no database to test restores in.
backup_section() {
    local scratch=''
    if [[ -e $(node_directory "$1")/has-scratch ]]; then scratch=", scratch_postgres: \"$(database_uri "$1")_scratch\""; fi
    echo "backup: { target: '$(sed "s/'/''/g" "$BASE/backup-target")', key: \"$BASE/keys/backup.key\"$scratch }"
}

# set_up_backup TARGET
set_up_backup() {
    local target=$1 number file
    [[ $target == *://* ]] || target=$(realpath -ms -- "$target")
    make_secret backup.key 32 "$BASE/backup-target"
    echo "$target" >"$BASE/backup-target"
    for number in "${NODES[@]}"; do
        file=$(node_directory "$number")/node.yaml
        [[ $(head -n 1 "$file") != "$(backup_section "$number")" ]] || continue
        { backup_section "$number" && sed '1{/^backup: {/d}' "$file"; } | write_private "$file"
        note_new_configuration "$number"
    done
}

# The nodes that run with an earlier configuration, each at the place of its number.
OUTDATED=()
note_new_configuration() { if find_node "$1"; then OUTDATED[$1]=$1; fi; }

# The nodes read their configuration when they start. One after the other, so that there is always a majority.
restart_outdated() {
    local number
    ((${#OUTDATED[@]} > 0)) || return 0
    say "Restarting the nodes whose program or configuration has changed, one after the other: ${OUTDATED[*]}"
    for number in "${OUTDATED[@]}"; do
        "$BINARY" node --check --config "$(node_directory "$number")/node.yaml" >/dev/null
        stop_node "$number"
        start_node "$number"
        wait_ready "$number"
    done
}

# A node with an empty disk is not to found a cluster, even if it is one of the founders.
mark_as_joining() {
    local file
    file=$(node_directory "$1")/node.yaml
    grep -q '^cluster:' "$file" || { cat "$file"; join_section; } | write_private "$file"
}

# The new node and up to six of the others, one a line: as many as a configuration names.
present_members() {
    local other count=0
    echo "$1"
    for other in "${NODES[@]}"; do
        [[ $other == "$1" ]] && continue
        ((++count <= 6)) || break
        echo "$other"
    done
}

write_environment() {
    local number urls=() databases=() readers=()
    for number in "${NODES[@]}"; do
        urls+=("$(node_url "$number")")
        databases+=("$(database_uri "$number")")
        [[ ! -e $(node_directory "$number")/has-reader ]] ||
            readers+=("postgresql://redoubt_reader:$(<"$BASE/keys/reader.password")@${databases[-1]#*@}")
    done
    link_program
    {
        echo "# For scripts and people: source it."
        # Programs that read the assignments of this file without a shell would spoil their PATH with one for it.
        printf '. %q\n' "$BASE/bin/path.sh"
        printf 'export REDOUBT_URLS=%q\n' "${urls[*]}"
        printf 'export REDOUBT_CACERT=%q\n' "$BASE/keys/ca.crt"
        printf 'export REDOUBT_TOKEN=%q\n' "$(<"$BASE/keys/operator.token")"
        printf 'export REDOUBT_INGEST_TOKEN=%q\n' "$(<"$BASE/keys/ingest.token")"
        printf 'export REDOUBT_DATABASES=%q\n' "${databases[*]}"
        printf 'export REDOUBT_READERS=%q\n' "${readers[*]}"
        printf 'export REDOUBT_CONFIG=%q\n' "$(node_directory "${NODES[0]}")/node.yaml"
        if read_kafka; then
            printf 'export REDOUBT_KAFKA=%q\n' "$KAFKA_BROKERS"
            printf 'export REDOUBT_KAFKA_TOPIC=%q\n' "$KAFKA_TOPIC"
            printf 'export REDOUBT_KAFKA_CONFIG=%q\n' "$(node_directory "${NODES[0]}")/node.yaml"
        fi
    } | write_private "$BASE/env"
}

# A link stays on a shell's PATH while the cluster moves to another build. This checkout's build comes before an
# installed redoubt. A program in REDOUBT_BINARY comes last, so that a script's own choice of another one holds.
link_program() {
    # shellcheck disable=SC2016 # The user's shell expands it.
    local first='PATH=%q:$PATH\n' last='PATH=$PATH:%q\n' format
    if [[ -n ${REDOUBT_BINARY:-} ]]; then format=$last; else format=$first; fi
    mkdir -p "$BASE/bin"
    [[ $BINARY -ef $BASE/bin/redoubt ]] || ln -sfT "$(realpath -sm -- "$BINARY")" "$BASE/bin/redoubt"
    # shellcheck disable=SC2059
    printf "$format" "$BASE/bin" | write_private "$BASE/bin/path.sh"
}
