"""Adds tasks to a queue of Celery, and does them, as jobs.mjs describes."""
import os
import sys
from celery import Celery

sys.dont_write_bytecode = True
from jobs import add_jobs, end_with_parent, say

is_worker = sys.argv[1] == "worker"
ports = sys.argv[2:] if is_worker else sys.argv[1:]
app = Celery("jobs", broker=";".join(f"sentinel://127.0.0.1:{port}" for port in ports))
app.conf.update(
    # A task whose worker lost its node is due again after ten seconds, instead of an hour.
    broker_transport_options={"master_name": "mymaster", "visibility_timeout": 10},
    broker_connection_max_retries=None,
    broker_channel_error_retry=True,
    task_acks_late=True,
    task_ignore_result=True,
    worker_enable_remote_control=False,
)


@app.task(name="mail")
def mail(name):
    say("done", name)


if is_worker:
    end_with_parent()
    alone = ["--without-gossip", "--without-mingle", "--without-heartbeat"]
    app.worker_main(["--quiet", "worker", "--pool", "solo", "--logfile", os.devnull, *alone])
else:
    # A connection that is lost while it is renewed raises all kinds of errors.
    add_jobs(__file__, ports, mail.delay, Exception)
