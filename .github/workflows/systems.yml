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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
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
