#!/usr/bin/env bash
# Checks the Python code. The tests run $RAFTBOARD_BIN, or build the program if that is not set.
# The tests for Windows run under Wine, with $RAFTBOARD_EXE in the same way.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh

run_tests() {
  cd client/python
  unset RAFTBOARD_PROFILE
  export RAFTBOARD_CONFIG_DIR=/dev/null # so that no test finds the developer's profiles
  exec python -m pytest -p no:cacheprovider --disable-plugin-autoload "$@"
}

case ${1:-} in
lint)
  python_tools
  git ls-files -z '*.py' | xargs -0 ruff check --no-cache
  git ls-files -z '*.py' | xargs -0 ruff format --no-cache --diff
  mypy --strict --cache-dir "$cache/mypy" client/python/{src/raftboard,backend,tests/typed_usage.py} client/examples/faces
  for system in win32 darwin; do # without the module for LangGraph, whose imports take long to check
    mypy --strict --platform "$system" --cache-dir "$cache/mypy-$system" client/python/{src/raftboard/__init__.py,backend}
  done
  ;;
test | free-threaded)
  if [ "$1" = test ]; then python_tools; else free_threaded_python; fi
  work=$(mktemp -d) # workers keep refused results there
  trap 'rm -rf "$work"' EXIT
  (TMPDIR=$work run_tests "${@:2}")
  ;;
windows)
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  windows_program "$work"
  cache_windows_bytecode
  cd client/python
  # Without a terminal, Python uses the code page of Windows for its streams, as it does in a service.
  RAFTBOARD_BIN=Z:$work/raftboard.exe ../../tools/wine.sh run \
    python -m pytest -p no:cacheprovider --disable-plugin-autoload -ra "${@:2}" </dev/null 2>&1 | cat
  ;;
models)
  conda_tools models python=3.11.17 pytest=9.1.1 langgraph=1.1.3 langgraph-checkpoint=4.0.1 \
    openai=2.29.0 anthropic=1.4.0 langchain-openai=1.1.11
  run_tests tests/model_answers.py "${@:2}"
  ;;
*)
  echo "usage: tools/python.sh lint | test|free-threaded|windows|models [PYTEST ARGUMENTS]" >&2
  exit 2
  ;;
esac
