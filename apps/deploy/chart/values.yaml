image:
  # Required. Build the image from apps/deploy/Dockerfile, and push it to a registry of yours.
  repository: ""
  # The chart's appVersion unless given.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The number of nodes. Before you lower it, take the last node out with `flotilla store remove`.
replicas: 3

# Required unless `insecure` is true: a secret with ca.crt, node.crt and node.key.
certificateSecret: ""
# Runs without certificates. Whoever reaches a pod may then read and change everything.
insecure: false

storage:
  size: 10Gi
  # The cluster's default class unless given.
  className: ""

# Further labels of all nodes, such as `region: eu`. `host` is the name of the pod's Kubernetes node, and `zone` is the pod's label
# topology.kubernetes.io/zone.
nodeLabels: {}

# Further options of the nodes, such as `FLOTILLA_LOG_LEVEL: debug`. These settings of V8 and glibc save memory, and cost a busy node CPU time:
#   NODE_OPTIONS: --max-semi-space-size=16
#   MALLOC_ARENA_MAX: 2
#   MALLOC_TRIM_THRESHOLD_: 2097152
# In the place of a value, a variable can have `valueFrom`:
#   AWS_SECRET_ACCESS_KEY: { valueFrom: { secretKeyRef: { name: s3, key: secret } } }
env: {}
# Secrets and config maps whose keys all become variables, such as `- secretRef: { name: flotilla-s3 }`.
envFrom: []

# A secret with archive.key, the key of an encrypted archive. The nodes have it as /archive-key/archive.key.
archiveKeySecret: ""

# Further volumes of the pods and their mounts, as Kubernetes writes them: for an archive in a directory, or a credentials file.
extraVolumes: []
extraVolumeMounts: []

serviceAccount:
  # Whether the chart makes the account.
  create: false
  # Unless given, an account that the chart makes has the name of the StatefulSet. Otherwise the pods have the namespace's default account.
  name: ""
  # Of an account that the chart makes, such as eks.amazonaws.com/role-arn.
  annotations: {}

# The longest time for which a pod that is to stop waits until the cluster can do without it. With 0 it does not wait.
safeStopSeconds: 3600

# What Kubernetes does with a pod that it cannot spread evenly: DoNotSchedule or ScheduleAnyway.
spread:
  hosts: DoNotSchedule
  zones: ScheduleAnyway

resources:
  requests:
    cpu: "1"
    memory: 1Gi

# Where the nodes listen. On IPv6 it is "[::]".
listenHost: 0.0.0.0
clusterDomain: cluster.local

podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
