"""Sends jobs to the broker at $BROKER.

Usage: produce.py SYSTEM, with a line "NUMBER UNIX_TIME SECONDS" for each job on standard input. Without any job, it only
creates the queue. With RQ and Celery, a fourth number is a delay in seconds.
"""

import json
import os
import sys
import time
from collections.abc import Callable
from datetime import timedelta

BROKER = os.environ["BROKER"]
PARTITIONS = 12

Send = Callable[[tuple[int, float, float], float], object]


def rq() -> Send:
    from redis import Redis
    from rq import Queue

    queue = Queue(connection=Redis(BROKER))
    # RQ registers a queue with its first job. Until then rq-exporter has no series for it.
    queue.connection.sadd(queue.redis_queues_keys, queue.key)

    def send(job: tuple[int, float, float], delay: float) -> None:
        if delay:
            queue.enqueue_in(timedelta(seconds=delay), "jobs.work", *job)
        else:
            queue.enqueue("jobs.work", *job)

    return send


def celery() -> Send:
    from celery_jobs import app, work

    app.connection().connect()
    return lambda job, delay: work.apply_async(job, countdown=delay)


def rabbitmq() -> Send:
    import pika

    channel = pika.BlockingConnection(pika.ConnectionParameters(BROKER, heartbeat=0)).channel()
    channel.queue_declare("jobs", durable=True)
    channel.confirm_delivery()
    return lambda job, _: channel.basic_publish("", "jobs", json.dumps(job))


def kafka() -> Send:
    from confluent_kafka import Producer
    from confluent_kafka.admin import AdminClient, NewTopic

    settings = {"bootstrap.servers": BROKER}
    admin = AdminClient(settings)
    if "orders" not in admin.list_topics(timeout=5).topics:
        admin.create_topics([NewTopic("orders", PARTITIONS)])["orders"].result()
    producer = Producer(settings | {"linger.ms": 0})

    def send(job: tuple[int, float, float], _: float) -> None:
        producer.produce("orders", json.dumps(job), partition=job[0] % PARTITIONS)
        producer.flush()

    return send


def main() -> None:
    lines = sys.stdin.readlines()
    send = {"rq": rq, "celery": celery, "rabbitmq": rabbitmq, "kafka": kafka}[sys.argv[1]]()
    for line in lines:
        number, due, seconds, *delay = line.split()
        time.sleep(max(0.0, float(due) - time.time()))
        send((int(number), time.time(), float(seconds)), float(delay[0]) if delay else 0.0)


main()
