# Most installations only need to set image.registry, controlPlane.publicUrl, controlPlane.advertise and agents.

image:
  # Image registry, such as registry.example.com/tools.
  registry: ""
  # Image tag. Defaults to the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Custom CA certificates for the control plane and all agents. Specify either a ConfigMap or a Secret.
authorities:
  configMap: ""
  secret: ""
  # The key that contains the PEM certificates.
  key: ca.crt

# Run pods as UID and GID 65532: true, false or auto. auto disables this on OpenShift, which assigns its own IDs.
fixedIds: auto

controlPlane:
  # Set to false to install only agents and connect them to an external control plane.
  enabled: true
  # External URL of the web console, used for links in notifications.
  publicUrl: http://127.0.0.1:4000
  # UDP host:port addresses for agents outside this cluster. Agents in this release use the Service.
  advertise: []
  # Multiple replicas require PostgreSQL (database.secret) and keys.secret.
  replicas: 1
  # Persistent volume for the SQLite database and keys. Not used with PostgreSQL.
  storage:
    size: 10Gi
    className: ""
  database:
    # Secret with a PostgreSQL URL in its `url` key, such as postgres://hyperverge:…@db/hyperverge.
    # Requires keys.secret. Leave empty to use SQLite.
    secret: ""
  keys:
    # Secret containing the link, assignment, session and wrapping keys. See docs/operations/kubernetes.md.
    secret: ""
  mail:
    # Secret with an SMTP URL in its `url` key, such as smtps://user:…@mail.example.com.
    secret: ""
    from: ""
  # CIDR ranges from which X-Forwarded-For is trusted, such as your ingress controller's.
  trustedProxies: []
  # CIDR ranges that may scrape /metrics without an API token, such as your Prometheus pods'.
  metricsNetworks: []
  # CIDR ranges that may send tokens to the Service over plain HTTP, besides the ingress.
  plainHttpNetworks: []
  # Environment variables for other control-plane.toml settings, such as HYPERVERGE_RETENTION__RESULTS_DAYS: "30".
  # To read a value from a Secret, use NAME: { secretKeyRef: { name: my-secret, key: my-key } }.
  env: {}
  # Secrets to load as environment variables.
  envSecrets: []
  serviceAccount:
    # Create a ServiceAccount for the control plane. If false, `name` must refer to an existing ServiceAccount.
    create: false
    # Defaults to RELEASE-control-plane if `create` is true, and to the namespace's default ServiceAccount otherwise.
    name: ""
    # ServiceAccount annotations, such as eks.amazonaws.com/role-arn.
    annotations: {}
    # Mount the ServiceAccount token. Required for Vault Agent.
    mountToken: false
  # Additional volumes and containers for the pod. Volume mounts apply to the control plane container.
  extraVolumes: []
  extraVolumeMounts: []
  extraInitContainers: []
  extraContainers: []
  # Spread replicas across nodes: preferred, required or none. Overridden by affinity.podAntiAffinity.
  antiAffinity: preferred
  # Standard Kubernetes pod settings.
  nodeSelector: {}
  tolerations: []
  affinity: {}
  podAnnotations: {}
  resources:
    requests: { cpu: 100m, memory: 256Mi }
    limits: { memory: 1Gi }
  # Service for agent connections. Use LoadBalancer or NodePort to accept agents from outside the cluster.
  link:
    serviceType: ClusterIP
    # Session affinity: ClientIP or None. The built-in AWS load balancers require None.
    sessionAffinity: ClientIP
    loadBalancerClass: ""
    annotations: {}
  ingress:
    enabled: false
    className: ""
    # Defaults to the host in publicUrl.
    host: ""
    # Secret containing the TLS certificate.
    tlsSecret: ""
    # Expose /metrics through any Ingress or HTTPRoute, even if `enabled` is false. Requests need an API token.
    metrics: false
    # Ingress annotations. `hyperverge apply` needs a 32 MiB body size limit, which is set automatically for ingress-nginx.
    annotations: {}
  # A Gateway API route for the host in publicUrl.
  httpRoute:
    enabled: false
    # The Gateways to attach to, such as [{ name: public, namespace: gateways }].
    parentRefs: []
    # Request timeout, or `gateway` to use the Gateway's own. Defaults to 15m, because a deployment gate can stream results for
    # over ten minutes. On GKE, which doesn't support route timeouts, the default is `gateway`.
    timeout: ""

# Agents to deploy. Names may contain lower-case letters, digits and hyphens. A region can have multiple entries.
agents: {}
#  eu-west-1:
#    # Secret with the region's enrolment token in its `token` key.
#    tokenSecret: hyperverge-eu-west-1
#    allow: [10.0.0.0/8]
#    nodeSelector: { topology.kubernetes.io/region: eu-west-1 }
#  us-east:
#    # Ephemeral agents have no persistent volume, and need a token from `hyperverge regions enrol --ephemeral`.
#    ephemeral: true
#    # Omit this or set it to null if an autoscaler or `kubectl scale` sets the number of agents.
#    replicas: 3
#    tokenSecret: hyperverge-us-east

# Defaults for all agents. Entries in `agents` can override any value except `storage`. `env` values are merged.
agent:
  # Defaults to image.tag.
  imageTag: ""
  # Private CIDR ranges that checks may connect to.
  allow: []
  # Environment variables for other agent.toml settings, HTTPS_PROXY and NO_PROXY. Same format as controlPlane.env.
  env: {}
  envSecrets: []
  # Serve /metrics on pod port 4001. Enabled automatically when networkPolicy.prometheusFrom is set.
  metrics: false
  # Spread agents across nodes: preferred, required or none. Overridden by affinity.podAntiAffinity.
  antiAffinity: preferred
  nodeSelector: {}
  tolerations: []
  affinity: {}
  podAnnotations: {}
  # Agent storage. For ephemeral agents, `size` limits the emptyDir volume.
  storage:
    size: 1Gi
    className: ""
  resources:
    requests: { cpu: 50m, memory: 64Mi }
    limits: { memory: 512Mi }

# Automatically create monitors for Ingresses, HTTPRoutes and annotated Services. See docs/guides/discovery.md.
discovery:
  enabled: false
  # Unique name for this discovery source, such as the cluster name.
  source: ""
  # Secret with an API token (editor role) in its `token` key.
  tokenSecret: ""
  # Control plane URL. Defaults to the control plane in this release.
  url: ""
  # Output of `hyperverge-control-plane fingerprint`. Without it, discovery uses an HTTPS controlPlane.publicUrl.
  fingerprint: ""
  # Resource kinds to discover and grant list access to. Defaults to Ingress, HTTPRoute and Service.
  kinds: []
  # Namespaces to search and grant access to. Defaults to all namespaces.
  namespaces: []
  # Label selector, such as team=payments.
  selector: ""
  # Template for discovered monitors: a monitor, a list of monitors, or a YAML string.
  template:
  # Polling interval. Defaults to 10s.
  interval: ""
  # How long to keep monitoring a target after it is removed from the cluster. Defaults to 15m.
  grace: ""
  # Delete monitors for removed targets instead of pausing them.
  prune: false
  # Apply changes even when no targets are found.
  allowEmpty: false
  # Variables for ${NAME} placeholders in the template. Same format as controlPlane.env.
  # Credentials must be named secrets instead: {{secret.NAME}}.
  env: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  podAnnotations: {}
  resources:
    requests: { cpu: 10m, memory: 32Mi }
    limits: { memory: 512Mi }

# Settings ending in From or To are lists of NetworkPolicy peers: ipBlock, namespaceSelector or podSelector.
networkPolicy:
  # Restrict incoming traffic to control plane ports 4000 and 4433, and block incoming traffic to agents.
  enabled: true
  # Peers allowed to scrape metrics from the agents and control plane.
  prometheusFrom: []
  # DNS servers for pods with restricted egress. Defaults to port 53 on any address.
  dnsTo: []
  controlPlane:
    # Peers allowed to reach TCP port 4000, besides this release's agents and discovery. Leave empty to allow all.
    httpFrom: []
    # Peers allowed to reach UDP port 4433, besides this release's agents. Leave empty to allow all.
    linkFrom: []
    # Egress rules for the database, SMTP, notification channels and SSO. Leave empty to allow all.
    egress: []
  agents:
    # Egress rules for monitored targets. Leave empty to allow all.
    egress: []
    # When `egress` is set, the external control plane, ingress controller or proxy that agents connect to.
    linkTo: []
    # Ports allowed for linkTo. Defaults to UDP 4433 (QUIC) and TCP 443 (WebSocket).
    linkPorts: []
