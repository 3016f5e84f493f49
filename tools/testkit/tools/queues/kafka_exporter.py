"""A stand-in for kafka_exporter, which no package registry has. It reads the real broker at each scrape.

It has the names, the types and two rules of version 1.9: a group has no series until it has committed an offset in the
topic, and a partition without an offset has the lag -1.
"""

import os
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer

from confluent_kafka import ConsumerGroupTopicPartitions, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, OffsetSpec

TOPIC = "orders"
GROUP = "billing"


def lines() -> Iterator[str]:
    # A client that has lost the broker can hang after its restart, so each scrape has a new one.
    admin = AdminClient({"bootstrap.servers": os.environ["BROKER"]})
    partitions = [TopicPartition(TOPIC, number) for number in admin.list_topics(timeout=1).topics[TOPIC].partitions]
    group = ConsumerGroupTopicPartitions(GROUP, partitions)
    offsets = admin.list_consumer_group_offsets([group], request_timeout=1)[GROUP].result().topic_partitions
    ends = admin.list_offsets(dict.fromkeys(partitions, OffsetSpec.latest()), request_timeout=1)
    end = {partition.partition: future.result().offset for partition, future in ends.items()}
    yield f'kafka_topic_partitions{{topic="{TOPIC}"}} {len(partitions)}'
    yield "# TYPE kafka_topic_partition_current_offset gauge"
    for number, offset in end.items():
        yield f'kafka_topic_partition_current_offset{{topic="{TOPIC}",partition="{number}"}} {offset}'
    if any(committed.offset >= 0 for committed in offsets):
        for committed in offsets:
            lag = end[committed.partition] - committed.offset if committed.offset >= 0 else -1
            labels = f'consumergroup="{GROUP}",topic="{TOPIC}",partition="{committed.partition}"'
            yield f"kafka_consumergroup_lag{{{labels}}} {lag}"


class Metrics(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        try:
            body = "".join(line + "\n" for line in lines())
        except (KafkaException, KeyError):
            body = ""
        self.send_response(200)
        self.send_header("Content-Type", "text/plain; version=0.0.4")
        self.end_headers()
        self.wfile.write(body.encode())


HTTPServer((os.environ["POD_IP"], 9308), Metrics).serve_forever()
