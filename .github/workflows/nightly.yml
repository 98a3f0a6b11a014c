name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    strategy:
      fail-fast: false
      matrix:
        part:
          - gate
          - full-commands
          - full-clients
          - full-logs
          - full-releases
          - full-faults
          - full-planted
          - full-long
          - full-deploy
          - full-race
          - full-race-virtual
          - full-seeds
          - full-fuzz
    uses: ./.github/workflows/gate.yml
    with:
      part: ${{ matrix.part }}

  govulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
      - run: go run golang.org/x/vuln/cmd/govulncheck@v1.10.0 ./...
