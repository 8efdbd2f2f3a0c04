# Prometheus for a cluster of three. Outside loopback, a node needs millrace.http.listener=0.0.0.0:9404.
global:
  evaluation_interval: 15s

rule_files:
  - alerts.yaml

scrape_configs:
  # The alert rules select this name.
  - job_name: millrace
    # Grafana assumes this interval. With Prometheus' default of a minute, the dashboard has no rates.
    scrape_interval: 15s
    static_configs:
      # Name every node, also those that are only controllers. Each reports only its own part.
      - targets: [kafka1:9404, kafka2:9404, kafka3:9404]
        labels:
          # This label tells clusters apart.
          namespace: default
    # A cluster with logins or ACLs shows topics and groups only to a user who may describe the cluster.
    # basic_auth: { username: prometheus, password_file: millrace-password }
    # With millrace.http.tls.enable=true:
    # scheme: https
    # tls_config: { ca_file: ca.pem }

    # Only the dashboards of Strimzi need these labels.
    relabel_configs:
      - { target_label: strimzi_io_cluster, replacement: millrace }
      - { target_label: strimzi_io_name, replacement: millrace-kafka }
      - { target_label: container, replacement: kafka }
      - { target_label: kubernetes_pod_name, source_labels: [__address__], replacement: millrace-$1 }
    # The dashboard of kafka_exporter shows one instance, and expects it to know the whole cluster.
    # This rule needs kubernetes_pod_name, which still tells the nodes apart.
    metric_relabel_configs:
      - source_labels: [__name__]
        regex: kafka_(topic|consumergroup)_.+
        target_label: instance
        replacement: millrace
