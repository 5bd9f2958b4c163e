# docs/install/kubernetes.md explains how to install and operate this chart.

image:
  repository: ""
  # The default is the chart's appVersion. A clone has none.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Required: the URL that users open, such as https://chat.example.org.
publicUrl: ""

# Required: the networks that your ingress controller connects from, usually the pod network.
trustedProxies: []

# Settings, as HEARTH_SECTION_KEY: VALUE. A value can also be {secretKeyRef: {name: …, key: …}}.
env: {}

# The name of a Secret whose keys are further settings. The chart creates no Secrets.
existingSecret: ""

cluster:
  # A cluster needs PostgreSQL, Cassandra, Valkey and S3, which the chart doesn't install.
  enabled: false
  replicas: 3

# Each pod has a volume, which survives `helm uninstall`. Don't use NFS or SMB.
persistence:
  # After you raise this, `helm upgrade` prints the command that enlarges existing volumes.
  size: 20Gi
  storageClass: ""

ingress:
  enabled: true
  className: ""
  # The Secret with the certificate for the host of publicUrl.
  tlsSecret: ""
  # Other controllers ignore these, and need their own equivalents.
  annotations:
    nginx.ingress.kubernetes.io/proxy-body-size: "0"
    nginx.ingress.kubernetes.io/proxy-request-buffering: "off"
    nginx.ingress.kubernetes.io/proxy-read-timeout: "120"
    nginx.ingress.kubernetes.io/proxy-send-timeout: "120"
    # URLs contain secret tokens, invite codes and search terms.
    nginx.ingress.kubernetes.io/enable-access-log: "false"

voice:
  # How UDP reaches each pod: hostPort, LoadBalancer or none.
  expose: hostPort
  # Where clients send media. Entries can use $(HOST_IP), $(NODE_NAME) and $(POD_NAME).
  # With hostPort, the default is $(HOST_IP).
  addresses: []
  port: 8080
  # Separate media processes. They use consecutive ports.
  processes: 0
  # For the LoadBalancer Services.
  annotations: {}

# These need the Prometheus Operator.
monitoring:
  # Scrapes each pod, with HEARTH_METRICS_TOKEN from existingSecret.
  podMonitor: false
  # Alert rules: --set-file monitoring.rules=prometheus-alerts.yaml
  rules: ""
  # The labels by which your Prometheus selects both.
  labels: {}

# Starts the pods without the server, for a restore, a repair or a rollback.
maintenance: false

# Hearth doesn't see CPU limits, so set HEARTH_SERVER_WORKERS to a number rather than "auto".
resources:
  requests: {cpu: 250m, memory: 512Mi}

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  # Otherwise each start would walk through all uploads, and make private files group-readable.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

podAnnotations: {}
nodeSelector: {}
tolerations: []
# By default, pods prefer different nodes.
affinity: {}

# For a backup destination, a CA certificate or a key file.
extraVolumes: []
extraVolumeMounts: []
