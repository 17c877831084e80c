# shellcheck shell=bash
# The secrets of a local cluster: its authority, the nodes' certificates, the sealing key, tokens, a password.
# Sourced by cluster/up, cluster/renew and cluster/container/init. Existing secrets are kept, but certificates are renewed.

# Apple's systems refuse a server's certificate for more than 825 days.
CERTIFICATE_DAYS=800
# Well before Prometheus warns.
RENEWAL_DAYS=90
# The authority that signs: its files in $BASE/keys, without .crt and .key.
SIGNER=ca

# Otherwise openssl reads all of the system's authorities, which takes seven times as long as its work.
x509() { SSL_CERT_FILE=/dev/null openssl x509 "$@"; }

# Writes standard input to a file that only its owner can read, all of it or nothing.
write_private() {
    (
        umask 077
        cat >"$1.new"
        mv -f "$1.new" "$1"
    )
}

# make_secret NAME BYTES FILE...: makes it unless it exists. If one of the files exists, it had existed and is needed.
make_secret() {
    local secret=$BASE/keys/$1 file
    [[ ! -s $secret ]] || return 0
    for file in "${@:3}"; do
        [[ ! -e $file ]] || fail "$secret is missing, and this cluster has used it ($file exists). Put it back from your copy; a new one would not do. Nothing was changed"
    done
    openssl rand -hex "$2" | write_private "$secret"
}

make_keys() {
    local keys=$BASE/keys number
    mkdir -p "$keys"
    chmod 700 "$keys"
    make_secret sealing.key 32 "$BASE"/node-*/data/identity
    make_secret token.secret 32 "$BASE"/node-*/data/identity
    make_secret postgres.password 16 "$BASE"/node-*/data/identity
    if [[ ! -s $keys/ca.crt ]]; then
        make_authority "$keys/ca"
        say "  made the certificate authority"
    fi
    for number in "${NODES[@]}"; do
        if needs_certificate "$(node_directory "$number")/node.crt"; then make_certificate "$number"; fi
    done
}

# make_authority FILE: makes FILE.key and FILE.crt. Two authorities of a bundle must differ in their names.
make_authority() {
    make_private_key "$1.key"
    openssl req -x509 -new -key "$1.key" -sha256 -days 3650 \
        -subj "/OU=$(openssl rand -hex 4)/CN=redoubt $(<"$BASE/cluster-id")" \
        -addext "basicConstraints=critical,CA:TRUE,pathlen:0" -addext "keyUsage=critical,keyCertSign,cRLSign" |
        write_private "$1.crt"
    [[ -s $1.crt ]] || fail "openssl could not make an authority"
}

# is_signed FILE AUTHORITY
is_signed() { openssl verify -no_check_time -no-CApath -CAfile "$BASE/keys/$2.crt" "$1" >/dev/null 2>&1; }

# True if the certificate is missing, or is of the cluster's authority and ends soon or lasts too long.
needs_certificate() {
    [[ -s $1 ]] || return 0
    [[ -s $BASE/keys/ca.key ]] && is_signed "$1" ca || return 1
    ! x509 -in "$1" -noout -checkend $((RENEWAL_DAYS * 86400)) >/dev/null ||
        x509 -in "$1" -noout -checkend $(((CERTIFICATE_DAYS + 1) * 86400)) >/dev/null
}

# The first step to another authority: ca.crt becomes a bundle of both. The first one in it is that of ca.key.
add_authority() {
    local keys=$BASE/keys
    [[ -s $keys/next-ca.crt ]] || make_authority "$keys/next-ca"
    { x509 -in "$keys/ca.crt" && cat "$keys/next-ca.crt"; } | write_private "$keys/ca.crt"
}

# For the second step, in which all certificates are made again.
sign_with_newest_authority() { if [[ -s $BASE/keys/next-ca.crt ]]; then SIGNER=next-ca; fi; }

# drop_authority CERTIFICATE...: the last step, once none of the certificates needs the old authority.
drop_authority() {
    local keys=$BASE/keys file
    [[ -s $keys/next-ca.crt ]] || fail "there is no new authority; begin with --add-authority"
    for file in "$@"; do
        is_signed "$file" next-ca || fail "$file is not of the new authority; renew the certificates first"
    done
    write_private "$keys/ca.key" <"$keys/next-ca.key"
    write_private "$keys/ca.crt" <"$keys/next-ca.crt"
    rm -f "$keys/next-ca.crt" "$keys/next-ca.key"
}

make_private_key() {
    openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 2>/dev/null | write_private "$1"
}

make_certificate() {
    local directory
    directory=$(node_directory "$1")
    sign_certificate "node-$1" "$directory/node" \
        "$(server_names "node-$1"), URI:redoubt://$(<"$BASE/cluster-id")/node/$1"
    say "  made the certificate of node $1"
}

# What a server is reached by. MORE_NAMES has what is not true of every machine, such as "DNS:fraud.example".
server_names() { echo "DNS:$1, DNS:localhost, IP:127.0.0.1${MORE_NAMES:+, $MORE_NAMES}"; }

# sign_certificate NAME FILE ALTERNATIVE-NAMES: makes FILE.key and FILE.crt, for servers and clients.
sign_certificate() {
    local new=$2.next
    make_private_key "$new.key"
    openssl req -new -key "$new.key" -sha256 -subj "/CN=$1" -out "$new.csr"
    x509 -req -in "$new.csr" -CA "$BASE/keys/$SIGNER.crt" -CAkey "$BASE/keys/$SIGNER.key" -sha256 \
        -days "$CERTIFICATE_DAYS" -set_serial "0x$(openssl rand -hex 16)" -extfile <(
            echo "basicConstraints = critical, CA:FALSE"
            echo "keyUsage = critical, digitalSignature"
            echo "extendedKeyUsage = serverAuth, clientAuth"
            echo "subjectAltName = $3"
        ) 2>/dev/null | write_private "$new.crt" || true
    [[ -s $new.crt ]] || fail "openssl could not sign the certificate of $1"
    # Only now, so that a failure leaves the pair that is in use.
    mv -f "$new.key" "$2.key"
    mv -f "$new.crt" "$2.crt"
    rm -f "$new.csr"
}

make_tokens() {
    local keys=$BASE/keys
    [[ -s $keys/operator.token ]] || mint operator >/dev/null
    [[ -s $keys/ingest.token ]] || mint ingest >/dev/null
    # For curl, which reads headers from a file: a token on a command line is there for all to see.
    printf 'Authorization: Bearer %s\n' "$(<"$keys/operator.token")" | write_private "$keys/operator.header"
    printf 'Authorization: Bearer %s\n' "$(<"$keys/ingest.token")" | write_private "$keys/ingest.header"
}

# For /metrics at the clients' port.
make_prometheus_token() { [[ -s $BASE/keys/prometheus.token ]] || mint prometheus viewer; }

# mint NAME [ROLE]: the role is the name, unless it is given.
mint() {
    "$BINARY" token mint --subject "local-$1" --role "${2:-$1}" --lifetime 3650d --key "$BASE/keys/token.secret" |
        write_private "$BASE/keys/$1.token"
    [[ -s $BASE/keys/$1.token ]] || fail "no token could be made"
}

database_uri() {
    echo "postgresql://redoubt:$(<"$BASE/keys/postgres.password")@127.0.0.1:$(postgres_port "$1")/redoubt"
}
