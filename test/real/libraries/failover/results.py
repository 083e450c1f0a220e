"""Workers and callers of `npm run long -- celery-failover`: results.py worker|callers URL."""
import os
import random
import sys
import threading
import time
from datetime import datetime
from celery import Celery, exceptions

CALLERS = 4
TIMEOUT_SECONDS = 50
# A node that hangs can tell its callers nothing, so this is longer than a fault.
STUCK_SECONDS = 30

role, url = sys.argv[1:]
app = Celery("results", broker=url, backend=url)
app.conf.result_backend_always_retry = True
if url.startswith("sentinel:"):
    options = {"master_name": "mymaster"}
    app.conf.update(broker_transport_options=options, result_backend_transport_options=options)


@app.task(name="work")
def work(seconds):
    time.sleep(seconds)


def call():
    result = work.delay(random.uniform(1, 12))
    try:
        result.get(timeout=TIMEOUT_SECONDS)
        return "returned"
    except exceptions.TimeoutError:
        meta = app.backend.get_task_meta(result.id, cache=False)
        done = meta.get("date_done")
        is_old = done and time.time() - datetime.fromisoformat(done).timestamp() > STUCK_SECONDS
        return "stuck" if is_old else f"timed out in the state {meta['status']}"


def call_until(ended):
    while not ended.is_set():
        try:
            outcome = call()
        except Exception as error:
            outcome = f"raised {type(error).__name__}: {error!s:.80}"
            time.sleep(1)
        os.write(1, f"{outcome}\n".encode())


if role == "worker":
    name = f"worker{os.getpid()}"
    app.worker_main(["--quiet", "worker", "--pool", "threads", "--concurrency", "8", "-n", name])
else:
    ended = threading.Event()
    app.finalize()
    for _ in range(CALLERS):
        threading.Thread(target=call_until, args=(ended,)).start()
    sys.stdin.read()
    ended.set()
