# docs/deployment.md explains how these work together.

image:
  # Required: where you have pushed the image of deploy/container.
  repository: ''
  # Empty: the version of the chart's application. To pin a digest, write VERSION@sha256:DIGEST.
  tag: ''
  pullPolicy: IfNotPresent
  pullSecrets: []

# Empty: the name of the release, followed by -millrace unless it contains that. It cannot change later.
fullnameOverride: ''
clusterDomain: cluster.local

# Each pod is a broker and a controller. Lower this only with helm, whose hook drains the pods first.
replicas: 3
# The first pods form the cluster, and the others join it. `replicas` cannot be lower. 1 is only for a single node.
seeds: 3

# Keys of server.properties, such as `num.partitions: 6`. Put numbers of more than 15 digits into quotes.
# On the command line, escape the dots: --set 'config.num\.partitions=6'.
config: {}

ports:
  client: 9092
  controller: 9093
  external: 9094
  http: 9404
# Where the pods listen. Empty: on all their addresses. $(POD_IP) is the IPv4 address of a pod.
bindAddress: ''

# An upgrade alone cannot change these; see "Enlarge the volumes" in docs/deployment.md.
persistence:
  size: 20Gi
  # Empty: the default class.
  storageClass: ''

# A node derives its threads and buffers from its limits.
resources:
  requests: { cpu: 500m, memory: 2Gi }
  limits: { memory: 2Gi }

security:
  # none: plain text, without logins.
  # secure: TLS, SCRAM and ACLs, with certificates that the cluster makes itself.
  # certificates: the same with the certificate in tls.secretName.
  mode: none
  # A Secret with the keys cluster-secret and, unless the mode is none, admin-password. The mode certificates also needs
  # node-password. These passwords cannot contain quotes, backslashes or line ends, such as the one that `echo` adds.
  # Empty: the chart makes one, and keeps it.
  existingSecret: ''
  # A Secret whose keys are SCRAM users, and whose values are their passwords. Each install and upgrade sets them.
  usersSecret: ''
  # Users besides admin that need no ACLs.
  superUsers: []
  tls:
    # A Secret with tls.crt, tls.key and ca.crt.
    secretName: ''
    # Its key with both the private key and the chain, such as tls-combined.pem. With it, a renewal needs no restart.
    combinedKey: ''

rack:
  # The label of Kubernetes' nodes that names their rack, such as topology.kubernetes.io/zone. It needs a ClusterRole.
  nodeLabel: ''

# Access from outside, through a Service for each pod. In the texts, {ordinal} stands for the number of the pod.
external:
  # Empty, NodePort or LoadBalancer.
  type: ''
  # What clients connect to, such as kafka-{ordinal}.example.com. Empty with NodePort: the address of the pod's node.
  host: ''
  # With NodePort: the port of pod 0. The others follow.
  firstNodePort: 31090
  # The node ports that Kubernetes allows, as in --service-node-port-range of its API server.
  nodePortRange: 30000-32767
  annotations: {}
  loadBalancerSourceRanges: []
  # With security.mode none, whoever reaches the address can read and delete everything.
  allowPlaintext: false

networkPolicy:
  # Only the pods of this cluster reach the port for controllers.
  enabled: true
  # Peers, as in a NetworkPolicy, that reach the port for clients. Empty: all.
  clients: []

metrics:
  # In a cluster with logins: show the names of topics and groups to scrapers that do not log in.
  publicNames: false
  # These two need the Prometheus operator.
  serviceMonitor:
    enabled: false
    interval: 15s
    labels: {}
    # A Secret with the keys username and password of a user of the cluster.
    basicAuthSecret: ''
  rules:
    enabled: false
    labels: {}
  # A ConfigMap that Grafana's sidecar finds by its labels.
  dashboard:
    enabled: false
    labels: { grafana_dashboard: '1' }

# A pod that shall stop first waits until the cluster can do without it. It keeps the last minute for the stop itself.
terminationGracePeriodSeconds: 120
podDisruptionBudget:
  enabled: true

hooks:
  resources:
    requests: { cpu: 50m, memory: 128Mi }
    limits: { memory: 512Mi }
  # A sidecar that never ends keeps a hook, and so every upgrade, from ending. Switch its injection off here.
  podAnnotations: {}

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ''
# Empty: pods prefer different nodes.
affinity: {}
# Empty: with rack.nodeLabel, pods are spread evenly over the racks.
topologySpreadConstraints: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# On OpenShift, which chooses the user itself, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  # Otherwise each start would walk through all files, and open the private ones to the group.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
