# shellcheck shell=bash
# Kafka for the local cluster: brokers that are there, or mock brokers in a process of their own. Sourced by cluster/up,
# cluster/add, cluster/remove and cluster/container/init, after nodes.sh. What was chosen stands in $BASE/kafka.

# The names of topics and group; containers have theirs in .env. What a cluster was given stays its own, until `up --kafka`
# is run again.
kafka_defaults() {
    KAFKA_KIND=
    KAFKA_BROKERS=
    KAFKA_TOPIC=${REDOUBT_KAFKA_TOPIC:-payments}
    KAFKA_GROUP=${REDOUBT_KAFKA_GROUP:-redoubt-$(cat "$BASE/cluster-id" 2>/dev/null || true)}
    KAFKA_ALERTS_TOPIC=${REDOUBT_KAFKA_ALERTS_TOPIC:-alerts}
    KAFKA_DEAD_LETTER_TOPIC=${REDOUBT_KAFKA_DEAD_LETTER_TOPIC:-$KAFKA_TOPIC.dead-letters}
    KAFKA_WHEN_UNAVAILABLE=${REDOUBT_KAFKA_WHEN_UNAVAILABLE:-refuse}
    KAFKA_POSTS=${REDOUBT_KAFKA_POSTS:-log}
}
KAFKA_SETTINGS=(KIND BROKERS TOPIC GROUP ALERTS_TOPIC DEAD_LETTER_TOPIC WHEN_UNAVAILABLE POSTS)
KAFKA_PARTITIONS=12
KAFKA_SMALL_PARTITIONS=3

# Sets KAFKA_KIND and the others to what this cluster has; false if it has no Kafka.
read_kafka() {
    local name value setting
    kafka_defaults
    [[ -r $BASE/kafka ]] || return 1
    # The files of earlier versions don't name it.
    KAFKA_POSTS=topic
    while IFS='=' read -r name value; do
        for setting in "${KAFKA_SETTINGS[@]}"; do
            [[ $name == "$setting" ]] && printf -v "KAFKA_$setting" '%s' "$value"
        done
    done <"$BASE/kafka"
    [[ -n $KAFKA_KIND ]]
}

write_kafka() {
    local setting name
    for setting in "${KAFKA_SETTINGS[@]}"; do
        name=KAFKA_$setting
        echo "$setting=${!name}"
    done | write_private "$BASE/kafka"
}

check_kafka_settings() {
    local topic broker
    local -a brokers
    for topic in "$KAFKA_TOPIC" "$KAFKA_ALERTS_TOPIC" "$KAFKA_DEAD_LETTER_TOPIC"; do
        [[ $topic =~ ^[a-zA-Z0-9._-]{1,249}$ ]] || fail "\"$topic\" is no name of a topic"
    done
    [[ $KAFKA_GROUP =~ ^[a-zA-Z0-9._-]{1,249}$ ]] || fail "\"$KAFKA_GROUP\" is no name of a group"
    [[ $KAFKA_WHEN_UNAVAILABLE =~ ^(refuse|log)$ ]] || fail "REDOUBT_KAFKA_WHEN_UNAVAILABLE must be refuse or log"
    [[ $KAFKA_POSTS =~ ^(topic|log)$ ]] || fail "REDOUBT_KAFKA_POSTS must be topic or log"
    IFS=, read -ra brokers <<<"$KAFKA_BROKERS"
    for broker in "${brokers[@]}"; do
        [[ $broker =~ ^[a-zA-Z0-9.:_-]+:[0-9]{1,5}$ ]] || fail "\"$broker\" is no broker: host:port, commas between them"
    done
}

# --- Mock brokers ---

start_kafka_mock() {
    local directory=$BASE/kafka-mock end=$((SECONDS + 20))
    umask 077
    mkdir -p "$directory"
    rm -f "$directory/address"
    setsid nohup "$BINARY" kafka mock --topic "$KAFKA_TOPIC:$KAFKA_PARTITIONS" \
        --topic "$KAFKA_ALERTS_TOPIC:$KAFKA_SMALL_PARTITIONS" \
        --topic "$KAFKA_DEAD_LETTER_TOPIC:$KAFKA_SMALL_PARTITIONS" \
        --address-file "$directory/address" >>"$directory/log" 2>&1 </dev/null 9>&- &
    echo $! >"$directory/pid"
    await_program $! "$directory/address"
    until [[ -s $directory/address ]]; do
        if ((SECONDS >= end)) || ! find_kafka_mock; then
            tail -n 15 "$directory/log" >&2
            fail "the mock brokers do not start; their log is $directory/log"
        fi
        pause 0.05
    done
    KAFKA_BROKERS=$(<"$directory/address")
    say "  started mock brokers: $KAFKA_BROKERS"
}

stop_kafka_mock() {
    if find_kafka_mock; then stop_process "the mock brokers" "$PID" TERM 10; fi
}

# --- What the nodes are told ---

kafka_section() {
    local broker
    local -a brokers
    IFS=, read -ra brokers <<<"$KAFKA_BROKERS"
    echo "kafka:"
    echo "  brokers:"
    for broker in "${brokers[@]}"; do echo "    - \"$broker\""; done
    echo "  topic: \"${KAFKA_TOPIC:?}\""
    echo "  alerts_topic: \"${KAFKA_ALERTS_TOPIC:?}\""
    echo "  dead_letter_topic: \"${KAFKA_DEAD_LETTER_TOPIC:?}\""
    echo "  group: \"${KAFKA_GROUP:?}\""
    echo "  when_unavailable: ${KAFKA_WHEN_UNAVAILABLE:?}"
    # The node's default is topic.
    if [[ ${KAFKA_POSTS:-topic} != topic ]]; then echo "  posts: $KAFKA_POSTS"; fi
}

# write_kafka_section N: the node's configuration says what $BASE/kafka says. False if it did already.
write_kafka_section() {
    local file new
    file=$(node_directory "$1")/node.yaml
    # A section ends where the next one begins. That of extra.yaml follows in a document of its own, and adds to it.
    new=$(awk '/^[^ #]/ { inside = /^(kafka:|--- # kafka)/ } !inside' "$file" && kafka_section) || fail "$file cannot be read"
    if grep -qs '^kafka:' "$BASE/extra.yaml"; then
        new+=$'\n--- # kafka\n'$(awk '/^[^ #]/ { inside = /^kafka:/ } inside' "$BASE/extra.yaml")
    fi
    [[ $new != "$(<"$file")" ]] || return 1
    printf '%s\n' "$new" | write_private "$file"
}

# --- Setting it up ---

# set_up_kafka WANTED: WANTED is what `up --kafka` was given, or nothing for what this cluster has. Starts mock brokers if
# they are needed, makes topics that others lack, and writes everything down.
set_up_kafka() {
    local wanted=$1 kind brokers topic posts number is_new=
    read_kafka || [[ -n $wanted ]] || return 0
    kind=$KAFKA_KIND brokers=$KAFKA_BROKERS topic=$KAFKA_TOPIC posts=$KAFKA_POSTS
    if [[ -n $wanted ]]; then
        # A cluster keeps its group, which the brokers' permissions may name.
        REDOUBT_KAFKA_GROUP=${REDOUBT_KAFKA_GROUP:-$KAFKA_GROUP} kafka_defaults
        KAFKA_POSTS=${REDOUBT_KAFKA_POSTS:-$posts}
        KAFKA_KIND=brokers KAFKA_BROKERS=$wanted
        if [[ $wanted == mock ]]; then KAFKA_KIND=mock KAFKA_BROKERS=$brokers; fi
    fi
    say "Preparing Kafka"
    if [[ $KAFKA_KIND == mock ]]; then
        # Mock brokers have the topics that they were started with.
        [[ $kind == mock && $topic == "$KAFKA_TOPIC" ]] || stop_kafka_mock
        if find_kafka_mock; then
            say "  mock brokers run: $KAFKA_BROKERS"
        else
            start_kafka_mock
            is_new=1
        fi
        check_kafka_settings
    else
        check_kafka_settings
        stop_kafka_mock
        make_kafka_topics
        [[ $brokers == "$KAFKA_BROKERS" ]] || is_new=1
    fi
    write_kafka
    if [[ -n $kind && -n $is_new && $topic == "$KAFKA_TOPIC" ]]; then tell_of_another_kafka "$kind"; fi
    for number in "${NODES[@]}"; do
        write_kafka_section "$number" || continue
        note_new_configuration "$number"
    done
}

make_kafka_topics() {
    local topic partitions=$KAFKA_PARTITIONS
    if grep -qs '^kafka:' "$BASE/extra.yaml"; then local -x REDOUBT_KAFKA_CONFIG=$BASE/extra.yaml; fi
    for topic in "$KAFKA_TOPIC" "$KAFKA_ALERTS_TOPIC" "$KAFKA_DEAD_LETTER_TOPIC"; do
        "$BINARY" kafka topic "$topic" --brokers "$KAFKA_BROKERS" --create --partitions "$partitions" --json \
            >/dev/null || fail "the topic $topic is neither there nor can it be made; are the brokers $KAFKA_BROKERS?"
        partitions=$KAFKA_SMALL_PARTITIONS
    done
}

tell_of_another_kafka() {
    local other=$KAFKA_TOPIC-2
    [[ $KAFKA_TOPIC =~ ^(.*)-([0-9]+)$ ]] && other=${BASH_REMATCH[1]}-$((BASH_REMATCH[2] + 1))
    if [[ $1 == mock && $KAFKA_KIND == mock ]]; then
        say "  ATTENTION: the earlier mock brokers and their records are gone. The new ones are another Kafka cluster."
    else
        say "  ATTENTION: the brokers have changed. This matters if they are another Kafka cluster."
    fi
    cat <<TEXT
  The ledger keeps the payments from $KAFKA_TOPIC, but its offsets do not fit another Kafka cluster. Partitions that it
  has read stop with the alarm other_cluster. Either set their offsets (POST /pipeline/reset; docs/integrate/kafka.md,
  "When a partition stops"), or use a new topic:
    REDOUBT_KAFKA_TOPIC=$other cluster/up --no-sample --kafka ${KAFKA_KIND/#brokers/$KAFKA_BROKERS}
  or start over: cluster/down --wipe.
TEXT
}

# Part of the summary of `up`.
tell_of_kafka() {
    local mock=
    read_kafka || return 0
    [[ $KAFKA_KIND != mock ]] || mock="MOCK brokers, not Kafka; their records are lost when they end: "
    say "Kafka: $mock$KAFKA_BROKERS"
    say "  redoubt kafka produce --records 1000 --rate 200 --window 5000 puts made-up payments on the topic $KAFKA_TOPIC."
    say "  For a cluster that has payments, such as the sample, add --yes."
    say
}
