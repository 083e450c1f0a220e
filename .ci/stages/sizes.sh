# Large requests, much data and many clients.

# One part of the requests takes minutes, so this has only the largest ones and the slow clients.
stage_memory() { long memory --clusters small --parts largest,slow --timeout 20000; }

stage_memory_overwrites() { long memory --overwrites 512; }

# All parts take many hours, so each day has the next one, on one kind of cluster.
stage_memory_in_turn() { long memory --turn $(($(date +%s) / 86400)); }

stage_large() { long large --elements 10000; }

stage_etcd_large() {
  need_etcd
  long etcd-large --keys 20000
}

stage_edits() { long edits --rounds 1 --calls 500; }

stage_field_expiry() { long field-expiry --items 100000 --seconds 30; }

stage_cache() { long cache --keys 5000 --writes 5000 --any-speed; }

stage_bulk() {
  long bulk
  with_last_release bulk
}

stage_crowd() {
  long crowd --any-speed
  with_last_release crowd --any-speed
}

stage_onlookers() { long onlookers --seconds 5 --any-speed; }
