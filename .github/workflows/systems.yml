# The README's commands on the systems for development. No release waits for these jobs.
name: systems
on:
  push:
    branches: [main]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  readme:
    strategy:
      fail-fast: false
      matrix:
        system: [macos-15, windows-2025]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 30
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
      - uses: actions/setup-node@49933ea5288caeca8642d1e84afbd3f7d6820020 # v4.4.0
        with:
          node-version: "24"
      - run: npm ci
      - name: Load the package in both module formats
        run: |
          for entry in client tls memory node; do
            node -e "require('raft-kv/$entry'); import('raft-kv/$entry')"
          done
      - run: npm test
      # This step is last, because the runner stops the cluster only at the end of the job.
      - name: npm start
        if: ${{ !cancelled() }}
        run: |
          npm start >start.log 2>&1 &
          trap 'cat start.log' EXIT
          for _ in $(seq 60); do
            if grep -q 'raft-kv is up' start.log; then break; fi
            sleep 1
          done
          grep 'raft-kv is up' start.log
          curl -fsS -X PUT --data hello http://127.0.0.1:8001/v1/kv/greeting
          test "$(curl -fsS 'http://127.0.0.1:8002/v1/kv/greeting?raw')" = hello
