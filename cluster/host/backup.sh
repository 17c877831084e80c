# shellcheck shell=bash
# The backup of a host's node. Sourced by cluster/host/setup, after node.sh.
#
# The file backup-target has the target, and backup-s3 a bucket's region and endpoint, a line each.
# An invitation carries both. The file backup-pending exists until the node runs with them, so the next run finishes one
# that was interrupted.

BACKUP_FILES=(backup-target backup-s3)
BACKUP_MARK='# Written by redoubt setup --backup.'

is_bucket() { [[ $1 == s3://* ]]; }
as_node() { (cd / && exec setpriv --reuid=redoubt --regid=redoubt --init-groups -- "$@"); }
has_backup() { grep -qE '^[^#]*\bbackup"?:' "$BASE/node.yaml"; }

refuse_second_backup() {
    if [[ -e $BASE/node.yaml && ! -e $BASE/backup-target ]] && has_backup; then
        fail "$BASE/node.yaml has a section backup that this command has not made; change it there, or remove it"
    fi
}

# Fails unless this host can take the target of --backup. Writes nothing.
check_backup_target() {
    [[ -n $SETUP_BACKUP ]] || return 0
    refuse_second_backup
    if is_set_up && [[ ! -s $KEYS/ca.key ]]; then
        fail "all nodes need the same backup key: give --backup on the first host, then invite this one and join again"
    fi
    if is_bucket "$SETUP_BACKUP"; then
        [[ -z ${AWS_SESSION_TOKEN:-} ]] || fail "AWS_SESSION_TOKEN is set, and a node needs credentials that last"
        [[ -s $KEYS/s3-credentials || (-n ${AWS_ACCESS_KEY_ID:-} && -n ${AWS_SECRET_ACCESS_KEY:-}) ]] ||
            fail "a bucket needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or a profile in $KEYS/s3-credentials"
        return
    fi
    SETUP_BACKUP=$(realpath -m -- "$SETUP_BACKUP")
    [[ $SETUP_BACKUP/ != /@(home|root|tmp|var/tmp|dev|run/user)/* ]] ||
        fail "the service can't see $SETUP_BACKUP; choose a folder outside /home, /root, /tmp, /var/tmp and /dev"
    [[ ! -e $SETUP_BACKUP || -d $SETUP_BACKUP ]] || fail "$SETUP_BACKUP is no folder"
}

# An empty folder is handed to the node. What has other files is left to the operator.
make_backup_folder() {
    if [[ ! -e $1 || -z $(find "$1" -mindepth 1 -maxdepth 1 ! -name lost+found -print -quit) ]]; then
        as_node test -w "$1" || install -d -m 700 -o redoubt -g redoubt -- "$1" || true
    fi
    as_node test -w "$1" -a -r "$1" || fail "the user redoubt can't write to $1. Name a new folder in it, or if it has only Redoubt's backups: chown -R redoubt: $(printf %q "$1")"
    if [[ $(stat -c %d -- "$1") == $(stat -c %d /var/lib/redoubt) ]]; then
        say "Warning: $1 is on the disk of the node's data, so this backup does not survive the loss of that disk."
    fi
}

# Sets REGION and ENDPOINT to what is recorded. Either may be empty.
read_bucket() {
    REGION='' ENDPOINT=''
    if [[ -s $BASE/backup-s3 ]]; then { read -r REGION && read -r ENDPOINT; } <"$BASE/backup-s3"; fi
}

# Tries the bucket first, so that settings which work are not replaced. What the variables don't say stays as it is.
record_bucket() {
    local answer region=${AWS_REGION:-${AWS_DEFAULT_REGION:-}} endpoint=${AWS_ENDPOINT_URL_S3:-${AWS_ENDPOINT_URL:-}}
    read_bucket
    if [[ -n $region$endpoint ]]; then REGION=$region ENDPOINT=$endpoint; fi
    answer=$(env AWS_CONFIG_FILE="$KEYS/s3-credentials" ${REGION:+"AWS_REGION=$REGION"} ${ENDPOINT:+"AWS_ENDPOINT_URL=$ENDPOINT"} \
        "$BINARY" backup list --from "$SETUP_BACKUP" --key "$KEYS/backup.key" --patience 0 2>&1) ||
        [[ $answer == *@(has no full backup|choose with --cluster|wrong backup key)* ]] ||
        fail "$SETUP_BACKUP can't be used, and the backup stays as it is: ${answer#Error: }"
    printf '%s\n' "$REGION" "$ENDPOINT" | write_private "$BASE/backup-s3"
    [[ -n ${AWS_ACCESS_KEY_ID:-} && -n ${AWS_SECRET_ACCESS_KEY:-} ]] || return 0
    printf '[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n' "$AWS_ACCESS_KEY_ID" "$AWS_SECRET_ACCESS_KEY" |
        write_private "$KEYS/s3-credentials"
}

# Records the target of --backup.
record_backup() {
    [[ -n $SETUP_BACKUP ]] || return 0
    make_secret backup.key 32 "$BASE/backup-target"
    if is_bucket "$SETUP_BACKUP"; then record_bucket; else make_backup_folder "$SETUP_BACKUP"; fi
    : >"$BASE/backup-pending"
    echo "$SETUP_BACKUP" | write_private "$BASE/backup-target"
}

# check_invited_backup FOLDER: that of the invitation. Any node may come to back up, so all must reach the same files.
check_invited_backup() {
    local target backups
    [[ -s $1/backup-target ]] || return 0
    refuse_second_backup
    target=$(<"$1/backup-target")
    ! is_bucket "$target" || return 0
    backups=$target/$(<"$1/cluster-id")
    [[ -d $backups ]] ||
        fail "the cluster backs up to $target, and this host does not see its files there. Mount that folder, or move the backup to a bucket: redoubt setup --backup on the first host"
    make_user
    as_node test -w "$backups" ||
        fail "the user redoubt can't write to $backups; it needs the same number as on the first host: usermod --uid $(stat -c %u -- "$backups") redoubt"
}

# record_invited_backup FOLDER
record_invited_backup() {
    local name
    [[ -s $1/backup-target ]] || return 0
    : >"$BASE/backup-pending"
    [[ -s $KEYS/backup.key ]] || write_private "$KEYS/backup.key" <"$1/backup.key"
    if [[ -s $1/s3-credentials ]]; then write_private "$KEYS/s3-credentials" <"$1/s3-credentials"; fi
    for name in "${BACKUP_FILES[@]}"; do
        if [[ -e $1/$name ]]; then write_private "$BASE/$name" <"$1/$name"; fi
    done
}

backup_line() {
    local target more=''
    target=$(<"$BASE/backup-target")
    if [[ -e $BASE/own-postgres ]]; then more+=", scratch_postgres: $(yaml_text "$(own_database redoubt_scratch)")"; fi
    if is_bucket "$target"; then
        read_bucket
        more+=", s3: { credentials: $(yaml_text "$KEYS/s3-credentials")"
        more+="${REGION:+, region: $(yaml_text "$REGION")}${ENDPOINT:+, endpoint: $(yaml_text "$ENDPOINT")} }"
    fi
    echo "backup: { target: $(yaml_text "$target"), key: $(yaml_text "$KEYS/backup.key")$more } $BACKUP_MARK"
}

# The first line of node.yaml, so that whatever the operator writes below has the last word.
configure_backup() {
    local line target override=/etc/systemd/system/redoubt.service.d/backup.conf
    [[ -e $BASE/backup-target ]] || return 0
    target=$(<"$BASE/backup-target")
    # In every run, because a host that comes back from a copy of $BASE lacks it.
    if is_bucket "$target"; then
        rm -f "$override"
    else
        printf '%s\n' "$BACKUP_MARK" '[Unit]' After=remote-fs.target '[Service]' "ReadWritePaths=\"-$target\"" |
            install -D -m 644 /dev/stdin "$override"
    fi
    line=$(backup_line)
    if [[ ! -e $BASE/backup-pending ]] || grep -qxF -- "$line" "$BASE/node.yaml"; then return 0; fi
    {
        printf '%s\n---\n' "$line"
        if [[ $(head -n 1 "$BASE/node.yaml") == *"$BACKUP_MARK" ]]; then tail -n +3 "$BASE/node.yaml"; else cat "$BASE/node.yaml"; fi
    } | replace_configuration "correct the target or $BASE/node.yaml"
    : >"$BASE/restart-pending"
}

# report_backup MEMBERS: when the node runs.
report_backup() {
    if ! has_backup; then
        say "Warning: nothing is backed up. On the first host run: redoubt setup --backup FOLDER, or --backup s3://BUCKET"
    elif [[ -e $BASE/backup-pending && -s $KEYS/ca.key && $1 == *' '* ]]; then
        say "The other hosts need this backup too: invite each of them again, and join again. Then run: redoubt backup now"
    elif [[ -e $BASE/backup-pending && -s $KEYS/ca.key ]]; then
        say "Making the first backup"
        "$BINARY" backup now >/dev/null || fail "the node runs, but has no backup. Correct the cause, and run this command again"
    fi
    rm -f "$BASE/backup-pending"
}
