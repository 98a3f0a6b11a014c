#!/usr/bin/env bash
# Usage: RAFTBOARD_TOKEN=… RAFTBOARD_CACERT=… curl_worker.sh URL...
# Turns the text of each item into upper case, until no item is ready. Before it completes an item,
# it prints the key and reads a line, so that the example can set its pace. Use </dev/null to run freely.
set -euo pipefail

urls=("$@")
node=0
lane=lane:$(od -An -N12 -tx1 /dev/urandom | tr -d ' \n')
calls=0

# post PATH BODY sets status and answer. Every try has the same key, so the board applies the call once.
post() {
  local key deadline=$((SECONDS + 60))
  printf -v key '%s:%012x' "$lane" $((++calls))
  while ((SECONDS < deadline)); do
    # The token goes through standard input, where ps does not show it.
    if answer=$(curl --silent --noproxy 127.0.0.1 --max-time 10 --cacert "$RAFTBOARD_CACERT" --write-out '%{http_code}' \
      --header @- --header "Idempotency-Key: $key" --header 'Content-Type: application/json' --data "$2" \
      "${urls[node]}/v1/boards/default/$1" <<<"Authorization: Bearer $RAFTBOARD_TOKEN"); then
      status=${answer: -3}
      [[ $status == 503 || $status == 429 ]] || return 0
    fi
    node=$(((node + 1) % ${#urls[@]}))
    sleep 0.1
  done
  fail "no node answered $1"
}

fail() {
  echo "$1: $answer" >&2
  exit 1
}

# field NAME prints a string of the answer. Use jq for strings that may contain escapes.
field() { [[ $answer =~ \"$1\":\"([^\"]*)\" ]] && echo "${BASH_REMATCH[1]}"; }

while true; do
  post claims '{"next":"claims/*","ttl_ms":300000}'
  [[ $(field outcome) != timeout ]] || exit 0
  [[ $status == 200 ]] || fail 'the claim was refused'
  field key
  read -r || true
  post "claims/$(field lease)/complete" "{\"result\":\"$(field input | tr a-z A-Z)\"}"
  [[ $status == 200 ]] || fail 'the result was refused'
done
