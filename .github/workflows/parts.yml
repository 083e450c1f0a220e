# Runs a command of .ci/run, with a job for each of its parts.
name: parts
on:
  workflow_call:
    inputs:
      command:
        description: gate, extended, release, nightly or all
        type: string
        required: true
      node:
        description: the major version of Node.js; by default that of the image
        type: string
        default: "24"
permissions:
  contents: read
env:
  COMMAND: ${{ inputs.command }}
jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - id: list
        run: |
          parts=$(.ci/run parts "$COMMAND")
          echo "parts=$parts" >>"$GITHUB_OUTPUT"

  part:
    name: ${{ matrix.part }}
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # Stages mount file systems and make namespaces, so they need root with all its rights. They
    # install the packages of Debian 12.
    container:
      image: node:${{ inputs.node }}-bookworm
      # The container's own control group has processes, so it cannot give limits to groups below it.
      options: --privileged --init --cgroupns host
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # Stages build earlier releases.
          fetch-depth: 0
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: stable
          cache: false
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Install Python and Java for the tests with their libraries
        run: |
          apt-get update -q
          apt-get install -qy --no-install-recommends python3-venv default-jdk-headless maven
      - name: Let git read a checkout that belongs to the runner's user
        run: git config --global --add safe.directory '*'
      - run: .ci/run "$COMMAND" "$PART"
        env:
          PART: ${{ matrix.part }}
