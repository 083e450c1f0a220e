# The stages with fixed seeds once a week, so that a release does not find them red.
name: all
on:
  schedule:
    - cron: "17 3 * * 0"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  all:
    uses: ./.github/workflows/parts.yml
    with:
      command: all
