# shellcheck shell=bash
# What every way of running a node writes into its node.yaml. Sourced, never run.

yaml_text() {
    local text=${1//\\/\\\\}
    printf '"%s"' "${text//\"/\\\"}"
}

# node_configuration NAME=VALUE...: prints the settings. `peer` and `url` are NUMBER=ADDRESS, once for each node. `own` is
# the directory with the node's certificate, if that is not `keys`. `data`, `health`, `join` and `log_level` are optional.
node_configuration() {
    local argument own
    local -A given=()
    local -a peers=() urls=()
    for argument; do
        case $argument in
        peer=*) peers+=("${argument#*=}") ;;
        url=*) urls+=("${argument#*=}") ;;
        *) given[${argument%%=*}]=${argument#*=} ;;
        esac
    done
    own=${given[own]:-${given[keys]}}
    echo "cluster_id: $(yaml_text "${given[cluster]}")"
    echo "node_id: ${given[node]}"
    if [[ -n ${given[data]:-} ]]; then echo "data_directory: $(yaml_text "${given[data]}")"; fi
    echo "peers:"
    for argument in "${peers[@]}"; do echo "  ${argument%%=*}: $(yaml_text "${argument#*=}")"; done
    if [[ -n ${given[join]:-} ]]; then join_section; fi
    echo "gateway:"
    echo "  listen: $(yaml_text "${given[listen]}")"
    if [[ -n ${given[health]:-} ]]; then echo "  health_listen: $(yaml_text "${given[health]}")"; fi
    echo "  certificate: $(yaml_text "$own/node.crt")"
    echo "  private_key: $(yaml_text "$own/node.key")"
    echo "  advertised_urls:"
    for argument in "${urls[@]}"; do echo "    ${argument%%=*}: $(yaml_text "${argument#*=}")"; done
    echo "tls:"
    echo "  certificate: $(yaml_text "$own/node.crt")"
    echo "  private_key: $(yaml_text "$own/node.key")"
    echo "  authority: $(yaml_text "${given[keys]}/ca.crt")"
    echo "postgres: $(yaml_text "${given[postgres]}")"
    echo "sealing_key: $(yaml_text "${given[keys]}/sealing.key")"
    echo "tokens:"
    echo "  hs256_secret: $(yaml_text "${given[keys]}/token.secret")"
    echo "  issuer: redoubt"
    if [[ -n ${given[log_level]:-} ]]; then echo "log_level: ${given[log_level]}"; fi
}

join_section() { printf 'cluster:\n  join: true\n'; }

# never_found_again FILE NUMBER HOST:PORT: with that other member. A founder that is alone in its configuration would found a
# second cluster of the same name after the loss of its data.
never_found_again() {
    ! grep -qE '^[^#]*\bjoin: true' "$1" || return 0
    printf '%s\n' "$(<"$1")" --- "# With an empty disk this node joins the others." "cluster: { join: true }" \
        "peers: { $2: \"$3\" }" | write_private "$1"
}
