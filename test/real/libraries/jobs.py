"""What jobs.mjs is for Node: the common part of the programs for queues. Workers are processes."""
import os
import subprocess
import sys
import threading
import time

# A job whose worker lost its node is done again after one or two minutes.
QUIET_SECONDS = 180


def say(what, name):
    """One write, so that the lines of threads and processes do not mix."""
    os.write(1, f"{what} {name}\n".encode())


def end_with_parent():
    def wait():
        os.read(0, 1)
        os._exit(0)

    threading.Thread(target=wait, daemon=True).start()


def add_surely(add, name, errors):
    while True:
        try:
            add(name)
            say("added", name)
            return
        except errors:
            time.sleep(0.05)


def listen(worker, done):
    for line in worker.stdout:
        if line.startswith("done "):
            name = line.split()[1]
            say("done", name)
            done.add(name)


def add_jobs(file, ports, add, errors):
    """Starts `file` as two workers, each of which prefers another node. `errors` are repeated."""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    command = [sys.executable, file, "worker"]
    workers = [subprocess.Popen([*command, *ports[at:], *ports[:at]], **pipes) for at in (1, 2)]
    done = set()
    for worker in workers:
        threading.Thread(target=listen, args=(worker, done), daemon=True).start()
    try:
        count = 0
        for line in sys.stdin:
            for _ in range(int(line)):
                count += 1
                add_surely(add, f"job-{count}", errors)
        best, since = 0, time.monotonic()
        while best < count and time.monotonic() - since < QUIET_SECONDS:
            time.sleep(0.1)
            if len(done) > best:
                best, since = len(done), time.monotonic()
    finally:
        for worker in workers:
            worker.kill()
