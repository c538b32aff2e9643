---
# Source: hyperverge/templates/network-policy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: hyperverge-control-plane
  namespace: "hyperverge"
  labels:
    app.kubernetes.io/name: hyperverge
    app.kubernetes.io/instance: hyperverge
    app.kubernetes.io/component: control-plane
    app.kubernetes.io/version: "0.7.0"
    app.kubernetes.io/managed-by: Helm
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: hyperverge
      app.kubernetes.io/instance: hyperverge
      app.kubernetes.io/component: control-plane
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: http }]
    - ports: [{ port: link, protocol: UDP }]
---
# Source: hyperverge/templates/network-policy.yaml
# Block incoming traffic to agents, except from Prometheus.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: hyperverge-agents
  namespace: "hyperverge"
  labels:
    app.kubernetes.io/name: hyperverge
    app.kubernetes.io/instance: hyperverge
    app.kubernetes.io/component: agent
    app.kubernetes.io/version: "0.7.0"
    app.kubernetes.io/managed-by: Helm
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: hyperverge
      app.kubernetes.io/instance: hyperverge
      app.kubernetes.io/component: agent
  policyTypes: [Ingress]
---
# Source: hyperverge/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: hyperverge-control-plane
  namespace: "hyperverge"
  labels:
    app.kubernetes.io/name: hyperverge
    app.kubernetes.io/instance: hyperverge
    app.kubernetes.io/component: control-plane
    app.kubernetes.io/version: "0.7.0"
    app.kubernetes.io/managed-by: Helm
spec:
  selector:
    app.kubernetes.io/name: hyperverge
    app.kubernetes.io/instance: hyperverge
    app.kubernetes.io/component: control-plane
  ports:
    - { name: http, port: 4000, targetPort: http }
---
# Source: hyperverge/templates/services.yaml
# Service for agent connections. Session affinity keeps each agent connected to the same pod.
apiVersion: v1
kind: Service
metadata:
  name: hyperverge-link
  namespace: "hyperverge"
  labels:
    app.kubernetes.io/name: hyperverge
    app.kubernetes.io/instance: hyperverge
    app.kubernetes.io/component: control-plane
    app.kubernetes.io/version: "0.7.0"
    app.kubernetes.io/managed-by: Helm
spec:
  type: ClusterIP
  sessionAffinity: ClientIP
  selector:
    app.kubernetes.io/name: hyperverge
    app.kubernetes.io/instance: hyperverge
    app.kubernetes.io/component: control-plane
  ports:
    - { name: link, port: 4433, targetPort: link, protocol: UDP }
---
# Source: hyperverge/templates/control-plane.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: hyperverge-control-plane
  namespace: "hyperverge"
  labels:
    app.kubernetes.io/name: hyperverge
    app.kubernetes.io/instance: hyperverge
    app.kubernetes.io/component: control-plane
    app.kubernetes.io/version: "0.7.0"
    app.kubernetes.io/managed-by: Helm
spec:
  serviceName: hyperverge-control-plane
  replicas: 1
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: hyperverge
      app.kubernetes.io/instance: hyperverge
      app.kubernetes.io/component: control-plane
  template:
    metadata:
      labels:
        app.kubernetes.io/name: hyperverge
        app.kubernetes.io/instance: hyperverge
        app.kubernetes.io/component: control-plane
        app.kubernetes.io/version: "0.7.0"
        app.kubernetes.io/managed-by: Helm
    spec:
      automountServiceAccountToken: false
      # Service link variables can look like settings, and the control plane has no use for them.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        # Stops Kubernetes from making the key files group-readable on each start, which HyperVerge rejects.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: control-plane
                  app.kubernetes.io/instance: hyperverge
                  app.kubernetes.io/name: hyperverge
              topologyKey: kubernetes.io/hostname
            weight: 100
      containers:
        - name: control-plane
          image: hyperverge-control-plane:0.7.0
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          env:
            - { name: HYPERVERGE_LINK__ADVERTISE, value: "hyperverge-link.hyperverge.svc:4433" }
            - { name: HYPERVERGE_SERVER__LISTEN, value: "0.0.0.0:4000" }
            - { name: HYPERVERGE_SERVER__PROXIED_METRICS, value: "false" }
            - { name: HYPERVERGE_SERVER__PUBLIC_URL, value: "http://127.0.0.1:4000" }
          ports:
            - { name: http, containerPort: 4000 }
            - { name: link, containerPort: 4433, protocol: UDP }
          # Allow time for database migrations.
          startupProbe:
            httpGet: { path: /live, port: http }
            periodSeconds: 2
            # Allow an hour, because an upgrade backs up a SQLite database before the server listens.
            failureThreshold: 1800
          livenessProbe:
            httpGet: { path: /live, port: http }
          readinessProbe:
            httpGet: { path: /ready, port: http }
            periodSeconds: 5
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 256Mi
          volumeMounts:
            - { name: data, mountPath: /var/lib/hyperverge }
      volumes:
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
