#!/usr/bin/env bash
# Runs golangci-lint's standard linters on the lines that are newer than the first release.
#   tools/lint.sh              everything, with tests and files behind build tags
#   tools/lint.sh ./client     only these packages
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh
# The linter must be built with the Go that go.mod requires, and conda-forge's is not.
go_tool golangci-lint 2.16.0 github.com/golangci/golangci-lint/v2/cmd/golangci-lint

status=0
lint() {
  golangci-lint run --no-config --default standard --new-from-rev "${releases[0]}" --allow-serial-runners \
    --max-issues-per-linter 0 --max-same-issues 0 "$@" || status=1
}
changed() {
  git diff --name-only --diff-filter=d "${releases[0]}" -- "$@"
  git ls-files --others --exclude-standard -- "$@"
}

lint --build-tags compat,deploy,hosts,long,wine,workers "${@:-./...}"
[ $# = 0 ] || exit $status

# These tags replace files, so each needs a pass of its own. It covers the packages where such a file changed.
for tag in faults race; do
  packages=$(changed '*.go' | while read -r file; do
    if grep -qE "^//go:build (.*[ (])?$tag" "$file"; then echo "./$(dirname "$file")"; fi
  done | sort -u)
  [ -z "$packages" ] || lint --build-tags $tag,long $packages
done
if [ -n "$(changed 'tools/peerbench/*.go')" ]; then
  cd tools/peerbench # a module of its own
  lint ./...
fi
exit $status
