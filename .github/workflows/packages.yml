name: packages

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  checks:
    strategy:
      fail-fast: false
      matrix:
        part:
          - gate
          - release-windows
          - release-windows-clients
          - release-arm
          - release-mac
    uses: ./.github/workflows/gate.yml
    with:
      part: ${{ matrix.part }}

  # It needs 35 GB of disk, which a runner may lack, so the packages do not wait for it.
  room:
    strategy:
      matrix:
        part:
          - release-room
    uses: ./.github/workflows/gate.yml
    with:
      part: ${{ matrix.part }}

  packages:
    needs: checks
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
          cache: false
      - run: VERSION="$GITHUB_REF_NAME" tools/package.sh
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes 'CHANGELOG.md says what is new.' dist/*
        env:
          GH_TOKEN: ${{ github.token }}
