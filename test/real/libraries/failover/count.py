"""The set-ups for Python of `npm run long -- libraries-failover` (runs/libraries-failover/setups.ts)."""

import itertools
import os
import sys
import threading
import time

from redis import Sentinel

OPTIONS = {"redis-py": {}, "redis-py-timeout": {"socket_timeout": 0.1}}
sentinels = [("127.0.0.1", int(port)) for port in sys.argv[2:]]
clients = {
    name: Sentinel(sentinels, **OPTIONS[name]).master_for(
        "mymaster", client_name=name, **OPTIONS[name]
    )
    for name in sys.argv[1].split(",")
}


def count(name, call):
    try:
        clients[name].incr(f"{name}:{call}")
        outcome = "ok"
    except Exception as error:
        outcome = f"error {error!r}"
    os.write(1, f"{name} {call} {outcome}\n".encode())


for call in itertools.count():
    for name in clients:
        threading.Thread(target=count, args=(name, call), daemon=True).start()
    time.sleep(0.2)
