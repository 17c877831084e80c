# shellcheck shell=bash
# What the node of a host consists of: its record, user, PostgreSQL, configuration and service. Sourced by
# cluster/host/setup, after lib.sh and keys.sh.

# shellcheck source=cluster/configuration.sh
source "$REPOSITORY/cluster/configuration.sh"

KEYS=$BASE/keys
# What the node itself reads, besides ca.crt. The authority's key and the tokens are root's alone.
NODE_SECRETS=(node.crt node.key sealing.key token.secret token.secret.d backup.key s3-credentials)

# --- The record: which node this host is. An invitation has one too. ---

write_record() {
    printf '%s=%s\n' number "$NUMBER" address "$ADDRESS" port "$PORT" peer_port "$PEER_PORT" names "$NAMES" \
        members "$MEMBERS" | write_private "$1"
}

# Sets what write_record has written. MEMBERS has a word NUMBER,HOST:PORT,URL for each member that a joining node knows.
read_record() {
    NUMBER=$(sed -n 's/^number=//p' "$1") ADDRESS=$(sed -n 's/^address=//p' "$1") PORT=$(sed -n 's/^port=//p' "$1")
    PEER_PORT=$(sed -n 's/^peer_port=//p' "$1") NAMES=$(sed -n 's/^names=//p' "$1") MEMBERS=$(sed -n 's/^members=//p' "$1")
    local host='^[][A-Za-z0-9.:,/_ -]+$'
    [[ "$NUMBER $PORT $PEER_PORT" =~ ^[0-9]+\ [0-9]+\ [0-9]+$ && -n $ADDRESS && "$ADDRESS $NAMES $MEMBERS" =~ $host ]] ||
        fail "${2:-$1} is damaged"
}

with_port() { if [[ $ADDRESS == *:* ]]; then echo "[$ADDRESS]:$1"; else echo "$ADDRESS:$1"; fi; }

# In the place of that of lib.sh, so that its requests go to this host's node.
node_url() { echo "https://$(with_port "$PORT")"; }

certificate_names() {
    local name
    for name in $ADDRESS $NAMES; do
        if [[ $name == *:* || $name =~ ^[0-9.]+$ ]]; then printf 'IP:%s, ' "$name"; else printf 'DNS:%s, ' "$name"; fi
    done
    echo "URI:redoubt://$(<"$BASE/cluster-id")/node/$NUMBER"
}

# members_at URL: the members as that node knows them, in the form of MEMBERS.
members_at() {
    local answer member
    local -a found=()
    answer=$(curl -fsS --noproxy '*' --max-time 5 --cacert "$KEYS/ca.crt" -H @"$KEYS/operator.header" "$1/cluster") || return 1
    answer=${answer#*\"members\":}
    while read -r member; do
        [[ $member =~ \"id\":([0-9]+) ]] || continue
        found+=("${BASH_REMATCH[1]},$(json_text address "$member"),$(json_text url "$member")")
    done <<<"${answer//'},{'/$'\n'}"
    ((${#found[@]} > 0)) && echo "${found[*]}"
}

# --- Files ---

make_user() {
    getent passwd redoubt >/dev/null ||
        useradd --system --user-group --home-dir /var/lib/redoubt --no-create-home --shell /usr/sbin/nologin redoubt
}

hand_files_to_node() {
    local name
    if [[ -e $BASE/node.yaml ]]; then chown redoubt: "$BASE/node.yaml"; fi
    chmod 644 "$KEYS/ca.crt"
    for name in "${NODE_SECRETS[@]}"; do
        if [[ -e $KEYS/$name ]]; then chown -hR redoubt: "$KEYS/$name"; fi
    done
}

# Sets POSTGRES_VERSION and POSTGRES_PORT to those of Debian's database cluster with the name redoubt.
find_postgres() {
    read -r POSTGRES_VERSION POSTGRES_PORT < <(pg_lsclusters --no-header | awk '$2 == "redoubt" { print $1, $3 }' | sort -rn)
}

# Sets DATABASE to the URI of --postgres-file, or to "own". Fails before anything is written if there will be no database.
check_database() {
    DATABASE=
    if [[ -e $BASE/node.yaml ]]; then
        [[ -z $SETUP_POSTGRES_FILE ]] || say "  $BASE/node.yaml names a database already, and stays as it is"
        [[ -e $BASE/own-postgres ]] || return 0
    elif [[ -n $SETUP_POSTGRES_FILE ]]; then
        # Read once: it may be a pipe.
        DATABASE=$(head -n 1 -- "$SETUP_POSTGRES_FILE") || fail "$SETUP_POSTGRES_FILE cannot be read"
        [[ $DATABASE =~ ^postgres(ql)?:// ]] || fail "$SETUP_POSTGRES_FILE must have a URI that begins with postgresql://"
        return
    fi
    DATABASE=own
    if ! command -v pg_createcluster >/dev/null || [[ $(postgres_programs) != /usr/lib/postgresql/*/bin ]]; then
        fail "Debian's PostgreSQL 15 or later is missing: apt-get install postgresql, or name a database with --postgres-file"
    fi
    if find_postgres && [[ ! -e $BASE/own-postgres ]]; then
        fail "PostgreSQL has a cluster with the name redoubt already; drop it, or name its database with --postgres-file"
    fi
}

# A server of the node's own, because of its settings. It listens on its socket only, and knows the node by its user. The file
# own-postgres has its port, which stays when the server is made again. Only with that file does a purge drop the server.
make_own_postgres() {
    local version settings
    local -a options=(--locale C --encoding UTF8)
    touch "$BASE/own-postgres"
    if ! find_postgres; then
        [[ ! -s $BASE/own-postgres ]] || options+=(--port "$(<"$BASE/own-postgres")")
        version=$(basename "$(dirname "$(postgres_programs)")")
        (umask 022 && pg_createcluster "${options[@]}" "$version" redoubt -- --data-checksums >/dev/null 9>&-)
        find_postgres || fail "pg_createcluster has made no cluster"
        say "  made the PostgreSQL $POSTGRES_VERSION/redoubt"
    fi
    echo "$POSTGRES_PORT" >"$BASE/own-postgres"
    settings=/etc/postgresql/$POSTGRES_VERSION/redoubt/conf.d/redoubt.conf
    if [[ ! -e $settings ]]; then
        printf '%s\n' "listen_addresses = ''" "wal_compression = lz4" "$(<"$REPOSITORY/cluster/postgres/redoubt.conf")" |
            install -m 644 /dev/stdin "$settings"
    fi
    DATABASE=$(own_database redoubt)
}

own_database() { echo "postgresql:///$1?host=/var/run/postgresql&port=$POSTGRES_PORT&user=redoubt"; }

start_own_postgres() {
    systemctl start "postgresql@$POSTGRES_VERSION-redoubt"
    as_postgres psql --no-psqlrc --quiet --set ON_ERROR_STOP=1 --host /var/run/postgresql --port "$POSTGRES_PORT" <<'SQL'
SELECT 'CREATE ROLE redoubt LOGIN IN ROLE pg_monitor' WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = 'redoubt') \gexec
SELECT 'CREATE ROLE redoubt_reader LOGIN CONNECTION LIMIT 10 IN ROLE pg_read_all_data' WHERE to_regrole('redoubt_reader') IS NULL \gexec
SELECT format('CREATE DATABASE %I OWNER redoubt', name) FROM unnest('{redoubt,redoubt_scratch}'::text[]) name
WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = name) \gexec
SQL
}

# replace_configuration ADVICE: by standard input, if the program accepts that as the service's user.
replace_configuration() {
    local draft=$BASE/node.yaml.draft
    write_private "$draft"
    chown redoubt: "$draft"
    "$BINARY" node --check --config "$draft" >/dev/null || fail "$1, and run this command again"
    mv "$draft" "$BASE/node.yaml"
}

# Once: afterwards the file is the operator's.
write_configuration() {
    local defaults=$BASE/defaults.yaml member number address
    local -a members peers=(peer="$NUMBER=$(with_port "$PEER_PORT")")
    read -ra members <<<"$MEMBERS"
    [[ ! -e $BASE/node.yaml ]] || return 0
    # A configuration names at most seven nodes.
    for member in "${members[@]:0:6}"; do
        IFS=, read -r number address _ <<<"$member"
        peers+=(peer="$number=$address")
    done
    [[ -r $defaults ]] || defaults=$REPOSITORY/cluster/host/defaults.yaml
    {
        # sed adds a missing line end.
        # shellcheck disable=SC1003
        sed '$a\' "$defaults"
        echo "---"
        node_configuration cluster="$(<"$BASE/cluster-id")" node="$NUMBER" join="$MEMBERS" listen="$(with_port "$PORT")" \
            keys="$KEYS" postgres="$DATABASE" url="$NUMBER=$(node_url)" "${peers[@]}"
    } | replace_configuration "correct $defaults"
    say "  wrote $BASE/node.yaml"
}

# write_host_environment MEMBERS: this host's node comes first.
write_host_environment() {
    local member urls list=/var/lib/redoubt/urls
    urls=$(node_url)
    for member in $1; do
        [[ -z ${member##*,} || "$urls " == *"${member##*,} "* ]] || urls+=" ${member##*,}"
    done
    {
        echo "# For root's commands: source it. \`redoubt setup\` writes it again."
        printf 'export REDOUBT_URLS=%q\n' "$urls"
        echo "# The node keeps a list of the present members."
        printf 'if [ -s %q ]; then\n' "$list"
        # shellcheck disable=SC2016
        printf '    REDOUBT_URLS=$( (echo %q; cat %q) | awk '"'!seen[\$0]++'"' | paste -s -d " ")\nfi\n' "$(node_url)" "$list"
        printf 'export REDOUBT_CACERT=%q\n' "$KEYS/ca.crt"
        printf 'export REDOUBT_TOKEN=%q\n' "$(<"$KEYS/operator.token")"
        printf 'export REDOUBT_INGEST_TOKEN=%q\n' "$(<"$KEYS/ingest.token")"
        printf 'export REDOUBT_CONFIG=%q\n' "$BASE/node.yaml"
    } | write_private "$BASE/env"
}

# Prometheus's packages run it with a group of that name. Without the group only root can read the token.
hand_token_to_prometheus() {
    make_prometheus_token
    getent group prometheus >/dev/null || return 0
    chgrp prometheus "$KEYS/prometheus.token"
    chmod 640 "$KEYS/prometheus.token"
}

# write_scrape_configuration MEMBERS: besides this host's node. The alerts need the job's name and the label node.
write_scrape_configuration() {
    local member url
    {
        echo "# A configuration of Prometheus for the members that this host knew when \`redoubt setup\` last ran here."
        echo "global: { scrape_interval: 10s, evaluation_interval: 10s }"
        echo "rule_files: [$(yaml_text "${BINARY%/bin/*}/share/redoubt/rules.yml")]"
        printf '%s\n' "scrape_configs:" "  - job_name: redoubt" "    scheme: https" \
            "    tls_config: { ca_file: $(yaml_text "$KEYS/ca.crt") }" \
            "    authorization: { credentials_file: $(yaml_text "$KEYS/prometheus.token") }" "    static_configs:"
        for member in $(printf '%s\n' "$NUMBER,,$(node_url)" "${1// /$'\n'}" | sort -t , -k 1,1 -nu); do
            url=${member##*,}
            [[ -z $url ]] || echo "      - { targets: [\"${url#https://}\"], labels: { node: \"${member%%,*}\" } }"
        done
    } | install -m 644 /dev/stdin "$BASE/prometheus.yml"
}

# --- The service ---

check_service() {
    [[ -d /run/systemd/system ]] || fail "systemd does not run here; --no-start only writes the files"
    systemctl daemon-reload
    systemctl cat redoubt.service >/dev/null 2>&1 ||
        fail "there is no redoubt.service: install the package, or unpack the archive into /usr/local"
}

service_property() { systemctl show --value --property "$1" redoubt.service; }

# Does not wait, because a node that joins is not ready before it is admitted.
start_service() {
    systemctl daemon-reload
    systemctl enable --quiet redoubt.service
    # A node that failed waits for its next try. It gets that now, so that its last failure is not taken for a new one.
    if [[ -e $BASE/restart-pending || $(service_property SubState) == auto-restart ]]; then systemctl stop redoubt.service; fi
    rm -f "$BASE/restart-pending"
    systemctl start --no-block redoubt.service
}

# wait_service CONDITION...: until the command succeeds. Fails at once if the node ends.
wait_service() {
    local end=$((SECONDS + SETUP_TIMEOUT)) said=$SECONDS
    until "$@"; do
        if [[ $(service_property SubState) == @(auto-restart|failed) ]]; then
            journalctl --no-pager --lines 15 --unit redoubt.service >&2 || true
            fail "the node has ended; journalctl -u redoubt has its log"
        fi
        ((SECONDS < end)) || fail "not ready after $SETUP_TIMEOUT s: $(service_property StatusText). The node goes on; run this command again"
        if ((SECONDS - said >= 10)); then
            said=$SECONDS
            say "  $(service_property StatusText)"
        fi
        pause 0.2
    done
}

has_started() { systemctl is-active --quiet redoubt.service; }

# True once the node has opened its keys and its port for other nodes, or has even started.
is_under_way() { [[ -n $(service_property StatusText) ]]; }
