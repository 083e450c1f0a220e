# Everything that must hold, as a stranger would run it. What a runner cannot offer (mounts, network
# namespaces) is skipped aloud.
name: ci
on:
  push:
    branches: [main]
  pull_request:
jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          # With the last release, whose speed is compared.
          fetch-depth: 0
      - uses: actions/setup-node@49933ea5288caeca8642d1e84afbd3f7d6820020 # v4.4.0
        with:
          node-version: 20
      - run: .ci/run
