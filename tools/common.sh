# Shared by the scripts of this directory, which source it from the root of the repository.

# The released commit. Its programs and data must keep working, and lint begins after it.
released=0e6eedc
cache=${XDG_CACHE_HOME:-$HOME/.cache}/raftboard-tools

if ! git cat-file -e "$released^{commit}" 2>/dev/null; then
  echo "commit $released is not in this clone: run git fetch --unshallow" >&2
  exit 1
fi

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
