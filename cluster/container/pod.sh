# shellcheck shell=bash
# What the scripts of a node in Kubernetes share: names, keys, and requests to nodes and to Kubernetes. Sourced, never
# run. packaging/kubernetes/statefulset.yaml has the same paths and ports.

# Pod NAME-0 is node 1. The first three found the cluster, and no count of replicas makes it smaller than that.
FOUNDERS=3
# As many as `peers` can name.
MOST_NODES=7
HOST=$(hostname --fqdn)
POD=${HOST%%.*}
SET=${POD%-*}
NUMBER=$((${POD##*-} + 1))

SECRET=/etc/redoubt/secret
ACCOUNT=/etc/redoubt/account
# In memory, and empty in each new pod.
RUN=/run/redoubt
KEYS=$RUN/keys
umask 077

say() { printf '%(%FT%T%z)T pod: %s\n' -1 "$*" >&2; }
fail() {
    say "$*"
    exit 1
}

host_of() { echo "$SET-$(($1 - 1)).${HOST#*.}"; }
peer_address() { echo "$(host_of "$1"):7100"; }
url_of() { echo "https://$(host_of "$1"):8443"; }

# Kubernetes lets the pod's group read the files of a Secret, and a node refuses such keys. So it gets copies.
copy_keys() {
    local file name version
    # Each version of a Secret has a folder of its own.
    version=$(realpath "$SECRET/cluster-id")
    [[ ! -e $RUN/copied || $(<"$RUN/copied") != "$version" ]] || return 0
    if [[ -e $KEYS/cluster-id && $(<"$KEYS/cluster-id") != "$(<"$SECRET/cluster-id")" ]]; then
        say "the Secret has the keys of another cluster now; put those of $(<"$KEYS/cluster-id") back"
        return
    fi
    mkdir -p "$KEYS"
    for file in "$SECRET"/*; do
        name=${file##*/}
        case $name in
        "node-$NUMBER".*) name=node.${name#*.} ;;
        node-[0-9].*) continue ;;
        esac
        cmp -s "$file" "$KEYS/$name" && continue
        cat "$file" >"$KEYS/$name.new"
        mv -f "$KEYS/$name.new" "$KEYS/$name"
    done
    echo "$version" >"$RUN/copied"
}

# mint SUBJECT
mint() { redoubt token mint --subject "$1" --role operator --lifetime 1h --key "$KEYS/token.secret"; }

# ask NUMBER METHOD PATH [BODY]: prints the answer of a node, also if it refuses.
ask() {
    local header=$RUN/header token
    if [[ $KEYS/token.secret -nt $header || -z $(find "$header" -mmin -30) ]]; then
        token=$(mint kubernetes) || return
        echo "Authorization: Bearer $token" >"$header.$BASHPID"
        mv -f "$header.$BASHPID" "$header"
    fi
    curl --silent --show-error --fail-with-body --noproxy '*' --connect-timeout 2 --max-time 12 --cacert "$KEYS/ca.crt" \
        --header @"$header" --request "$2" ${4:+--json "$4"} "$(url_of "$1")$3" 2>&1
}

# reason ANSWER: why a request failed, in one line.
reason() { jq --exit-status --raw-output .detail <<<"{${1#*\{}" 2>/dev/null || echo "${1//$'\n'/ }"; }

# health ready|leader: prints what this node says.
health() { curl --silent --fail-with-body --noproxy '*' --max-time 4 "http://127.0.0.1:9440/health/$1"; }

# Prints the cluster as its leader sees it. This node's own view may be old: it never hears of its own removal.
leaders_view() {
    local number view
    for number in "$NUMBER" $(seq "$MOST_NODES"); do
        view=$(ask "$number" GET /cluster) && jq --exit-status --compact-output 'select(.leader == .node)' <<<"$view" && return
    done
    return 1
}

# kubernetes METHOD API RESOURCE [BODY]: a request to Kubernetes about something in this pod's namespace.
kubernetes() {
    local host=$KUBERNETES_SERVICE_HOST type=json
    [[ $1 != PATCH ]] || type=merge-patch+json
    [[ $host != *:* ]] || host=[$host]
    curl --silent --show-error --fail --noproxy '*' --max-time 5 --cacert "$ACCOUNT/ca.crt" \
        --header @<(echo "Authorization: Bearer $(<"$ACCOUNT/token")") --request "$1" \
        ${4:+--header "Content-Type: application/$type" --data "$4"} \
        "https://$host:$KUBERNETES_SERVICE_PORT/$2/namespaces/$(<"$ACCOUNT/namespace")/$3"
}

# Prints the replicas that the StatefulSet is to have. Only this number decides who is a member.
replicas() {
    local scale
    # Kubernetes leaves a zero out.
    scale=$(kubernetes GET apis/apps/v1 "statefulsets/$SET/scale") &&
        jq --exit-status 'select(.kind == "Scale") | .spec.replicas // 0' <<<"$scale" && return
    say "Kubernetes does not give the replicas of $SET; the members stay as they are"
    return 1
}

# surplus REPLICAS VIEW: prints the members whose pods are to go. Those that are away come first, because the majority
# does not need them. Fewer replicas than founders mean a pause or a mistake, not a smaller cluster.
surplus() {
    (($1 >= FOUNDERS)) || return 0
    jq --argjson replicas "$1" --arg set "$SET" --arg domain "${HOST#*.}" '
        [.members[] | select(.id > $replicas and .address == "\($set)-\(.id - 1).\($domain):7100")]
        | sort_by(.reachable, -.id)[].id' <<<"$2"
}

# remove_member NUMBER VIEW: the leader refuses if those that remain would have no majority that runs.
# Another pod may have asked first.
remove_member() {
    local answer
    if answer=$(ask "$(jq .leader <<<"$2")" DELETE "/cluster/members/$1"); then
        say "node $1 is removed, because the StatefulSet has no replica for it"
    elif [[ $answer != *member-unknown* ]]; then
        say "node $1 is not removed yet: $(reason "$answer")"
        return 1
    fi
}
