# Looks for rare bugs, and for advisories about the bundled packages. The log of a failed job has the
# command that repeats it.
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

  # The gate leaves the extended tests out on the oldest supported version of Node.js, too.
  oldest:
    uses: ./.github/workflows/parts.yml
    with:
      command: extended
      node: "20"
