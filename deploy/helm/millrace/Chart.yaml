apiVersion: v2
name: millrace
description: A cluster of Millrace, the Kafka-compatible message broker
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: '>=1.27.0-0'
keywords: [kafka, messaging, streaming]
