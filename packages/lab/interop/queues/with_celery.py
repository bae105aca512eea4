"""Sends tasks to a real worker of Celery, and waits for what they print. BROKER_URL names a member."""
import os
import subprocess
import sys

from celery import Celery

app = Celery("with_celery", broker=os.environ["BROKER_URL"])
app.conf.broker_transport_options = {"region": "us-east-1", "is_secure": False, "wait_time_seconds": 1}
app.conf.task_acks_late = True
app.conf.worker_prefetch_multiplier = 20


@app.task(bind=True, name="square")
def square(task, number):
    if number == 3 and task.request.retries == 0:
        raise task.retry(countdown=0)
    os.write(1, f"square {number * number}\n".encode())


if __name__ == "__main__":
    for number in range(12):
        square.apply_async([number], queue="tasks.fifo" if number % 4 == 0 else "celery")
    command = ["-m", "celery", "-A", "with_celery", "worker", "--concurrency=2", "--queues=celery,tasks.fifo"]
    with subprocess.Popen([sys.executable, *command], stdout=subprocess.PIPE, text=True) as worker:
        try:
            squares = (int(line.split()[1]) for line in worker.stdout if line.startswith("square "))
            assert sorted(next(squares) for _ in range(12)) == [number * number for number in range(12)]
        finally:
            worker.terminate()
            worker.communicate()
