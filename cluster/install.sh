# shellcheck shell=bash
# Installs the Debian packages that Redoubt needs, finds the Swift toolchain, and builds. Sourced by cluster/up,
# cluster/test, cluster/Dockerfile and .ci/run.

# What tests download and build for all clones. Everything in it can be made again.
# shellcheck disable=SC2034 # for the scripts
CACHE=${REDOUBT_CACHE:-${XDG_CACHE_HOME:-${HOME:-/nonexistent}/.cache}/redoubt}

# What a build needs, that of the container image too.
BUILD_PACKAGES=(libpq-dev libuv1-dev libssl-dev librdkafka-dev libjemalloc-dev zlib1g-dev libopenblas-dev pkg-config
    libarchive-dev libexpat1-dev liblz4-dev libsnappy-dev libzstd-dev libre2-dev libidn2-dev libxxhash-dev
    libmaxminddb-dev libavro-dev libpsl-dev libcurl4-openssl-dev libicu-dev libisal-dev libsystemd-dev)
PACKAGES=(postgresql "${BUILD_PACKAGES[@]}" openssl curl ca-certificates tzdata util-linux python3)

install_packages() { ensure_packages "${PACKAGES[@]}"; }

# as_root COMMAND...: false if this user is not root and may not use sudo without a password.
as_root() { if ((EUID == 0)); then "$@"; else command -v sudo >/dev/null && sudo -n "$@"; fi; }

# ensure_packages PACKAGE...
ensure_packages() {
    if ! command -v dpkg-query >/dev/null; then
        # Packages have other names here. A build names the libraries that it lacks.
        check_programs pkg-config
        return
    fi
    local package states missing=()
    # It fails if it does not know one of them, and lists the others all the same.
    states=$(dpkg-query -W -f=' ${Package}=${db:Status-Status} ' "$@" 2>/dev/null || true)
    for package in "$@"; do
        [[ $states == *" $package=installed "* ]] || missing+=("$package")
    done
    if [[ " ${missing[*]} " == *" pkg-config "* ]] && command -v pkg-config >/dev/null; then
        # pkgconf provides that command too.
        mapfile -t missing < <(printf '%s\n' "${missing[@]}" | grep -vx pkg-config || true)
    fi
    if [[ " ${missing[*]} " == *" postgresql "* ]] && postgres_programs >/dev/null; then
        mapfile -t missing < <(printf '%s\n' "${missing[@]}" | grep -vx postgresql || true)
    fi
    ((${#missing[@]} == 0)) && return
    as_root true 2>/dev/null || fail "packages are missing; install them with: sudo apt-get install ${missing[*]}"
    say "Installing ${missing[*]}"
    as_root apt-get update -q >/dev/null || say "  apt-get update failed; trying with the package lists of the last one"
    as_root env DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends "${missing[@]}" ||
        fail "apt-get could not install: ${missing[*]}"
    postgres_programs >/dev/null || fail "Redoubt needs PostgreSQL 15 or later, and apt-get installed an older one"
}

# check_programs [PROGRAM...]: what the scripts need to run a program that is built already. Installs nothing.
check_programs() {
    local program
    for program in openssl curl awk setsid setpriv flock "$@"; do
        command -v "$program" >/dev/null || fail "$program is missing; install it with this system's package manager"
    done
    postgres_programs >/dev/null || fail "PostgreSQL 15 or later is missing; install it with this system's package manager"
}

# For each library that the program needs: its name, its name for pkg-config, and one of its headers.
LIBRARIES=(libuv:libuv:uv.h libpq:libpq:libpq-fe.h OpenSSL:openssl:openssl/ssl.h librdkafka:rdkafka:librdkafka/rdkafka.h
    zlib:zlib:zlib.h jemalloc:jemalloc:jemalloc/jemalloc.h OpenBLAS:openblas:cblas.h libarchive:libarchive:archive.h
    Expat:expat:expat.h LZ4:liblz4:lz4.h Snappy:snappy:snappy-c.h zstd:libzstd:zstd.h RE2:re2:re2/re2.h
    libidn2:libidn2:idn2.h xxHash:libxxhash:xxhash.h libmaxminddb:libmaxminddb:maxminddb.h
    libavro:avro-c:avro.h libpsl:libpsl:libpsl.h libcurl:libcurl:curl/curl.h ICU:icu-i18n:unicode/ucsdet.h
    ISA-L:libisal:isa-l/crc.h libsystemd:libsystemd:systemd/sd-daemon.h)

# Names all missing libraries at once. The build would fail at the first, which may be in its last minute.
check_libraries() {
    local compiler=${SWIFT%/*}/clang library name module header flags missing=()
    [[ -x $compiler ]] || compiler=$(command -v clang cc | head -n 1) || fail "a C compiler is missing; install clang"
    for library in "${LIBRARIES[@]}"; do
        IFS=: read -r name module header <<<"$library"
        read -ra flags <<<"$(pkg-config --cflags "$module" 2>/dev/null || true)"
        "$compiler" -E "${flags[@]}" -x c++ - <<<"#include <$header>" >/dev/null 2>&1 || missing+=("$name")
    done
    ((${#missing[@]} == 0)) || fail "install the development files of these libraries first: ${missing[*]}"
}

# Sets SWIFT to a toolchain on the path or in one of the usual places.
find_swift() {
    local candidate version
    SWIFT=
    for candidate in "$(command -v swift || true)" "${HOME:-/}/.local/share/swiftly/bin/swift" \
        /opt/swift/usr/bin/swift /usr/local/swift/usr/bin/swift; do
        [[ -n $candidate && -x $candidate ]] || continue
        # With --version it refuses the flags of speed_up_compilers.
        version=$(env -u ADDITIONAL_SWIFT_DRIVER_FLAGS "$candidate" --version 2>/dev/null) || continue
        version=$(sed -nE 's/.*Swift version ([0-9]+)\.([0-9]+).*/\1 \2/p' <<<"$version" | head -n 1)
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

# Where SwiftPM builds, from the repository's root. The tests' build has another folder.
BUILD_FOLDER=.build

# The file that names the sources of the chosen build, and the program that they made.
build_record() { echo "$REPOSITORY/.build/$BUILD.built"; }

hash_sources() { (cd "$REPOSITORY" && find Sources cluster console Package.swift VERSION -type f -print0 | sort -z | xargs -0 sha256sum | sha256sum); }

# build_program [OPTION...]: makes the chosen build of redoubt, or of what the options say, and records its sources. An edit
# during the build counts as a change.
build_program() {
    local sources
    sources=$(hash_sources)
    (($# > 0)) || set -- --product redoubt
    build "$@"
    echo "$sources $(stat -c '%s %y' "$REPOSITORY/.build/$BUILD/redoubt")" >"$(build_record)"
}

# strip_program FROM TO: for packages and images. It keeps what a node needs to log the reason and the place of a crash.
strip_program() {
    mkdir -p "${2%/*}"
    objcopy --strip-all --remove-section=.comment --compress-debug-sections=zlib \
        --keep-section=.debug_{abbrev,addr,info,line,line_str,ranges,rnglists,str,str_offsets} "$1" "$2"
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
        if [[ $BUILD == debug ]]; then
            say "Building redoubt without optimisation; the first time takes about 5 minutes on two cores"
        else
            say "Building redoubt; the first time takes 10 to 20 minutes on two cores. With --quick it takes about 5"
        fi
        build_program
    fi
    [[ -x $BINARY ]] || fail "there is no $BINARY"
}

# True if the program is there and its sources are as they were when it was built.
is_built() {
    [[ -x $BINARY ]] || return 1
    if [[ -r $(build_record) ]]; then
        [[ $(<"$(build_record)") == "$(hash_sources) $(stat -c '%s %y' "$BINARY")" ]]
    else
        # It was built by hand.
        [[ -z $(find "$REPOSITORY"/{Sources,console,Package.swift} -newercm "$BINARY" -print -quit) ]]
    fi
}

# build OPTION...: swift build in the chosen configuration, with its progress in one line. All that it prints goes to a log.
build() {
    local log=$REPOSITORY/$BUILD_FOLDER/build.log
    check_libraries
    mkdir -p "${log%/*}"
    (precompile_headers && run_swift_build "$@") 2>&1 | tee "$log" | show_progress && return
    if grep -qE 'error: .*(precompiled|PCH|AST file)' "$log"; then
        say "  This toolchain does not take the precompiled headers; building without them"
        (run_swift_build "$@") 2>&1 | tee "$log" | show_progress && return
    fi
    grep -E ' error: |^error: ' "$log" | sort -u | head -n 20 >&2 || true
    fail "the build failed; all that it printed is in $log"
}

run_swift_build() {
    cd "$REPOSITORY" && speed_up_compilers || return
    # With that variable Package.swift would leave most of a release unoptimised.
    if [[ $BUILD_FOLDER == .build ]]; then unset REDOUBT_TEST_BUILD; fi
    # An unoptimised build compiles file by file, so that a change costs little. The first one has nothing to keep, and
    # saves a third by compiling whole modules. A module returns to single files with its first change.
    if [[ $BUILD == debug && ! -e .build/debug.yaml ]]; then
        ADDITIONAL_SWIFT_DRIVER_FLAGS+=" -wmo -num-threads 2 -no-emit-module-separately-wmo"
    fi
    "$SWIFT" build -c "$BUILD" --scratch-path "$(realpath "$BUILD_FOLDER")" "$@"
}

# The BoringSSL of swift-nio-ssl has some 280 files of C++, and each parses the same standard headers: a tenth of the whole
# build. This parses them once, with SwiftPM's options, and has clang use the result wherever it is asked for C++17. The
# machine code is the same. A toolchain with other options refuses the result.
precompile_headers() {
    local folder=$BUILD_FOLDER/headers level=-O2
    [[ $BUILD == release ]] || level=-O0
    cd "$REPOSITORY" && mkdir -p "$folder" || return
    # A new date on this file would make SwiftPM compile all of BoringSSL again.
    [[ -s $folder/standard.h ]] ||
        printf '#include <%s>\n' algorithm array atomic iterator limits memory optional string_view utility >"$folder/standard.h"
    echo '-std=c++17 -include-pch <CFGDIR>/standard.pch' >"$folder/standard.cfg"
    if "${SWIFT%/*}/clang" -x c++-header -std=c++17 "$level" -fblocks -fPIC -D_GNU_SOURCE -D_POSIX_C_SOURCE=200112L -w \
        -fpch-instantiate-templates "$(realpath "$folder/standard.h")" -o "$folder/standard.pch"; then
        export CCC_OVERRIDE_OPTIONS="# s/^-std=c..17\$/--config=$folder/standard.cfg/"
    fi
}

# Through the environment, which SwiftPM does not compare, so that a plain `swift build` goes on with the same build. The
# compilers' output is the same: they only allocate with jemalloc, do not check their own intermediate code, and do not
# index the system's modules for editors.
speed_up_compilers() {
    local allocator
    allocator=$(pkg-config --variable=libdir jemalloc)/libjemalloc.so
    if [[ -r $allocator ]]; then export LD_PRELOAD=$allocator MALLOC_CONF=thp:always; fi
    export ADDITIONAL_SWIFT_DRIVER_FLAGS="-Xfrontend -sil-verify-none -Xfrontend -disable-llvm-verify -index-ignore-system-modules"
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
