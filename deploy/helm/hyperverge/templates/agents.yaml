{{- $root := . }}
{{- range $name, $entry := .Values.agents }}
{{- /* Not `merge`: an empty list or false must replace a default too. */}}
{{- $agent := deepCopy $root.Values.agent }}
{{- range $key, $value := $entry }}{{ $_ := set $agent $key $value }}{{ end }}
{{- $names := dict "root" $root "component" "agent" "tag" $agent.imageTag }}
{{- $fullName := printf "%s-agent-%s" $root.Release.Name $name }}
{{- $hasReplicas := not (kindIs "invalid" $agent.replicas) }}
{{- $replicas := $hasReplicas | ternary $agent.replicas 1 | int }}
{{- /* Kubernetes accepts a StatefulSet with a longer name, but cannot create its pods. */}}
{{- if not (regexMatch "^[a-z0-9-]{1,51}[a-z0-9]$" $fullName) }}
{{- fail (printf "agents.%s: the name %s must be at most 52 lower-case letters, digits and hyphens, and must not start or end with a hyphen" $name $fullName) }}
{{- end }}
{{- if not $agent.tokenSecret }}
{{- fail (printf "agents.%s.tokenSecret must be the name of a Secret that contains an enrolment token" $name) }}
{{- end }}
{{- if and (gt $replicas 1) (not $agent.ephemeral) }}
{{- fail (printf "agents.%s.replicas above 1 requires ephemeral: true. To run another persistent agent, add a separate entry to agents" $name) }}
{{- end }}
{{- if and $agent.metrics $root.Values.networkPolicy.enabled (not $root.Values.networkPolicy.prometheusFrom) }}
{{- fail (printf "agents.%s: metrics needs networkPolicy.prometheusFrom, or the network policy blocks Prometheus" $name) }}
{{- end }}
---
apiVersion: apps/v1
kind: {{ if $agent.ephemeral }}Deployment{{ else }}StatefulSet{{ end }}
metadata:
  name: {{ $fullName }}
  namespace: {{ $root.Release.Namespace | quote }}
  labels: {{- include "hyperverge.labels" $names | nindent 4 }}
spec:
  {{- if or $hasReplicas (not $agent.ephemeral) }}
  replicas: {{ $replicas }}
  {{- end }}
  selector:
    matchLabels: {{- include "hyperverge.selector" $names | nindent 6 }}
      hyperverge/agent: {{ $name | quote }}
  template: {{- include "hyperverge.agentPod" (dict "root" $root "name" $name "agent" $agent) | nindent 4 }}
  {{- if not $agent.ephemeral }}
  serviceName: {{ $fullName }}
  volumeClaimTemplates:
    - metadata: { name: state }
      spec: {{- include "hyperverge.claim" $agent.storage | nindent 8 }}
  {{- else if and (gt $replicas 1) (eq (toString $agent.antiAffinity) "required") }}
  # Stop an old pod first, because there may be no free node for an extra pod.
  strategy: { rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } }
  {{- else }}
  # A new agent starts first, so that the old one can hand over its monitors.
  strategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }
  {{- end }}
{{- if gt $replicas 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $fullName }}
  namespace: {{ $root.Release.Namespace | quote }}
  labels: {{- include "hyperverge.labels" $names | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "hyperverge.selector" $names | nindent 6 }}
      hyperverge/agent: {{ $name | quote }}
{{- end }}
{{- end }}
