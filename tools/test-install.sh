#!/usr/bin/env bash
# Builds the packages of this machine's platform, and runs the blocks of docs/install.md outside the checkout.
set -euo pipefail
cd "$(dirname "$0")/.."
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
trap 'echo "$0:$LINENO: this check failed: $BASH_COMMAND" >&2' ERR

export REPOSITORY=file://$PWD RAFTBOARD_CONFIG_DIR=$scratch/config
python=$(. tools/common.sh && python_tools && command -v python)
manual=$PWD/docs/install.md
block() { sed -n "/^## $1\$/,/^## /p" "$manual" | sed -n '/^```sh$/,/^```$/p' | grep -v '^```'; }
is_static() { ! ldd "$1" >/dev/null 2>&1 && "$1" version; }

VERSION=1.2.3-rc1 OUT=$scratch tools/package.sh "linux/$(go env GOARCH)"
git show c093288:deploy/systemd/raftboard.env >"$scratch/released.env"
cd "$scratch"
block 'From the source' >source.sh
block 'From an archive' >archive.sh
block 'On Debian and Ubuntu' >debian.sh

echo '-- from a git URL'
GOMODCACHE=$(go env GOMODCACHE) GOPATH=$scratch/go GOBIN= sh -e source.sh </dev/null
is_static go/bin/raftboard

echo '-- from the archive'
HOME=$scratch sh -e archive.sh </dev/null
is_static .local/bin/raftboard | grep -F 'raftboard 1.2.3-rc1 '
for name in preact htm $(go version -m .local/bin/raftboard | awk '$1 == "dep" { print $2 "@" $3 }'); do
  grep -q "^======== .*$name" raftboard_*/THIRD-PARTY-NOTICES.txt
done

echo '-- the Python client of both packages'
dpkg-deb --extract raftboard_*.deb unpacked
diff -r raftboard_*/client/python unpacked/usr/share/raftboard/python
"$python" -m pip --isolated install --quiet --no-index --target site raftboard_*/client/python
PYTHONPATH=site "$python" -S -c 'from raftboard import Board'

# A call of a generic function in Go looks like a link.
without_code() { sed -e '/^```/,/^```/d' -e 's/`[^`]*`//g' "$1"; }
find raftboard_*/ -name '*.md' | while read -r page; do
  for link in $(without_code "$page" | grep -oP '\]\(\K[\w./-]+(?=[)#])' || true); do
    test -e "${page%/*}/$link" || { echo "$page links to $link, which the package lacks" >&2 && exit 1; }
  done
done

if command -v lintian >/dev/null; then
  echo '-- lintian, but for the licence and the contact, which the owner has yet to choose'
  lintian --allow-root --fail-on error,warning raftboard_*.deb \
    --suppress-tags malformed-contact,bogus-mail-host-in-debian-changelog,copyright-without-copyright-notice
else
  echo '*** SKIPPED: lintian is not installed ***'
fi

if [ "$(id -u)" != 0 ]; then
  echo '*** SKIPPED: installing the .deb needs root ***'
  exit
fi
echo '-- from the .deb, on overlays that leave this machine as it is'
unshare --mount bash -euxo pipefail <<'SCRIPT'
mkdir layers && mount -t tmpfs layers layers
for dir in etc usr var; do
  mkdir -p layers/$dir/{upper,work}
  mount -t overlay overlay -o "lowerdir=/$dir,upperdir=$PWD/layers/$dir/upper,workdir=$PWD/layers/$dir/work" /$dir
done
mount -t tmpfs run /run # the package must not reach this machine's systemd
test -L /lib            # otherwise the unit would land outside the overlays

sh -e debian.sh | grep RAFTBOARD_INIT=true
test -z "$(dpkg --verify raftboard | grep -v '^missing')" # a slim system leaves out documentation
dpkg-deb --fsys-tarfile raftboard_*.deb | tar -xO ./usr/share/man/man1/raftboard.1.gz | zcat | grep '^.SH.*RAFTBOARD SERVE$'
test -z "$(grep '^[^#]' /etc/raftboard/raftboard.env)"
test -x "$(sed -n 's/^ExecStart=\([^ ]*\).*/\1/p' /lib/systemd/system/raftboard.service)"
setpriv --reuid raftboard --regid raftboard --clear-groups test -r /etc/raftboard/raftboard.env

echo RAFTBOARD_NODE_NAME=edited >>/etc/raftboard/raftboard.env
sh -e debian.sh
grep -q edited /etc/raftboard/raftboard.env

mkdir -p /var/{lib,backups}/raftboard && touch /var/{lib,backups}/raftboard/data
test "$(dpkg --purge raftboard | grep -c 'raftboard was kept')" = 2
test ! -e /usr/bin/raftboard -a ! -e /etc/raftboard -a -e /var/lib/raftboard/data -a -e /var/backups/raftboard/data

# The package of 0.2.0 had its settings as a conffile, and they started a node without an edit.
install -D -m 0640 released.env old/etc/raftboard/raftboard.env
mkdir -m 0755 old/DEBIAN && echo /etc/raftboard/raftboard.env >old/DEBIAN/conffiles
printf '%s\n' 'Package: raftboard' 'Version: 0.2.0' 'Architecture: all' 'Maintainer: test' 'Description: the settings' >old/DEBIAN/control
dpkg-deb --build old old.deb
dpkg --install old.deb
sh -e debian.sh
cmp released.env /etc/raftboard/raftboard.env
dpkg --purge raftboard
test ! -e /etc/raftboard
SCRIPT
