{{- if (.Values.discovery).enabled }}
{{- $discovery := .Values.discovery }}
{{- $names := dict "root" . "component" "discovery" }}
{{- $name := printf "%s-discovery" .Release.Name }}
{{- if not $discovery.source }}
{{- fail "discovery.source must be set to a unique name, such as the cluster name" }}
{{- end }}
{{- if not $discovery.tokenSecret }}
{{- fail "discovery.tokenSecret must be the name of a Secret that contains an API token with the editor role" }}
{{- end }}
{{- if not (or $discovery.url (include "hyperverge.hasControlPlane" .)) }}
{{- fail "discovery needs discovery.url, because this release has no control plane" }}
{{- end }}
{{- $template := $discovery.template | default "" }}
{{- if not (kindIs "string" $template) }}{{ $template = toYaml $template }}{{ end }}
{{- $authorities := include "hyperverge.authoritiesVolume" . }}
{{- /* The CLI uses a different variable for CA certificates. */}}
{{- $env := dict "HYPERVERGE_TLS__CA_FILE" nil }}
{{- if $authorities }}{{ $_ := set $env "HYPERVERGE_CA_FILE" "/etc/hyperverge-authorities/ca.crt" }}{{ end }}
{{- $plane := .Values.controlPlane | default dict }}
{{- $service := printf "%s-control-plane.%s.svc:4000" .Release.Name .Release.Namespace }}
{{- $url := $discovery.url }}
{{- if $url }}
{{- else if $discovery.fingerprint }}{{ $url = printf "https://%s" $service }}
{{- else if $plane.plainHttpNetworks }}{{ $url = printf "http://%s" $service }}
{{- else if hasPrefix "https://" ($plane.publicUrl | default "") }}{{ $url = $plane.publicUrl }}
{{- else }}
{{- fail "discovery sends its API token over HTTPS; set discovery.fingerprint to the output of `hyperverge-control-plane fingerprint` in a control plane pod" }}
{{- end }}
{{- $_ := set $env "HYPERVERGE_URL" $url }}
{{- with $discovery.fingerprint }}{{ $_ := set $env "HYPERVERGE_FINGERPRINT" . }}{{ end }}
{{- $_ := set $env "HYPERVERGE_TOKEN" (dict "secretKeyRef" (dict "name" (toString $discovery.tokenSecret) "key" "token")) }}
{{- range $key, $value := $discovery.env }}{{ $_ := set $env $key $value }}{{ end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hyperverge.labels" $names | nindent 4 }}
spec:
  replicas: 1
  # Two pods with different templates would undo each other's changes.
  strategy: { type: Recreate }
  selector:
    matchLabels: {{- include "hyperverge.selector" $names | nindent 6 }}
  template:
    metadata:
      labels: {{- include "hyperverge.labels" $names | nindent 8 }}
      {{- /* The template is only read at startup, so restart the pod when it changes. */}}
      annotations: {{- merge (dict "hyperverge/template" (sha256sum $template)) ($discovery.podAnnotations | default dict) | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ $name }}
      enableServiceLinks: false
      securityContext: {{- include "hyperverge.podSecurity" . | nindent 8 }}
      {{- with include "hyperverge.placement" (dict "root" . "pod" (set (deepCopy $discovery) "antiAffinity" "none")) | trim }}
      {{- . | nindent 6 }}
      {{- end }}
      containers:
        - name: discovery
          image: {{ include "hyperverge.image" (dict "root" . "program" "control-plane") }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/usr/bin/hyperverge]
          args:
            - discover
            - kubernetes
            - --watch
            - {{ printf "--source=%v" $discovery.source | quote }}
            {{- range $discovery.kinds }}
            - --kind={{ . }}
            {{- end }}
            {{- range $discovery.namespaces }}
            - --namespace={{ . }}
            {{- end }}
            {{- range $option := list "selector" "interval" "grace" }}
            {{- with get $discovery $option }}
            - {{ printf "--%s=%s" $option . | quote }}
            {{- end }}
            {{- end }}
            {{- if $discovery.prune }}
            - --prune
            {{- end }}
            {{- if $discovery.allowEmpty }}
            - --allow-empty
            {{- end }}
            {{- if $template }}
            - --template=/etc/hyperverge-discovery/template.yaml
            {{- end }}
          securityContext: {{- include "hyperverge.containerSecurity" . | nindent 12 }}
          env: {{- include "hyperverge.env" (dict "root" . "env" $env) | trim | nindent 12 }}
          {{- with $discovery.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- end }}
      {{- if or $template $authorities }}
          volumeMounts:
            {{- if $template }}
            - { name: template, mountPath: /etc/hyperverge-discovery, readOnly: true }
            {{- end }}
            {{- if $authorities }}
            - {{ include "hyperverge.authoritiesMount" . }}
            {{- end }}
      volumes:
        {{- if $template }}
        - { name: template, configMap: { name: {{ $name }} } }
        {{- end }}
        {{- with $authorities }}
        - {{ . }}
        {{- end }}
      {{- end }}
{{- with $template }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "hyperverge.labels" $names | nindent 4 }}
data:
  template.yaml: {{ toJson . }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
# Block all incoming traffic to the discovery pod.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hyperverge.labels" $names | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "hyperverge.selector" $names | nindent 6 }}
  policyTypes: [Ingress]
{{- end }}
{{- end }}
