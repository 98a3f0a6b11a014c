#!/usr/bin/env bash
# Checks the dashboard. The product itself needs none of these tools.
#   tools/ui.sh lint              Biome, strict TypeScript, and that third_party has the pinned packages
#   tools/ui.sh fix               format the sources, and copy the pinned packages to third_party
#   tools/ui.sh test [PATTERN]    drive real nodes in Chromium; $UI_SCREENSHOTS names a directory for pictures
#   tools/ui.sh firefox           open every screen in Firefox; it takes $UI_SCREENSHOTS too
#   tools/ui.sh nightly [PATTERN] run a scheduled job in Python and TypeScript, and restart everything while it waits
#   tools/ui.sh bench [PATTERN]   measure the screens with 100,000 items: the time to load, and the cost to the node
#   tools/ui.sh screenshot        make docs/dashboard.png and docs/board.png
# It runs $RAFTBOARD_BIN, or builds the program if that is not set.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/common.sh
python_tools
npm_tools ui
root=$PWD
ui=$root/gateway/ui

# Node looks for packages beside the script, and they must stay out of the repository.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -r tools/ui/* "$ui" "$work"
ln -s "$node_modules" "$work/node_modules"

# copy_libraries DIR drops the links to source maps, and rewrites the one import that would need an import map.
copy_libraries() {
  local file
  mkdir -p "$1"
  for file in preact/dist/preact preact/hooks/dist/hooks htm/dist/htm; do
    sed -e 's|from"preact"|from"./preact.js"|' -e '/^\/\/# sourceMappingURL/d' "$node_modules/$file.mjs" >"$1/${file##*/}.js"
    cp "$node_modules/${file%%/*}/LICENSE" "$1/${file%%/*}.LICENSE"
  done
}

# prepare_browser [PACKAGE...] installs what is missing from Debian, and finds or builds the program.
prepare_browser() {
  local binary
  browser_tools "$@"
  binary=$(realpath "${RAFTBOARD_BIN:-$work/raftboard}")
  [ -n "${RAFTBOARD_BIN:-}" ] || go build -o "$binary" ./cmd/raftboard
  unset "${!RAFTBOARD_@}"
  export UI_BINARY=$binary UI_MANUAL=$root/docs RAFTBOARD_CONFIG_DIR=$work/config
  cd "$work"
}

case ${1:-} in
lint)
  cd "$work"
  copy_libraries pinned
  diff -rq pinned ui/static/third_party
  echo 'export * from "preact";' >ui/static/third_party/preact.d.ts
  echo 'export * from "preact/hooks";' >ui/static/third_party/hooks.d.ts
  echo 'export { default } from "htm";' >ui/static/third_party/htm.d.ts
  strict=(--noEmit --strict --skipLibCheck --target es2024 --module preserve)
  # types.d.ts imports the generated types by a relative path, so both need their places in the repository.
  mkdir -p tree/gateway tree/client/typescript/src
  cp -r ui tree/gateway
  cp "$root/client/typescript/src/openapi.ts" tree/client/typescript/src
  tsc "${strict[@]}" --allowJs --checkJs tree/gateway/ui/{types.d.ts,static/app.js}
  tsc "${strict[@]}" --allowImportingTsExtensions --types node ./*.ts
  biome ci --error-on-warnings --colors=off
  ;;
fix)
  cd "$work"
  copy_libraries ui/static/third_party
  biome check --write --linter-enabled=false
  cp -r ui/static ui/types.d.ts "$ui"
  cp -r ./*.ts jobs "$root/tools/ui"
  ;;
test)
  prepare_browser
  timeout 1800 node --test-reporter=spec --test-name-pattern="${2:-.}" dashboard.test.ts
  ;;
firefox)
  prepare_browser firefox-esr
  timeout 1500 node --test-reporter=spec firefox.test.ts
  ;;
nightly)
  tools/typescript.sh pack "$work"
  mkdir -p "$work/jobs/node_modules/raftboard"
  tar -xzf "$work"/raftboard-*.tgz --strip-components 1 -C "$work/jobs/node_modules/raftboard"
  export PYTHONPATH=$root/client/python/src PYTHONDONTWRITEBYTECODE=1 UI_DEADLINE_MS=${UI_DEADLINE_MS:-180000}
  prepare_browser
  timeout 1500 node --test-reporter=spec --test-name-pattern="${2:-.}" nightly.test.ts
  ;;
bench)
  prepare_browser
  node bench.ts "${2:-.}"
  ;;
screenshot)
  prepare_browser fonts-inter fonts-jetbrains-mono pngquant
  node screenshot.ts
  for picture in dashboard.png board.png; do
    pngquant --force --nofs --strip --output "$root/docs/$picture" "$picture"
  done
  ;;
*)
  echo "usage: tools/ui.sh lint | fix | test [PATTERN] | firefox | nightly [PATTERN] | bench [PATTERN] | screenshot" >&2
  exit 2
  ;;
esac
