name: gate

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      part:
        description: The argument of .ci/run.
        type: string
        default: gate

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: golang:1.27-bookworm
      # The tests make network namespaces, and need a first process that reaps the orphans of killed workers.
      options: --privileged --init
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends bzip2
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # releases are built from the history
          persist-credentials: false
      - run: git config --system --add safe.directory '*'
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cache
            /go/pkg/mod
          # All parts start from the gate's cache. One for each would push it out of the repository's allowance.
          key: gate-${{ github.sha }}
          restore-keys: gate-
      - run: .ci/run "$PART"
        env:
          PART: ${{ inputs.part || 'gate' }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: failing-inputs-${{ inputs.part || 'gate' }}
          path: |
            **/testdata/fuzz
            **/testdata/rapid
          if-no-files-found: ignore
