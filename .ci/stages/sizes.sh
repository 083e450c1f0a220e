# Large requests, much data and many clients.

# One part of the requests takes minutes, so this has only the largest ones and the slow clients.
stage_memory() { long memory --clusters small --parts largest,slow --timeout 20000; }

stage_large() { long large --elements 10000; }

stage_etcd_large() {
  need_etcd
  long etcd-large --keys 20000
}

stage_edits() { long edits --rounds 1 --calls 500; }

stage_cache() { long cache --keys 5000 --writes 5000; }

# An export of fewer keys takes little longer than its start, and one stall decides a short p99.
stage_bulk() { long bulk; }

stage_onlookers() { long onlookers --seconds 5; }
