"""Writes ten records of one trace with librdkafka, and pushes metrics until its input is closed."""

import sys

from confluent_kafka import Producer

bootstrap, topic, traceparent = sys.argv[1:]
producer = Producer({"bootstrap.servers": bootstrap, "client.id": "pushing-c", "compression.codec": "lz4"})
for _ in range(10):
    producer.produce(topic, b"x" * 100, headers={"traceparent": traceparent})
producer.flush()
sys.stdin.read()
