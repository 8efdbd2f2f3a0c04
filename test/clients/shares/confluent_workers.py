"""Runs share consumers of librdkafka, which take the commands of workers.ts."""

import json
import os
import sys

from confluent_kafka import AcknowledgeType, ShareConsumer

consumers = {}
held = {}

for line in sys.stdin:
    order = json.loads(line)
    command, worker = order["command"], order["id"]
    results = []
    if command == "open":
        consumers[worker] = ShareConsumer(
            {
                "bootstrap.servers": order["bootstrap"],
                "group.id": order["group"],
                "share.acknowledgement.mode": "explicit",
                "max.poll.records": order["recordsMax"],
                "fetch.wait.max.ms": 50,
            }
        )
        consumers[worker].subscribe([order["topic"]])
    elif command == "poll":
        held[worker] = list(consumers[worker].poll(order["waitMs"] / 1000))
        for record in held[worker]:
            if record.error():
                sys.exit(str(record.error()))
            results.append({"offset": record.offset(), "delivery": record.delivery_count(), "value": record.value().decode()})
    elif command == "acknowledge":
        for record, name in zip(held[worker], order["types"]):
            consumers[worker].acknowledge(record, AcknowledgeType[name.upper()])
        results = [str(error) for error in consumers[worker].commit_sync().values() if error is not None]
    elif command == "close":
        consumers.pop(worker).close()
    print(json.dumps({"results": results}), flush=True)

os._exit(0)
