#!/usr/bin/env bash
# How node1.tar.gz and store.backup were written: write.sh BUILD, with raft-kv.cjs of the release as BUILD.
# This release has the feature level of 0.8.0, so it gets the same writes. That script puts its files beside this one.
set -euo pipefail
# On XFS or below an overlay, a node keeps a reserve of 22 MiB, which holds no data.
export TAR_OPTIONS='--exclude=write-reserve-*'
source "$(dirname "$0")/../../0.8.0/stored/write.sh"
