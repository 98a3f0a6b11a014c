# Shared by the scripts of this directory, which source it from the root of the repository.

# The released commits, oldest first. The data of each must open, and the programs of the newest must keep working. Lint begins after the first.
releases=(0e6eedc c093288 ba2b6814 8d589a3a be96e021 06c4429d)
release_numbers=(0.1.0 0.2.0 0.3.0 0.4.0 0.5.0 0.6.0)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/raftboard-tools

for release in "${releases[@]}"; do
  if ! git cat-file -e "$release^{commit}" 2>/dev/null; then
    echo "commit $release is not in this clone: run git fetch --unshallow" >&2
    exit 1
  fi
done

# go_tool NAME VERSION PACKAGE builds a program once and puts it on PATH.
go_tool() {
  local bin=$cache/$1-$2/bin
  [ -x "$bin/$1" ] || GOBIN=$bin go install "$3@v$2"
  PATH=$bin:$PATH
}

# packaged_tool is go_tool for a program that conda-forge has. Its package saves minutes of building.
packaged_tool() {
  if [ ! -x "$cache/$1-$2/bin/$1" ] && command -v micromamba >/dev/null; then
    micromamba create --quiet --yes --prefix "$cache/$1-$2" --override-channels --channel conda-forge "$1=$2" ||
      echo "micromamba did not install $1 $2: building it with Go instead" >&2
  fi
  go_tool "$@"
}

# python_tools puts Python, its checkers, the libraries that we test against, and Node on PATH.
python_tools() {
  conda_tools python python=3.11.17 pip=26.2.1 pytest=9.1.1 ruff=0.16.9 mypy=2.3.0 \
    langgraph=1.1.3 langgraph-checkpoint=4.0.1 mcp=1.28.1 nodejs=26.10.0 opentelemetry-api=1.44.0 opentelemetry-sdk=1.44.0
}

# free_threaded_python puts Python without the GIL first on PATH, with pip and pytest. conda-forge has no LangGraph for it.
free_threaded_python() { conda_tools free-threaded python-freethreading=3.14.3 python=3.14.7 pip=26.2.1 pytest=9.1.1; }

# node_tools puts the major version of Node.js on PATH that the TypeScript client requires, unless that is there already.
node_tools() { [[ $(node --version 2>/dev/null) == v26.* ]] || conda_tools node nodejs=26.10.0; }

# s3_tools puts SeaweedFS and rclone on PATH.
s3_tools() { conda_tools s3 seaweedfs=4.18 rclone=1.73.3; }

# conda_tools NAME PACKAGE... installs packages from conda-forge once and puts their programs on PATH.
conda_tools() {
  local packages=("${@:2}")
  local prefix program
  prefix=$cache/$1-$(cksum <<<"${packages[*]}" | cut -d' ' -f1)
  if [ ! -e "$prefix/.complete" ]; then
    for program in micromamba flock; do
      if ! command -v "$program" >/dev/null; then
        echo "install $program: it is needed to set up ${packages[*]}" >&2
        return 1
      fi
    done
    mkdir -p "$cache"
    # An environment records its own path, so it cannot be built elsewhere and moved into place.
    (
      flock 9 || exit
      [ ! -e "$prefix/.complete" ] || exit 0
      rm -rf "$prefix" &&
        micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "${packages[@]}" >&2 &&
        touch "$prefix/.complete"
    ) 9>"$prefix.lock" || {
      echo "the installation failed. To see why, run: micromamba create --dry-run --name x --override-channels --channel conda-forge ${packages[*]}" >&2
      return 1
    }
  fi
  PATH=$prefix/bin:$PATH
}

# npm_tools NAME [DIR] installs the locked packages of DIR or tools/NAME once, sets $node_modules and puts their programs on PATH.
npm_tools() {
  local packages source=${2:-tools/$1}
  packages=$cache/$1-$(cksum <"$source/package-lock.json" | cut -d' ' -f1)
  mkdir -p "$packages"
  (
    flock 9
    [ ! -e "$packages/.complete" ] || exit 0
    cp "$source"/package*.json "$packages"
    cd "$packages"
    npm ci --ignore-scripts --no-audit --no-fund --loglevel error
    touch .complete
  ) 9>"$packages.lock"
  node_modules=$packages/node_modules
  PATH=$node_modules/.bin:$PATH
}

# browser_tools [PACKAGE...] installs Debian's Chromium, certutil and the other packages, if any is missing.
browser_tools() { debian_packages chromium libnss3-tools "$@"; }

# debian_packages PACKAGE... installs the packages, if any is missing.
debian_packages() {
  local packages=("$@")
  if ! dpkg -s "${packages[@]}" >/dev/null 2>&1; then
    apt-get update -qq && apt-get install -qq -y --no-install-recommends -o DPkg::Lock::Timeout=300 "${packages[@]}" >/dev/null ||
      { echo "install Debian's ${packages[*]}, which needs root" >&2; exit 1; }
  fi
}

# windows_program DIR puts $RAFTBOARD_EXE, or a fresh build for Wine, at DIR/raftboard.exe.
windows_program() {
  mkdir -p "$1"
  if [ -n "${RAFTBOARD_EXE:-}" ]; then
    cp "$RAFTBOARD_EXE" "$1/raftboard.exe"
  else
    tools/wine.sh go build -o "$1/raftboard.exe" ./cmd/raftboard
  fi
}

# cache_windows_bytecode keeps Python under Wine from compiling its library at each start, and the checkout clean.
cache_windows_bytecode() {
  unset PYTHONDONTWRITEBYTECODE
  export PYTHONPYCACHEPREFIX='C:\bytecode'
}

# start_node runs $RAFTBOARD_BIN, or a fresh build, as a node until the script ends. It sets $binary, $endpoint,
# and $work, a temporary directory with the node's log.
start_node() {
  work=$(mktemp -d)
  node_pid=
  trap '[ -z "$node_pid" ] || { kill "$node_pid" && wait "$node_pid"; } || true; rm -rf "$work"' EXIT
  binary=$(realpath "${RAFTBOARD_BIN:-$work/raftboard}")
  [ -n "${RAFTBOARD_BIN:-}" ] || go build -o "$binary" ./cmd/raftboard
  unset "${!RAFTBOARD_@}"
  export RAFTBOARD_CONFIG_DIR=$work/config # so that no test finds the developer's profiles

  touch "$work/node.log"
  "$binary" dev --grpc-addr 127.0.0.1:0 --http-addr 127.0.0.1:0 >"$work/node.log" 2>&1 &
  node_pid=$!
  deadline=$((SECONDS + 120))
  until endpoint=$(sed -n 's/^gRPC \([^ ]*\) is ready.*/\1/p' "$work/node.log") && [ -n "$endpoint" ]; do
    if ! kill -0 "$node_pid" || ((SECONDS > deadline)); then
      echo "the node did not start: $(cat "$work/node.log")" >&2
      exit 1
    fi
    sleep 0.1
  done
}
