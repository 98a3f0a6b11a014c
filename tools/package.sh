#!/usr/bin/env bash
# Builds static archives, .deb packages and their checksums (docs/install.md).
#   tools/package.sh                every platform
#   tools/package.sh linux/amd64    only these
# VERSION and OUT override the version and the folder. It needs Go, git, GNU tar, zip and dpkg-deb.
set -euo pipefail
umask 022
export LC_ALL=C TZ=UTC CGO_ENABLED=0
root=$(realpath "$(dirname "$0")/..")
out=$(realpath -m "${OUT:-$root/dist}")
cd "$root"

fail() { echo "$1" >&2; exit 1; }
need() { command -v "$1" >/dev/null || fail "install $1, which $2 needs, or name other platforms"; }

platforms=({linux,darwin,windows}/{amd64,arm64})
[ $# -gt 0 ] || set -- "${platforms[@]}"
for platform; do
  [[ " ${platforms[*]} " = *" $platform "* ]] || fail "$platform is not a platform: choose from ${platforms[*]}"
  case $platform in
    linux/*) need dpkg-deb "$platform" ;;
    windows/*) need zip "$platform" ;;
  esac
done

# Every file gets the commit's time, so that one commit and one Go version always give the same bytes.
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH

# A commit without a tag sorts before the next release and after earlier commits, so that apt upgrades in order.
commit_version() {
  if ! git describe --tags --match 'v[0-9]*' --exact-match 2>/dev/null; then
    sed -n 's/^const Next = "\(.*\)"$/\1/p' cmd/raftboard/internal/release/release.go
    echo "-dev.$(date -d "@$SOURCE_DATE_EPOCH" +%Y%m%d%H%M%S).$(git rev-parse --short=7 HEAD)"
  fi
  git diff --quiet HEAD || echo .dirty
}
version=${VERSION:-$(commit_version | tr -d '\n')}
version=${version#v}
[[ $version =~ ^[0-9][0-9A-Za-z.+-]*$ ]] || fail "$version is not a version: write it as VERSION=1.2.3"

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
mkdir -p "$out" "$scratch/out"

# licences TITLE DIR [FIND OPTIONS] prints the licence files of one component.
licences() {
  local file files
  files=$(find -H "$2" "${@:3}" -type f ! -name '*.go' \
    \( -iname '*licen[sc]e*' -o -iname 'notice*' -o -iname 'copying*' -o -name PATENTS \) -printf '%P\n' | sort)
  [ -n "$files" ] || fail "$1 has no licence file in $2: find out whether we may ship it"
  while read -r file; do
    printf '\n======== %s: %s\n\n' "$1" "$file"
    cat "$2/$file"
  done <<<"$files"
}

notices() {
  local module release dir
  echo "raftboard contains the following software. To get a Go module's source, run: go mod download MODULE@VERSION"
  licences "Go $(go env GOVERSION)" "$(go env GOROOT)" -maxdepth 1
  go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}} {{.Dir}}{{end}}{{end}}' ./cmd/raftboard | sort -u |
    while read -r module release dir; do licences "$module@$release" "$dir"; done
  licences "the dashboard's libraries" gateway/ui
}

# stage DIR fills a folder with the binary, the clients for Python and TypeScript, the manual and the files that the manual links to.
stage() {
  mkdir "$1"
  go build -trimpath -buildvcs=false -ldflags "-s -w -X main.linked=$version" -o "$1/" ./cmd/raftboard
  notices >"$1/THIRD-PARTY-NOTICES.txt"
  git ls-files -z '*.md' docs client/examples client/example*_test.go client/typed/boardtest/example_test.go \
    client/python/{pyproject.toml,backend,src} client/typescript/{package.json,package-lock.json,tsconfig.json,src} \
    deploy/{systemd,helm,nginx,compose*.yaml} ':!*/testdata/*' | xargs -0 cp --no-preserve=mode --parents -t "$1"
  find "$1" -exec touch -d "@$SOURCE_DATE_EPOCH" {} +
}

changelog() {
  printf 'raftboard (%s) unstable; urgency=medium\n\n' "$1"
  printf '  * Built from commit %s. CHANGELOG.md says what is new.\n\n' "$(git rev-parse --short=7 HEAD)"
  # The last line must have an address, if only an empty one.
  printf ' -- %s  %s\n' "$(sed -n 's/^Maintainer: //; T; />$/!s/$/ <>/; p' deploy/debian/control)" "$(date -R -d "@$SOURCE_DATE_EPOCH")"
}

deb() {
  local tree=$1.deb docs=$1.deb/usr/share/doc/raftboard debian_version=${version//-/\~} # Debian sorts 1.0~rc1 before 1.0
  mkdir -p "$tree"/{DEBIAN,etc/raftboard,usr/bin,usr/share/{doc,man/man1}}
  cp -R "$1" "$docs"
  mv "$docs/raftboard" "$tree/usr/bin"
  install -D -m 0644 -t "$tree/lib/systemd/system" deploy/systemd/raftboard.service
  install -D -m 0644 -t "$tree/usr/share/raftboard" deploy/systemd/raftboard.env
  mv "$docs"/client/{python,typescript} "$tree/usr/share/raftboard" # a slim system leaves out /usr/share/doc
  install -D -m 0644 deploy/debian/lintian-overrides "$tree/usr/share/lintian/overrides/raftboard"
  install -m 0644 -t "$docs" deploy/debian/copyright
  changelog "$debian_version" | gzip -9n >"$docs/changelog.gz"
  awk -v version="$version" -v date="$(date -I -d "@$SOURCE_DATE_EPOCH")" -f deploy/debian/manpage.awk cmd/raftboard/REFERENCE.md |
    gzip -9n >"$tree/usr/share/man/man1/raftboard.1.gz"
  (cd "$tree" && find lib usr -type f -print0 | sort -z | xargs -0 md5sum >DEBIAN/md5sums)
  install -t "$tree/DEBIAN" deploy/debian/{postinst,prerm,postrm}
  {
    cat deploy/debian/control
    echo "Version: $debian_version"
    echo "Architecture: $GOARCH"
    echo "Installed-Size: $(find "$tree" -type f -printf '%s\n' | awk '{ sum += $1 } END { print int(sum / 1024) }')"
  } >"$tree/DEBIAN/control"
  dpkg-deb --root-owner-group -Zgzip -z6 --build "$tree" "$scratch/out/raftboard_${version}_$GOARCH.deb" >/dev/null
}

for platform; do
  export GOOS=${platform%/*} GOARCH=${platform#*/}
  name=raftboard_${version}_${GOOS}_$GOARCH
  echo "building $name" >&2
  stage "$scratch/$name"
  if [ "$GOOS" = windows ]; then
    (cd "$scratch" && find "$name" | sort | zip -qX "out/$name.zip" -@)
  else
    tar -C "$scratch" --sort=name --owner=0 --group=0 --numeric-owner -c "$name" | gzip -n >"$scratch/out/$name.tar.gz"
  fi
  [ "$GOOS" != linux ] || deb "$scratch/$name"
done

mv "$scratch"/out/* "$out"
cd "$out"
sha256sum raftboard_*.* >SHA256SUMS
ls -d "$out/raftboard_${version}_"* "$out/SHA256SUMS"
