# Makes and checks the stored fixtures of the releases. tools/compat.sh sources this file, and says how to call it.
# go doc ./internal/e2e/compat/stored says what each fixture holds.

api_tools() {
  packaged_tool buf 1.66.0 github.com/bufbuild/buf/cmd/buf
  # If a newer apidiff cannot read the stored files, run tools/compat.sh store api for each release.
  go_tool apidiff 0.0.0-20261014143641-f0251eb4aa3e golang.org/x/exp/cmd/apidiff
  python_tools
  npm_tools typescript client/typescript
}

typescript_api() { NODE_MODULES=$node_modules python -B "$compat/stored/typescript_api.py" "$@"; }

# describe_commands TREE adds a file to the tree's own main package, because no help shows the hidden commands and flags.
describe_commands() {
  printf '{"Replace": {"cmd/raftboard/describe.go": "%s"}}' "$PWD/$testdata/commands/describe.go" >"$scratch/overlay.json"
  go run -C "$1" -overlay "$scratch/overlay.json" ./cmd/raftboard | LC_ALL=C sort -u
}

store_fixtures() {
  local part
  [ -n "${RELEASE:-}" ] || fail "name the release, as in RELEASE=${release_numbers[-1]} tools/compat.sh store"
  [ $# != 0 ] || set -- logs data api
  mkdir -p "$fixtures"
  for part; do
    [[ $part =~ ^(logs|data|api)$ ]] || fail "$part is no part of the fixtures: name logs, data or api"
    "store_$part"
  done
}

store_logs() {
  record_once
  go run "./$testdata/samplelogs" "$recordings" "$fixtures"
}

# A worker tells the board its host's name, so the release runs under a name that belongs to no machine.
store_data() {
  once "$binary" build
  python_tools
  unshare --map-root-user --uts sh -ec 'hostname fixture; exec "$@"' sh \
    env -i PATH="$PATH" PYTHONPATH="$old/client/python/src" "$compat/stored/make.sh" "$binary" "$(old_level)" "$fixtures"
}

store_api() {
  api_tools
  (cd "$old" && apidiff -m -w "$scratch/go.zip" raftboard)
  go run "./$testdata/trimapi" "$scratch/go.zip" >"$fixtures/go.zip"
  buf build "$old" --exclude-source-info -o - | gzip -9n >"$fixtures/protocol.binpb.gz"
  describe_commands "$old" | gzip -9n >"$fixtures/commands.txt.gz"
  has_faces || return 0
  python -B "$compat/stored/python_api.py" describe "$old/client/python/src" | gzip -9n >"$fixtures/python.json.gz"
  ! has_typescript || typescript_api describe "$old/client/typescript" | gzip -9n >"$fixtures/typescript.json.gz"
  once "$binary" build
  (RAFTBOARD_BIN=$binary && store_routes_and_tools)
}

store_routes_and_tools() {
  local url toolsets
  start_node
  url=$(grep -m 1 -oE 'http://127\.0\.0\.1:[0-9]+' "$work/node.log")
  curl -fsS --noproxy '*' "$url/openapi.json" | gzip -9n >"$fixtures/openapi.json.gz"
  for toolsets in '' '?toolsets='{phases,transcript,all}; do
    curl -fsS --noproxy '*' "$url/mcp$toolsets" -H 'Raftboard-As: w1' -H 'Content-Type: application/json' \
      -H 'Accept: application/json, text/event-stream' -d '{"jsonrpc":"2.0","id":1,"method":"tools/list"}' |
      sed '/^event: /d; s/^data: //' | jq --arg path "/mcp$toolsets" '{($path): .}'
  done | jq --slurp --compact-output add | gzip -9n >"$fixtures/tools.json.gz"
}

require_fixtures() {
  local name names=(logs-{short,long}.gob.zst {wal,boltdb,backup}.tar.gz go.zip protocol.binpb.gz commands.txt.gz)
  ! has_faces || names+=({python,openapi,tools}.json.gz)
  ! has_typescript || names+=(typescript.json.gz)
  for name in "${names[@]}"; do
    [ -s "$fixtures/$name" ] || fail "release $number lacks the fixture $name: run RELEASE=$number tools/compat.sh store, and commit the files"
  done
}

check_api() {
  each_release require_fixtures
  api_tools
  apidiff -m -w "$scratch/new.zip" raftboard
  buf build -o "$scratch/new.binpb"
  describe_commands . >"$scratch/commands.txt"
  python -B "$compat/stored/python_api.py" describe client/python/src >"$scratch/python.json"
  typescript_api describe client/typescript >"$scratch/typescript.json"
  gunzip <"$testdata/releases/0.5.0/typescript.json.gz" | typescript_api prove
  each_release compare_api
}

compare_api() {
  local changes=$scratch/changes
  # apidiff exits with 0 whatever it finds, and names each internal package that it ignores. MaxLevel is meant to rise.
  # An internal package may move, because no program outside the module can name its path.
  apidiff -m -incompatible "$fixtures/go.zip" "$scratch/new.zip" 2>&1 | sed -E '
    /^Ignoring internal package/d
    /^- \.\/fsm(\/pb)?\.MaxLevel: value changed/d
    s#raftboard/([a-z0-9]+/)*internal/([a-z0-9]+/)*#internal/#g
    /: changed from (.*internal\/.*) to \1$/d
    s/^- /Go: /' >"$changes" || fail "$(cat "$changes")"
  gunzip <"$fixtures/commands.txt.gz" | sed -f "$testdata/commands/widened.sed" | LC_ALL=C sort |
    LC_ALL=C comm -23 - "$scratch/commands.txt" | sed 's/^/This is no longer true: /' >>"$changes"
  ! has_faces || gunzip <"$fixtures/python.json.gz" | python -B "$compat/stored/python_api.py" compare "$scratch/python.json" >>"$changes"
  ! has_typescript || gunzip <"$fixtures/typescript.json.gz" | typescript_api compare "$scratch/typescript.json" >>"$changes"
  cat "$changes" >&2
  # FILE is the strictest set of rules. Unlike WIRE_JSON it also notices a deleted RPC or message.
  if ! buf breaking "$scratch/new.binpb" --against "$fixtures/protocol.binpb.gz" --config '{"version":"v2","breaking":{"use":["FILE"]}}' || [ -s "$changes" ]; then
    fail "these changes break programs written against $number: keep the old names and add new ones beside them"
  fi
  echo "the names, flags and protocol of $number are kept"
}

check_fixtures() {
  check_api
  build_new
  go test -vet=off -tags compat -count 1 -parallel 6 "./$compat/stored"
  # Of the tests that are left out, two need the build of a release, and go test ./... runs the third.
  go test -vet=off -tags compat -count 1 "./$compat/logs" "./$compat/faces" -skip '^Test(BothNodes|ReleasedLogs|ShortStoredLogs)'
}
