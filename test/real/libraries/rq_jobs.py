"""Adds jobs to a queue of RQ, and does them, as jobs.mjs describes."""
import sys
import time
from redis.exceptions import RedisError
from redis.sentinel import Sentinel
from rq import Queue, Retry, Worker

sys.dont_write_bytecode = True
from jobs import add_jobs, end_with_parent, say


def connect(ports):
    return Sentinel([("127.0.0.1", int(port)) for port in ports]).master_for("mymaster")


class Mails(Queue):
    def acquire_maintenance_lock(self):
        """RQ's own lock stays for 15 minutes if its owner loses its node."""
        return bool(self.connection.set(self.registry_cleaning_key, 1, nx=True, ex=10))


def mail(name):
    say("done", name)


def work(ports):
    """An RQ worker ends when its connection breaks, and has to be started again."""
    end_with_parent()
    while True:
        try:
            # An idle worker looks for interrupted jobs only when its wait ends, after worker_ttl - 15 s.
            worker = Worker(
                ["mails"], connection=connect(ports), queue_class=Mails, maintenance_interval=5, worker_ttl=20
            )
            worker.work(logging_level="CRITICAL")
        except RedisError:
            time.sleep(0.1)


def main(ports):
    queue = Queue("mails", connection=connect(ports))

    def add(name):
        """The id makes a repeated call harmless."""
        queue.enqueue(mail, name, job_id=name, retry=Retry(max=100), result_ttl=3600)

    add_jobs(__file__, ports, add, RedisError)


if __name__ == "__main__":
    # Workers import the function by the name of its module.
    import rq_jobs

    if sys.argv[1] == "worker":
        rq_jobs.work(sys.argv[2:])
    rq_jobs.main(sys.argv[1:])
