"""A pipeline of redis-py, with its default retries, at a node that loses its leader.

The program prints a line when the test shall begin or end the outage, and waits for a line.
"""
import sys
import threading

import redis

client = redis.Redis(port=int(sys.argv[1]))


def ask(step):
    print(step, flush=True)
    sys.stdin.readline()


def execute(pipeline):
    try:
        return pipeline.execute(raise_on_error=False)
    except redis.ConnectionError as error:
        return [error]


# The outage begins between the two writes.
def after_first_write():
    other = redis.Redis(port=int(sys.argv[1]))
    while other.get("earlier") is None:
        pass
    ask("stop")


# BLPOP without a timeout needs a socket without one, with Redis, too.
pipeline = redis.Redis(port=int(sys.argv[1]), socket_timeout=None).pipeline(transaction=False)
pipeline.incr("earlier").blpop("nothing", 0).incr("refused")
stopper = threading.Thread(target=after_first_write)
stopper.start()
replies = execute(pipeline)
stopper.join()
print("replies:", *(type(reply).__name__ for reply in replies), flush=True)

# The library repeats this pipeline after each LOADING. A message needs no leader.
listener = redis.Redis(port=int(sys.argv[1])).pubsub()
listener.subscribe("later")
listener.get_message(timeout=None)
fresh = redis.Redis(port=int(sys.argv[1]))
replies = execute(fresh.pipeline(transaction=False).keys().publish("later", "m").incr("refused"))
print("replies:", *(type(reply).__name__ for reply in replies), flush=True)
fresh.publish("later", "last")
print("first message:", listener.get_message(timeout=None)["data"], flush=True)

ask("continue")
print("counters:", client.mget("earlier", "refused"), flush=True)
