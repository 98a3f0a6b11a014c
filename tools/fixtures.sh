# Makes and checks the stored fixtures of the releases. tools/compat.sh sources this file, and says how to call it.
# go doc ./tools/e2e/compat/stored says what each fixture holds.

store_fixtures() {
  local part
  [ -n "${RELEASE:-}" ] || fail "name the release, as in RELEASE=${release_numbers[-1]} tools/compat.sh store"
  [ $# != 0 ] || set -- logs data
  mkdir -p "$fixtures"
  for part; do
    [[ $part =~ ^(logs|data)$ ]] || fail "$part is no part of the fixtures: name logs or data"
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

require_fixtures() {
  local name
  for name in logs-{short,long}.gob.zst {wal,boltdb,backup}.tar.gz; do
    [ -s "$fixtures/$name" ] || fail "release $number lacks the fixture $name: run RELEASE=$number tools/compat.sh store, and commit the files"
  done
}

# Logs and snapshots store the numbers of fields, and board files their names.
check_protocol() {
  packaged_tool buf 1.66.0 github.com/bufbuild/buf/cmd/buf
  git archive --output "$scratch/released.tar" "${releases[-1]}" buf.yaml '*.proto'
  buf breaking --against "$scratch/released.tar" --config '{"version":"v2","breaking":{"use":["WIRE_JSON"]}}' ||
    fail "these changes break the data or the clients of $newest: keep the numbers and names of its fields"
}

check_fixtures() {
  each_release require_fixtures
  check_protocol
  build_new
  python_tools
  go test -vet=off -tags compat -count 1 -parallel 6 "./$compat/stored"
  # Of the tests that are left out, one needs the recordings of a release, and go test ./... runs the other.
  go test -vet=off -tags compat -count 1 "./$compat/logs" -skip '^Test(ReleasedLogs|ShortStoredLogs)'
}
