{{- if include "hyperverge.hasControlPlane" . }}
{{- $plane := .Values.controlPlane }}
{{- $names := dict "root" . "component" "control-plane" }}
{{- if and (gt (int $plane.replicas) 1) (not (and $plane.database.secret $plane.keys.secret)) }}
{{- fail "controlPlane.replicas above 1 requires controlPlane.database.secret and controlPlane.keys.secret" }}
{{- end }}
{{- if and $plane.database.secret (not $plane.keys.secret) }}
{{- fail "controlPlane.database.secret needs controlPlane.keys.secret, or each new pod loses the keys. See docs/operations/kubernetes.md" }}
{{- end }}
{{- $authorities := include "hyperverge.authoritiesVolume" . }}
{{- $account := $plane.serviceAccount | default dict }}
{{- $accountName := $account.name | default (ternary (print .Release.Name "-control-plane") "" (eq (toString $account.create) "true")) }}
{{- if $account.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $accountName | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hyperverge.labels" $names | nindent 4 }}
  {{- with $account.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
---
{{- else if $account.annotations }}
{{- fail "controlPlane.serviceAccount.annotations needs controlPlane.serviceAccount.create" }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}-control-plane
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hyperverge.labels" $names | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-control-plane
  replicas: {{ $plane.replicas }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "hyperverge.selector" $names | nindent 6 }}
  template:
    metadata:
      labels: {{- include "hyperverge.labels" $names | nindent 8 }}
      {{- with $plane.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- with $accountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: {{ $account.mountToken | default false }}
      # Service link variables can look like settings, and the control plane has no use for them.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext: {{- include "hyperverge.podSecurity" . | nindent 8 }}
      {{- $apartFrom := include "hyperverge.selector" $names | fromYaml }}
      {{- with include "hyperverge.placement" (dict "root" . "pod" $plane "apartFrom" $apartFrom) | trim }}
      {{- . | nindent 6 }}
      {{- end }}
      {{- with $plane.extraInitContainers }}
      initContainers: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: control-plane
          image: {{ include "hyperverge.image" (dict "root" . "program" "control-plane") }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext: {{- include "hyperverge.containerSecurity" . | nindent 12 }}
          {{- $env := dict "HYPERVERGE_SERVER__LISTEN" "0.0.0.0:4000" "HYPERVERGE_SERVER__PUBLIC_URL" $plane.publicUrl }}
          {{- $advertise := prepend ($plane.advertise | default list) (include "hyperverge.linkAddress" .) }}
          {{- $_ := set $env "HYPERVERGE_LINK__ADVERTISE" (join "," $advertise) }}
          {{- with $plane.trustedProxies }}{{ $_ := set $env "HYPERVERGE_SERVER__TRUSTED_PROXIES" (join "," .) }}{{ end }}
          {{- with $plane.metricsNetworks }}{{ $_ := set $env "HYPERVERGE_SERVER__METRICS_NETWORKS" (join "," .) }}{{ end }}
          {{- with $plane.plainHttpNetworks }}{{ $_ := set $env "HYPERVERGE_SERVER__PLAIN_HTTP_NETWORKS" (join "," .) }}{{ end }}
          {{- /* Hides /metrics behind any proxy, including routes outside this chart. */}}
          {{- if not $plane.ingress.metrics }}{{ $_ := set $env "HYPERVERGE_SERVER__PROXIED_METRICS" "false" }}{{ end }}
          {{- range $name, $secret := dict "HYPERVERGE_DATABASE__URL" $plane.database.secret "HYPERVERGE_MAIL__SMTP_URL" $plane.mail.secret }}
          {{- with $secret }}{{ $_ := set $env $name (dict "secretKeyRef" (dict "name" (toString .) "key" "url")) }}{{ end }}
          {{- end }}
          {{- with $plane.mail.from }}{{ $_ := set $env "HYPERVERGE_MAIL__FROM" . }}{{ end }}
          {{- if $plane.keys.secret }}
          {{- range list "link" "assignment" "session" "wrapping" }}
          {{- $_ := set $env (printf "HYPERVERGE_KEYS__%s_FILE" (upper .)) (print "/etc/hyperverge-keys/" .) }}
          {{- end }}
          {{- end }}
          env: {{- include "hyperverge.env" (dict "root" . "defaults" $env "env" $plane.env) | trim | nindent 12 }}
          {{- with $plane.envSecrets }}
          envFrom: {{- include "hyperverge.envFrom" . | trim | nindent 12 }}
          {{- end }}
          ports:
            - { name: http, containerPort: {{ include "hyperverge.httpPort" . }} }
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
          {{- if and (gt (int $plane.replicas) 1) (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
          # The Service keeps routing requests to a pod briefly after it starts terminating.
          lifecycle:
            preStop: { sleep: { seconds: 5 } }
          {{- end }}
          resources: {{- toYaml $plane.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/hyperverge }
            {{- if $plane.keys.secret }}
            - { name: keys, mountPath: /etc/hyperverge-keys, readOnly: true }
            {{- end }}
            {{- if $authorities }}
            - {{ include "hyperverge.authoritiesMount" . }}
            {{- end }}
            {{- with $plane.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- with $plane.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        {{- with $plane.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- with $authorities }}
        - {{ . }}
        {{- end }}
        {{- if $plane.database.secret }}
        - { name: data, emptyDir: {} }
        {{- end }}
        {{- with $plane.keys.secret }}
        - name: keys
          secret: { secretName: {{ . }}, defaultMode: 0440 }
        {{- end }}
  {{- if not $plane.database.secret }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: {{- include "hyperverge.claim" $plane.storage | nindent 8 }}
  {{- end }}
{{- if gt (int $plane.replicas) 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}-control-plane
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hyperverge.labels" $names | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "hyperverge.selector" $names | nindent 6 }}
{{- end }}
{{- end }}
