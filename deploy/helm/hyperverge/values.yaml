# What most installations set: image.registry, controlPlane.publicUrl, controlPlane.advertise, and agents.

image:
  # Such as registry.example.com/tools
  registry: ""
  # The chart's own version when empty.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Your own certificate authorities, for the control plane and all agents. Name a config map or a secret.
authorities:
  configMap: ""
  secret: ""
  # The key that holds the PEM certificates.
  key: ca.crt

# Whether pods run as user and group 65532: true, false or auto. OpenShift assigns its own ids, and auto detects it.
fixedIds: auto

controlPlane:
  # false installs only agents, for a control plane that runs elsewhere.
  enabled: true
  # How people reach it. Links in notifications begin with this.
  publicUrl: http://127.0.0.1:4000
  # host:port where agents outside this cluster connect by UDP. Agents of this chart use the service.
  advertise: []
  # More than one needs PostgreSQL (database.secret) and keys.secret.
  replicas: 1
  # For SQLite and its keys. Not used with PostgreSQL.
  storage:
    size: 10Gi
    className: ""
  database:
    # A secret with the key `url`, such as postgres://hyperverge:…@db/hyperverge. It needs keys.secret. SQLite when empty.
    secret: ""
  keys:
    # A secret with the files link, assignment, session and wrapping. docs/operations/kubernetes.md says how to make it.
    secret: ""
  mail:
    # A secret with the key `url`, such as smtps://user:…@mail.example.com.
    secret: ""
    from: ""
  # Networks of the ingress controller, whose X-Forwarded-For is believed.
  trustedProxies: []
  # Any other setting of control-plane.toml, such as HYPERVERGE_RETENTION__RESULTS_DAYS: "30"
  # A value can come from a secret: NAME: { secretKeyRef: { name: my-secret, key: my-key } }
  env: {}
  # Secrets whose keys all become environment variables.
  envSecrets: []
  serviceAccount:
    # Creates an account for the control plane. Otherwise `name` must exist.
    create: false
    # The release's name and -control-plane if it is created, and else the namespace's default.
    name: ""
    # Such as eks.amazonaws.com/role-arn
    annotations: {}
    # Mounts its token, which Vault Agent needs.
    mountToken: false
  # As in a pod of Kubernetes. The mounts are those of the control plane's container.
  extraVolumes: []
  extraVolumeMounts: []
  extraInitContainers: []
  extraContainers: []
  # Keeps the replicas on different nodes: preferred, required or none. affinity.podAntiAffinity replaces it.
  antiAffinity: preferred
  # As in a pod of Kubernetes.
  nodeSelector: {}
  tolerations: []
  affinity: {}
  podAnnotations: {}
  resources:
    requests: { cpu: 100m, memory: 256Mi }
    limits: { memory: 1Gi }
  # Where agents outside this cluster connect: LoadBalancer, NodePort, or ClusterIP for none.
  link:
    serviceType: ClusterIP
    # ClientIP or None. The built-in load balancers of AWS need None.
    sessionAffinity: ClientIP
    loadBalancerClass: ""
    annotations: {}
  ingress:
    enabled: false
    className: ""
    # The host of publicUrl when empty.
    host: ""
    # A secret with a certificate.
    tlsSecret: ""
    # Whether the ingress serves /metrics, which needs no sign-in.
    metrics: false
    # For ingress-nginx, the chart adds the body size of `apply`. Other controllers must accept 32 MiB too.
    annotations: {}

# Names have lower-case letters, digits and hyphens. A region may have several entries.
agents: {}
#  eu-west-1:
#    # A secret with the key `token`: an enrolment token of the region.
#    tokenSecret: hyperverge-eu-west-1
#    allow: [10.0.0.0/8]
#    nodeSelector: { topology.kubernetes.io/region: eu-west-1 }
#  us-east:
#    # Agents without a persistent volume. They need a token from `regions enrol --ephemeral`.
#    ephemeral: true
#    replicas: 3
#    tokenSecret: hyperverge-us-east

# Defaults for all agents. An entry of `agents` can replace each one, except storage. Its env adds to this env.
agent:
  # image.tag when empty.
  imageTag: ""
  # Private networks that checks may reach.
  allow: []
  # Any other setting of agent.toml, and HTTPS_PROXY or NO_PROXY. The forms are those of controlPlane.env.
  env: {}
  envSecrets: []
  # Serves /metrics on port 4001 of the pod. networkPolicy.prometheusFrom also turns this on.
  metrics: false
  # Keeps agents on different nodes: preferred, required or none. affinity.podAntiAffinity replaces it.
  antiAffinity: preferred
  nodeSelector: {}
  tolerations: []
  affinity: {}
  podAnnotations: {}
  # For an ephemeral agent, size limits its temporary folder.
  storage:
    size: 1Gi
    className: ""
  resources:
    requests: { cpu: 50m, memory: 64Mi }
    limits: { memory: 512Mi }

# Creates monitors for Ingresses, HTTPRoutes and annotated Services. docs/guides/discovery.md explains it.
discovery:
  enabled: false
  # A name that no other discovery has, such as the cluster's.
  source: ""
  # A secret with the key `token`: the API token of an editor.
  tokenSecret: ""
  # The control plane. That of this release when empty.
  url: ""
  # Ingress, HTTPRoute and Service when empty. The service account may list only these.
  kinds: []
  # The whole cluster when empty. Otherwise the service account has rights only in these.
  namespaces: []
  # Only objects with these labels, such as team=payments
  selector: ""
  # A monitor, a list of monitors, or their YAML as text.
  template:
  # 10s when empty.
  interval: ""
  # How long a vanished target is still checked. 15m when empty.
  grace: ""
  # Deletes the monitors of vanished targets, instead of pausing them.
  prune: false
  # Believes a cluster that has no target.
  allowEmpty: false
  # Variables for ${NAME} in the template. The forms are those of controlPlane.env.
  env: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  podAnnotations: {}
  resources:
    requests: { cpu: 10m, memory: 32Mi }
    limits: { memory: 512Mi }

# Values that end in From or To list peers of a NetworkPolicy: ipBlock, namespaceSelector or podSelector.
networkPolicy:
  # Opens only ports 4000 and 4433 of the control plane, and no port of the agents.
  enabled: true
  # Who may scrape the agents and the control plane.
  prometheusFrom: []
  # Where pods with limited egress may look up names. Port 53 of any address when empty.
  dnsTo: []
  controlPlane:
    # Who may reach TCP port 4000, besides this chart's agents and discovery. Everyone when empty.
    httpFrom: []
    # Who may reach UDP port 4433, besides this chart's agents. Everyone when empty.
    linkFrom: []
    # Egress rules for the database, mail, channels and single sign-on. No limit when empty.
    egress: []
  agents:
    # Egress rules for the targets of checks. No limit when empty.
    egress: []
    # With egress: the control plane in another cluster, the ingress controller, or the proxy.
    linkTo: []
    # The ports of linkTo. UDP 4433 for QUIC and TCP 443 for WebSocket when empty.
    linkPorts: []
