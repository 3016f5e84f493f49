"""A RabbitMQ or Kafka consumer that runs one job at a time, and finishes it after SIGTERM.

Usage: consume.py SYSTEM
"""

import json
import os
import signal
import sys
import threading

import jobs

BROKER = os.environ["BROKER"]
stop = threading.Event()


def rabbitmq() -> None:
    import pika

    with pika.BlockingConnection(pika.ConnectionParameters(BROKER)) as connection:
        channel = connection.channel()
        channel.basic_qos(prefetch_count=10)
        for delivery, _, body in channel.consume("jobs", inactivity_timeout=0.2):
            if stop.is_set():
                return
            if delivery:
                jobs.work(*json.loads(body))
                channel.basic_ack(delivery.delivery_tag)


def kafka() -> None:
    from confluent_kafka import Consumer

    # The intervals are a fifth of the defaults, like all times of the suite.
    consumer = Consumer(
        {
            "bootstrap.servers": BROKER,
            "group.id": "billing",
            "auto.offset.reset": "earliest",
            "auto.commit.interval.ms": 1000,
            "heartbeat.interval.ms": 600,
            "session.timeout.ms": 9000,
        }
    )
    consumer.subscribe(["orders"])
    while not stop.is_set():
        message = consumer.poll(0.2)
        if message is not None and not message.error():
            jobs.work(*json.loads(message.value()))
    consumer.close()


signal.signal(signal.SIGTERM, lambda *_: stop.set())
{"rabbitmq": rabbitmq, "kafka": kafka}[sys.argv[1]]()
