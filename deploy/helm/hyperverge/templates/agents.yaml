{{- $root := . }}
{{- range $name, $agent := .Values.agents }}
{{- $names := dict "root" $root "component" "agent" }}
{{- $fullName := printf "%s-agent-%s" $root.Release.Name $name }}
{{- /* Kubernetes accepts a StatefulSet with a longer name, but cannot create its pods. */}}
{{- if not (regexMatch "^[a-z0-9-]{1,51}[a-z0-9]$" $fullName) }}
{{- fail (printf "agents.%s: the name %s must have at most 52 lower-case letters, digits and inner hyphens" $name $fullName) }}
{{- end }}
{{- if not ($agent).tokenSecret }}
{{- fail (printf "agents.%s.tokenSecret must name a secret with an enrolment token" $name) }}
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $fullName }}
  namespace: {{ $root.Release.Namespace | quote }}
  labels: {{- include "hyperverge.labels" $names | nindent 4 }}
spec:
  serviceName: {{ $fullName }}
  # Each agent has a key of its own. For a second one in the region, add it to the list.
  replicas: 1
  selector:
    matchLabels: {{- include "hyperverge.selector" $names | nindent 6 }}
      hyperverge/agent: {{ $name | quote }}
  template:
    metadata:
      labels: {{- include "hyperverge.labels" $names | nindent 8 }}
        hyperverge/agent: {{ $name | quote }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext: {{- include "hyperverge.podSecurity" $root | nindent 8 }}
        # Lets it send pings without more rights.
        sysctls:
          - { name: net.ipv4.ping_group_range, value: "65532 65532" }
      {{- with $root.Values.image.pullSecrets }}
      imagePullSecrets: {{- range . }}
        - name: {{ . }}
      {{- end }}
      {{- end }}
      {{- with $agent.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      initContainers:
        - name: enroll
          image: {{ include "hyperverge.image" (dict "root" $root "program" "agent") }}
          imagePullPolicy: {{ $root.Values.image.pullPolicy }}
          args: [enroll, --once, $(TOKEN), --config, /etc/hyperverge/agent.toml]
          securityContext: {{- include "hyperverge.containerSecurity" $root | nindent 12 }}
          env:
            # The volume itself belongs to root.
            - { name: HYPERVERGE_STATE_DIR, value: /var/lib/hyperverge-agent/state }
            - name: TOKEN
              valueFrom: { secretKeyRef: { name: {{ $agent.tokenSecret }}, key: token } }
          volumeMounts: [{ name: state, mountPath: /var/lib/hyperverge-agent }]
      containers:
        - name: agent
          image: {{ include "hyperverge.image" (dict "root" $root "program" "agent") }}
          imagePullPolicy: {{ $root.Values.image.pullPolicy }}
          securityContext: {{- include "hyperverge.containerSecurity" $root | nindent 12 }}
          env:
            - { name: HYPERVERGE_STATE_DIR, value: /var/lib/hyperverge-agent/state }
            {{- with $agent.allow }}
            - { name: HYPERVERGE_EGRESS__ALLOW, value: {{ join "," . | quote }} }
            {{- end }}
          livenessProbe:
            exec: { command: [/usr/bin/hyperverge-agent, healthcheck, --config, /etc/hyperverge/agent.toml] }
            initialDelaySeconds: 10
            periodSeconds: 15
            timeoutSeconds: 5
          resources: {{- toYaml $root.Values.agent.resources | nindent 12 }}
          volumeMounts: [{ name: state, mountPath: /var/lib/hyperverge-agent }]
  volumeClaimTemplates:
    - metadata: { name: state }
      spec: {{- include "hyperverge.claim" $root.Values.agent.storage | nindent 8 }}
{{- end }}
