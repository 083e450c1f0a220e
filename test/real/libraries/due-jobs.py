"""Schedules jobs of RQ for one moment, and prints how many its scheduler has moved to the queue."""

import datetime
import sys

import redis
import rq
from rq.scheduler import RQScheduler

port, count = map(int, sys.argv[1:3])
server = redis.Redis(port=port)
queue = rq.Queue("due", connection=server)
moment = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(seconds=1)
with server.pipeline() as pipeline:
    for number in range(count):
        queue.enqueue_at(moment, "math.sqrt", number, pipeline=pipeline)
    pipeline.execute()

scheduler = RQScheduler([queue], connection=server)
scheduler.acquire_locks()
moved = -1
while moved < queue.count:
    moved = queue.count
    scheduler.enqueue_scheduled_jobs()
print(moved)
