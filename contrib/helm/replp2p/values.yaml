# contrib/docs/kubernetes.md explains these values. Objects and nodes are named after the release.

# "make container" builds it. Push it to a registry that the cluster reaches.
image: localhost/replp2p:17
imagePullSecrets: []

replicas: 3
# false: every node accepts writes
leader: true
# true: a pod that has lost its volume evicts its former node, and copies the data again.
# Without a leader, the writes that only that volume had are lost.
replaceLostVolumes: false

# The replicated database. Do not change it later.
database: app
# A Secret with the keys "password" (of user postgres) and "token" (of the metrics and the console,
# at least 16 characters). Empty: the chart generates one.
existingSecret: ""
# Settings of PostgreSQL, such as {work_mem: 16MB}
settings: {}

storage:
  size: 10Gi
  # empty: the default class
  class: ""
resources: {}
# empty: nodes prefer different machines
affinity: {}

# Several releases can form one group. They need different names, and the same password and database.
group:
  # false in all releases but one
  create: true
  # the full host names of all nodes of the other releases
  peers: []
  # A node has the host name POD.DOMAIN. Empty: NAMESPACE.svc.cluster.local
  domain: ""

# Backups are on if there is a claim or a Secret.
backup:
  intervalHours: 24
  # a PersistentVolumeClaim for the repository, which all pods can mount
  claim: ""
  # a Secret with variables of pgBackRest, such as PGBACKREST_REPO1_TYPE
  secret: ""
# A new release can begin with the backup of a node, from the repository above.
restore:
  node: ""
  # such as "2027-01-05 12:00:00+00". Empty: the end of the archive
  time: ""

# Each pod serves /metrics on port 8433 anyway.
monitoring:
  # these two need the Prometheus Operator
  podMonitor: false
  alerts: false
  # a ConfigMap that Grafana's sidecar finds
  dashboard: false
console: false
