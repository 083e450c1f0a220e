/** Prints the limits that depend on this process's memory, by their names in docs/limits.md. */
import { ETCD_LIMITS } from "../../server/api/etcd/limits.ts";
import { RESP_LIMITS } from "../../server/api/resp/limits.ts";
import { MEMORY_BYTES_MAX } from "../../server/api/resp/scripts/lua/step-counter.ts";
import { commandRoomOf, RESULT_BYTES_MAX } from "../../server/platform/memory.ts";

process.stdout.write(
  JSON.stringify({
    "reply of a write, script or etcd transaction": RESULT_BYTES_MAX,
    // JSON has null for an infinite limit.
    "arguments of a Redis command or MULTI": RESP_LIMITS.commandBytesMax,
    "working memory of a write or script": commandRoomOf(RESULT_BYTES_MAX).changeBytes,
    "memory of a script": MEMORY_BYTES_MAX,
    "messages that a script publishes": RESP_LIMITS.scriptKeptBytesMax,
    "working memory of MGET, SORT, SUNION and similar reads": RESP_LIMITS.keptBytesMax,
    "one queued MULTI": RESP_LIMITS.requestBytesMax,
    "large commands of all Redis clients": RESP_LIMITS.allRequestBytesMax,
    "unread replies of all Redis clients": RESP_LIMITS.allReplyBytesMax,
    "tracked keys of all Redis clients": RESP_LIMITS.trackedBytesMax,
    "answer to an etcd range": ETCD_LIMITS.answerBytesMax,
    "buffers of the etcd port": ETCD_LIMITS.allBytesMax,
  }),
);
