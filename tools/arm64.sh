#!/usr/bin/env bash
# Checks under Debian's qemu-user-static that a node on arm64 decides and stores exactly what a node on amd64 does.
# The releases recorded their logs, digests and data on amd64. The tests run $RAFTBOARD_ARM, or build it if that is not set.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh
debian_packages qemu-user-static

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
binary=$(realpath "${RAFTBOARD_ARM:-$work/raftboard-arm64}")
[ -n "${RAFTBOARD_ARM:-}" ] || GOARCH=arm64 go build -o "$binary" ./cmd/raftboard

# On arm64, Go computes x*y+z with one rounding instead of two. A replay notices that only if its numbers happen to show it.
# math.FMA rounds alike everywhere. The package insight only answers questions, so its last digits reach no state.
echo "-- the state machine has no fused multiplication"
explicit=$(git grep -nF 'math.FMA(' fsm | cut -d: -f1,2 | tr '\n' ' ')
go tool objdump -s '^raftboard/fsm' "$binary" | awk -v explicit="$explicit" '
  $1 == "TEXT" { name = $2 }
  $4 ~ /^FMUL/ { seen = 1 }
  name ~ /^raftboard\/fsm\/insight\./ || index(explicit, "/" $1 " ") { next }
  $4 ~ /^FN?M(ADD|SUB)/ { print $1 ": write float64(x*y) + z in " name; failed = 1 }
  END {
    if (!seen) print "the disassembly shows no multiplication: correct tools/arm64.sh"
    exit failed || !seen
  }'

echo "-- the stored logs of each release, and the golden scripts of this tree"
GOARCH=arm64 go test -exec qemu-aarch64-static -vet=off -count 1 -timeout 40m -tags compat -run 'StoredLogs|GoldenAnswers' \
  ./tools/e2e/compat/logs ./fsm

echo "-- the data directories and backups of each release"
# Only the node is emulated, because the test runs many hundreds of commands, and each would take seconds to start.
go build -o "$work/raftboard-native" ./cmd/raftboard
cat >"$work/raftboard" <<SCRIPT
#!/usr/bin/env bash
if [ "\$1" = demo-node ]; then exec qemu-aarch64-static ${binary@Q} "\$@"; fi
exec ${work@Q}/raftboard-native "\$@"
SCRIPT
chmod +x "$work/raftboard"
python_tools
COMPAT_NEW_BINARY=$work/raftboard go test -vet=off -count 1 -timeout 40m -tags compat -parallel 2 ./tools/e2e/compat/stored
