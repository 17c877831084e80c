# shellcheck shell=bash
# Installs kustomize for cluster/check-deployment and Tests/kubernetes/run. Sourced after cluster/lib.sh.

KUBERNETES_TOOLS=$REPOSITORY/.build/kubernetes

# Sets KUSTOMIZE. False if it is not installed and there is no micromamba.
find_kustomize() {
    local version=5.8.1
    KUSTOMIZE=$KUBERNETES_TOOLS/kustomize-$version
    [[ ! -x $KUSTOMIZE ]] || return 0
    command -v micromamba >/dev/null || return 1
    micromamba create --quiet --yes --root-prefix "$KUBERNETES_TOOLS/mamba" --name kustomize --channel conda-forge \
        "kustomize=$version" >/dev/null || fail "micromamba could not install kustomize $version"
    cp "$KUBERNETES_TOOLS/mamba/envs/kustomize/bin/kustomize" "$KUSTOMIZE.new" && mv "$KUSTOMIZE.new" "$KUSTOMIZE"
    rm -rf -- "$KUBERNETES_TOOLS/mamba"
}
