"""The Celery application of incidents.js. "python3 tasks.py N" queues N tasks."""
import os
import sys

from celery import Celery

app = Celery("tasks", broker="redis://" + os.environ["KEVY_ADDR"])


@app.task(name="note")
def note(number):
    with open(os.environ["RAN"], "a") as ran:
        print(number, file=ran)


if __name__ == "__main__":
    for number in range(int(sys.argv[1])):
        note.delay(number)
