"""Adds tasks to a queue of Celery. A second process, which it starts, does them."""
import subprocess, sys
from celery import Celery, chord

first, second = sys.argv[1:3]
is_worker = len(sys.argv) > 3
address = f"redis://127.0.0.1:{second if is_worker else first}"
app = Celery("mail", broker=f"{address}/0", backend=f"{address}/1")

@app.task(name="double", bind=True, max_retries=1)
def double(self, number):
    if number == 2 and self.request.retries == 0:
        raise self.retry(countdown=0)
    return 2 * number

@app.task(name="total")
def total(numbers):
    return sum(numbers)

if is_worker:
    app.worker_main(["worker", "--pool", "solo", "--loglevel", "error"])
else:
    words = [sys.executable, __file__, first, second, "worker"]
    worker = subprocess.Popen(words, stdout=subprocess.DEVNULL)
    try:
        print(double.apply_async((4,), countdown=1).get(timeout=60))
        print(chord([double.s(number) for number in range(4)])(total.s()).get(timeout=60))
    finally:
        worker.kill()
