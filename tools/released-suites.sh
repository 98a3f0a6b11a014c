# Runs the Python and TypeScript tests of a release against nodes of this tree. tools/compat.sh sources this file, and says how to call it.
# LIBRARY is "released" for the release's own package, or "current" for that of this tree.

# unpack_suite LANGUAGE LIBRARY sets $suite to a tree of the release. The current sources take the place of the released ones,
# so that no test, and no program that a test starts, can find those by their path.
unpack_suite() {
  local other
  echo "-- the $1 tests of $number, on the $2 library (${SECONDS}s)" >&2
  suite=$scratch/$number-$1-$2
  unpack "$suite"
  [ "$2" = current ] || return 0
  rm -r "$suite/client/$1/src"
  cp -R "client/$1/src" "$suite/client/$1"
  for other in "${releases[@]:index}"; do
    edit "$other/python-library.sed" "$suite"/client/python/tests/*.py
    edit "$other/typescript-library.sed" "$suite"/client/typescript/test/*.ts
  done
}

# check_python LIBRARY FLAGS...
check_python() {
  has_faces || return 0
  local suite first_port=$((10000 + 1000 * index)) selection=()
  python_tools
  build_new
  unpack_suite python "$1"
  if [ "$1" = current ]; then
    first_port=$((first_port + 500))
  else
    selection=(-k 'not test_it_installs') # installing the released package tests nothing of this tree
  fi
  # CI runs several suites at once. They reserve no ports, so each gets a range of its own.
  sed -i.orig "s/randrange(20_000, 32_000)/randrange($first_port, $first_port + 500)/" "$suite/client/examples/faces/cluster.py"
  (cd "$suite/client/python" && RAFTBOARD_BIN=$COMPAT_NEW_BINARY python -m pytest -q -ra -p no:cacheprovider --disable-plugin-autoload \
    "${selection[@]}" "${@:2}")
}

# check_typescript LIBRARY [PATTERN] also compiles the release's tests and the examples of its page against the library's types.
check_typescript() {
  has_typescript || return 0
  local suite
  build_new
  unpack_suite typescript "$1"
  [ "$1" = released ] || cp client/typescript/*.json "$suite/client/typescript"
  # The release's script asks git for the earlier releases.
  GIT_DIR=$(git rev-parse --absolute-git-dir) RAFTBOARD_BIN=$COMPAT_NEW_BINARY "$suite/tools/typescript.sh" test "${@:2}"
}
