# shellcheck shell=bash
# Installs the Debian packages that Redoubt needs, finds the Swift toolchain, and builds. Sourced by cluster/up,
# cluster/test, cluster/Dockerfile and .ci/run.

# What a build needs, that of the container image too.
BUILD_PACKAGES=(libpq-dev libuv1-dev libssl-dev librdkafka-dev libjemalloc-dev zlib1g-dev libopenblas-dev pkg-config)
# What the fault suite needs besides: network namespaces, packet filters, and a compiler for its preloaded library.
FAULT_PACKAGES=(iproute2 iptables gcc libc6-dev)
PACKAGES=(postgresql "${BUILD_PACKAGES[@]}" openssl curl ca-certificates util-linux python3)

install_packages() { ensure_packages "${PACKAGES[@]}"; }
install_fault_packages() { ensure_packages "${PACKAGES[@]}" "${FAULT_PACKAGES[@]}"; }

# ensure_packages PACKAGE...
ensure_packages() {
    if ! command -v dpkg-query >/dev/null; then
        check_without_packages
        return
    fi
    local package missing=()
    for package in "$@"; do
        [[ $(dpkg-query -W -f='${db:Status-Status}' "$package" 2>/dev/null) == installed ]] || missing+=("$package")
    done
    if [[ " ${missing[*]} " == *" pkg-config "* ]] && command -v pkg-config >/dev/null; then
        # pkgconf provides that command too.
        mapfile -t missing < <(printf '%s\n' "${missing[@]}" | grep -vx pkg-config || true)
    fi
    if [[ " ${missing[*]} " == *" postgresql "* ]] && postgres_programs >/dev/null; then
        mapfile -t missing < <(printf '%s\n' "${missing[@]}" | grep -vx postgresql || true)
    fi
    ((${#missing[@]} == 0)) && return
    local -a root=()
    if ((EUID != 0)); then
        if command -v sudo >/dev/null && sudo -n true 2>/dev/null; then
            root=(sudo -n)
        else
            fail "packages are missing; install them with: sudo apt-get install ${missing[*]}"
        fi
    fi
    say "Installing ${missing[*]}"
    "${root[@]}" apt-get update -q >/dev/null || say "  apt-get update failed; trying with the package lists of the last one"
    "${root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends "${missing[@]}" ||
        fail "apt-get could not install: ${missing[*]}"
    postgres_programs >/dev/null || fail "Redoubt needs PostgreSQL 15 or later, and apt-get installed an older one"
}

# install_from_pypi DIRECTORY OPTION...: packages of Python that only tests need, all or nothing.
install_from_pypi() {
    python3 -m pip --version >/dev/null 2>&1 || ensure_packages python3-pip
    rm -rf -- "$1.new"
    python3 -m pip install --quiet --disable-pip-version-check --root-user-action=ignore --target "$1.new" "${@:2}"
    rm -rf -- "$1"
    mv -- "$1.new" "$1"
}

# check_programs [PROGRAM...]: what the scripts need to run a program that is built already. Installs nothing.
check_programs() {
    local program
    for program in openssl curl awk setsid setpriv flock "$@"; do
        command -v "$program" >/dev/null || fail "$program is missing; install it with this system's package manager"
    done
    postgres_programs >/dev/null || fail "PostgreSQL 15 or later is missing; install it with this system's package manager"
}

# For systems without dpkg, whose packages have other names: only checks that the programs and libraries are there.
check_without_packages() {
    check_programs pkg-config
    pkg-config --exists libuv libpq openssl rdkafka zlib openblas ||
        fail "development files are missing; install those of libuv, libpq, OpenSSL, librdkafka, zlib and OpenBLAS"
}

# Sets SWIFT to a toolchain on the path or in one of the usual places.
find_swift() {
    local candidate version
    SWIFT=
    for candidate in "$(command -v swift || true)" "${HOME:-/}/.local/share/swiftly/bin/swift" \
        /opt/swift/usr/bin/swift /usr/local/swift/usr/bin/swift; do
        [[ -n $candidate && -x $candidate ]] || continue
        version=$("$candidate" --version 2>/dev/null | sed -nE 's/.*Swift version ([0-9]+)\.([0-9]+).*/\1 \2/p' | head -n 1)
        [[ -n $version ]] || continue
        # shellcheck disable=SC2086
        set -- $version
        if (($1 > 6 || ($1 == 6 && $2 >= 2))); then
            SWIFT=$candidate
            export PATH="${SWIFT%/*}:$PATH"
            return
        fi
    done
    # shellcheck disable=SC2016 # The user copies the command, which expands it.
    fail 'Swift 6.2 or later is missing; install it with: curl -O https://download.swift.org/swiftly/linux/swiftly-$(uname -m).tar.gz && tar zxf swiftly-$(uname -m).tar.gz && ./swiftly init'
}

# --- Building ---

# The sources of the last build for cluster/up, and the program that it made.
BUILT=$REPOSITORY/.build/redoubt.built

hash_sources() { (cd "$REPOSITORY" && find Sources Package.* VERSION -type f -print0 | sort -z | xargs -0 sha256sum | sha256sum); }

# build_program: builds redoubt, and notes what it was built from. An edit during the build counts as a change.
build_program() {
    local sources
    sources=$(hash_sources)
    build --product redoubt
    echo "$sources $(stat -c '%s %y' "$BINARY")" >"$BUILT"
}

# Installs what is missing, and builds redoubt if its sources have changed.
prepare_program() {
    say "Checking what this machine has"
    if [[ -n ${REDOUBT_DEMO:-} ]]; then
        check_programs
        return
    fi
    install_packages
    if [[ -z ${REDOUBT_BINARY:-} ]] && ! is_built; then
        find_swift
        say "Building redoubt (release); the first time takes about eight minutes on two cores"
        build_program
    fi
    [[ -x $BINARY ]] || fail "there is no $BINARY"
}

# True if the program is there and its sources are as they were when it was built.
is_built() {
    [[ -x $BINARY ]] || return 1
    if [[ -r $BUILT ]]; then
        [[ $(<"$BUILT") == "$(hash_sources) $(stat -c '%s %y' "$BINARY")" ]]
    else
        # It was built by hand.
        [[ -z $(find "$REPOSITORY/Sources" "$REPOSITORY/Package.swift" -newercm "$BINARY" -print -quit) ]]
    fi
}

# build OPTION...: swift build in release mode, with its progress in one line. All that it prints goes to a log.
build() {
    local log=$REPOSITORY/.build/build.log
    mkdir -p "${log%/*}"
    (cd "$REPOSITORY" && "$SWIFT" build -c release "$@" 2>&1) | tee "$log" | show_progress && return
    grep -E ' error: |^error: ' "$log" | sort -u | head -n 20 >&2 || true
    fail "the build failed; all that it printed is in $log"
}

# Shows the last step of a build and the time since its beginning: in place on a terminal, else with a line every 30 s.
show_progress() {
    local line step='Fetching packages' began=$SECONDS next=$((SECONDS + 1)) status elapsed
    while true; do
        status=0
        IFS= read -r -t 1 line || status=$?
        # More than 128: a second has passed without a line.
        ((status == 0 || status > 128)) || break
        if [[ $line =~ ^\[[0-9]+/[0-9]+\]\ [A-Z] ]]; then step=$line; fi
        ((SECONDS >= next)) || continue
        elapsed=$(printf '%d:%02d' $(((SECONDS - began) / 60)) $(((SECONDS - began) % 60)))
        if [[ -t 1 ]]; then
            printf '\r\033[K  %s  %.70s' "$elapsed" "$step"
            next=$((SECONDS + 1))
        else
            printf '  %s  %s\n' "$elapsed" "$step"
            next=$((SECONDS + 30))
        fi
    done
    if [[ -t 1 ]]; then printf '\r\033[K'; fi
}
