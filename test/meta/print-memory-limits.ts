/** Prints the limits that depend on this process's memory, by their names in docs/limits.md. */
import { RESP_LIMITS } from "../../server/api/resp/limits.ts";
import { MEMORY_BYTES_MAX } from "../../server/api/resp/scripts/lua/step-counter.ts";
import { commandRoomOf, RESULT_BYTES_MAX } from "../../server/platform/memory.ts";
import { ACCOUNT_LIMITS } from "../../server/platform/memory-account.ts";

process.stdout.write(
  JSON.stringify({
    "client memory": ACCOUNT_LIMITS.bytes,
    "its reserve": ACCOUNT_LIMITS.reserveBytes,
    "reply of a write, script or etcd transaction": RESULT_BYTES_MAX,
    // JSON has null for an infinite limit.
    "arguments of a Redis command or MULTI": RESP_LIMITS.commandBytesMax,
    "working memory of a write or script": commandRoomOf(RESULT_BYTES_MAX).changeBytes,
    "working memory of MGET, SORT, SUNION and similar reads": RESP_LIMITS.keptBytesMax,
    "memory of a script": MEMORY_BYTES_MAX,
  }),
);
