# New seeds every night. The log of a failed job has the command that repeats its seed.
name: nightly
on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  nightly:
    uses: ./.github/workflows/parts.yml
    with:
      command: nightly
