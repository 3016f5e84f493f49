"""The job that every kind of worker runs. It records its start and its end in the file $JOB_LOG."""

import os
import time


def work(number: int, sent: float, seconds: float) -> None:
    started = time.time()
    record(f"start {number} {started - sent}")
    time.sleep(seconds)
    record(f"end {number} {time.time() - started}")


def record(line: str) -> None:
    with open(os.environ["JOB_LOG"], "a") as log:
        log.write(line + "\n")
