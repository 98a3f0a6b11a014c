#!/usr/bin/env bash
# Follows the README as the user of tools/newcomer.sh, and compares the output with what the page shows. It needs root.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh

# The script has the blocks in their order, with what the text beside a program says to do. Other steps run the tests.
write_script() {
  awk '
    /^```/ && !inside {
      inside = 1
      language = substr($0, 4)
      if (language == "python") print "cat >worker.py <<\\PROGRAM"
      if (language == "js") print "(\nmkdir ~/project\ncd ~/project\ncat >worker.mjs <<\\PROGRAM"
      next
    }
    /^```/ {
      if (language == "python") print "PROGRAM\nPYTHONPATH=client/python/src python3 worker.py"
      if (language == "js") print "PROGRAM\ncp \"$1\" .\nnpm install ./raftboard-*.tgz\nnode worker.mjs\n)"
      inside = 0
    }
    inside && language ~ /^(sh|python|js)$/ && $0 != "go test ./..."
  ' README.md
  echo wait
}

# Besides the text blocks, these are the verdict of the demo, and what the two programs print.
expected_lines() {
  awk '
    /^```/ { inside = 0 }
    inside || /^(completed twice|lost)  /
    /^```text$/ { inside = 1 }
    /^```python$/ { print "3" }
    /^```js$/ { print "HELLO" }
  ' README.md
}

squeeze() { sed -E 's/ +/ /g; s/^ | $//g'; }

# The lines must come in order. In them, … stands for what varies.
check_output() {
  local expected pattern line
  while IFS= read -r expected <&3; do
    pattern=$(sed 's/[][\\*?]/\\&/g; s/…/*/g' <<<"$expected")
    while IFS= read -r line; do
      if [[ $line == $pattern ]]; then continue 2; fi
    done
    echo "the README promises this line, which is missing above or out of order: $expected" >&2
    return 1
  done 3< <(expected_lines | squeeze) < <(squeeze <"$1")
}

work=$(mktemp -d -p /tmp)
trap 'rm -rf "$work"' EXIT
tools/typescript.sh pack "$work" >/dev/null # the user has no network for npm ci
write_script >"$work/readme.sh"
chmod -R a+rX "$work"
python_tools
interpreters=${PATH%%:*}
go list -export ./cmd/raftboard >/dev/null # compiles into the caller's cache, unless the step build has

tools/newcomer.sh --read "${interpreters%/bin}" PATH="$interpreters:$(go env GOROOT)/bin:/usr/bin:/bin" \
  npm_config_offline=true npm_config_update_notifier=false RAFTBOARD_TIMEOUT=1m \
  timeout --verbose 10m sh -e "$work/readme.sh" "$work"/raftboard-*.tgz </dev/null 2>&1 | tee "$work/output"
check_output "$work/output"
