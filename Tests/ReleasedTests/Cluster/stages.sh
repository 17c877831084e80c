# shellcheck shell=bash
# What keep-upgraded and keep-recalling share: regular customers, and keeping a cluster at a stage of its upgrade. Sourced
# in the place of keeping.sh.

# shellcheck source=Tests/ReleasedTests/Cluster/keeping.sh
source "${BASH_SOURCE[0]%/*}/keeping.sh"

# shellcheck disable=SC2034 # for the scripts
REGULARS=(regular-{1..12})
# What every stage is asked.
questions=(/cluster /users/ines/profile /merchants/bakery/profile "/transactions?user_id=regular-"{1,2,3})

# send PROGRAM: posts a batch of the payments that this program of jq makes.
send() {
    jq -nc "$1" | type=application/x-ndjson request "$url/transactions/batch" --data-binary @- >/dev/null
}

# send_habits DAYS [MEMBERS]: four payments of each regular, from that many days ago on. MEMBERS is an object of jq, which
# may read $user and $visit. One payment is then labelled as a fraud.
send_habits() {
    # shellcheck disable=SC2016 # jq's variables
    send 'range(1; 5) as $visit | range(1; 13) as $number | "regular-\($number)" as $user | {
        user_id: $user, device_id: $user, amount: ($number + $visit), currency: "EUR", merchant: "Bakery",
        merchant_id: "bakery", location: "Berlin, DE", occurred_at: (now - ('"$1"' - $visit) * 86400 | todate)
    } + '"${2:-null}"
    "$BINARY" label "$(request "$url/transactions?user_id=regular-1" | jq -r '.transactions[0].transaction_id')" fraud
}

# last_entries NUMBER: prepares the states of nodes 2 and 3 that `pack` describes.
last_entries() {
    rm -f -- "$(node_directory 1)"/data/snapshots/kept/*
    "$BINARY" cluster snapshot --node 1
    dump 2
    dump 3
    order "later-$1" card-1 '"user_id":"ines"'
    request "$url/transactions/later-$1/outcome" -d '{"outcome":"declined","outcome_code":"51"}'
    request "$url/transactions/later-$1/label" -d '{"label":"fraud","source":"chargeback"}'
    approved lists add stolen_devices "phone-1$1"
    questions+=("/transactions/later-$1")
}

# keep_answers NAME [QUESTION...]: makes a stage's folder, with the digest and the answers to the common questions and these.
keep_answers() {
    local card
    mkdir -p "$output/$1"
    await /counters 'all(.counters[]; .filling | not)'
    {
        printf '%s\n' "${questions[@]}" "${@:2}"
        for card in card-1 card-6 card-regular-{1,2}; do counts_question "$card"; done
    } | ask "$output/$1/answers.json"
    keep_digest "$output/$1"
}

# keep_recalled NAME USER...: waits for the end of the recall, and adds these customers' profiles to a stage's folder.
keep_recalled() {
    await /cluster '.recall == null'
    printf '/users/%s/profile\n' "${@:2}" | ask "$work/recalled.json"
    # A later version may encode a sequence in its own way. The facts stay.
    jq --indent 1 'map_values(del(.sequence_digest))' "$work/recalled.json" >"$output/$1/answers-after-recall.json"
}
