# The gate: the same checks for every commit. A pull request also gets the extended tests.
name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  gate:
    strategy:
      fail-fast: false
      matrix:
        # The oldest supported version, and that of the image.
        node: ["20", "24"]
    uses: ./.github/workflows/parts.yml
    with:
      command: gate
      node: ${{ matrix.node }}

  extended:
    if: github.event_name == 'pull_request'
    uses: ./.github/workflows/parts.yml
    with:
      command: extended
