# What jobs.sh and features.sh build for their clients. They source it after common.sh.
# It sets $work, a temporary directory, and $programs, a new directory that stays only if $PROGRAMS names it.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
programs=$(realpath "${PROGRAMS:-$work/programs}")
mkdir "$programs"

python_tools
npm_tools typescript client/typescript
typescript_modules=$node_modules

# add_libraries TREE DIR gives the clients in DIR the Python and TypeScript packages of TREE.
add_libraries() {
  local package=$2/node_modules/raftboard
  cp -R "$1/client/python/src" "$2/python"
  mkdir -p "$package"
  cp "$1/client/typescript/package.json" "$package"
  tsc -p "$1/client/typescript" --typeRoots "$typescript_modules/@types" --outDir "$package/dist"
}

# add_binary DIR puts $RAFTBOARD_BIN, or a fresh build, at DIR/raftboard.
add_binary() {
  if [ -n "${RAFTBOARD_BIN:-}" ]; then
    cp "$RAFTBOARD_BIN" "$1/raftboard"
  else
    go build -o "$1/raftboard" ./cmd/raftboard
  fi
}

# run_benchmark PROGRAM [ARGUMENT...] keeps the nodes from inheriting what was meant for the compiler.
run_benchmark() { env -u GOGC -u GOMEMLIMIT "$@"; }
