# The gate: the same checks for every commit.
name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  gate:
    uses: ./.github/workflows/parts.yml
    with:
      command: gate
