{{- $plane := .Values.controlPlane }}
{{- $route := $plane.httpRoute | default dict }}
{{- if and (include "hyperverge.hasControlPlane" .) $route.enabled }}
{{- $host := (urlParse $plane.publicUrl).hostname }}
{{- if regexMatch "^[0-9.]*$|:" $host }}
{{- fail "controlPlane.httpRoute needs a host name in controlPlane.publicUrl, such as https://hyperverge.example.com" }}
{{- end }}
{{- if not $route.parentRefs }}
{{- fail "controlPlane.httpRoute needs parentRefs, such as [{ name: my-gateway }]" }}
{{- end }}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: {{ .Release.Name }}-control-plane
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hyperverge.labels" (dict "root" . "component" "control-plane") | nindent 4 }}
spec:
  parentRefs: {{- toYaml $route.parentRefs | nindent 4 }}
  hostnames: [{{ quote $host }}]
  rules:
    {{- if not $plane.ingress.metrics }}
    # A rule without a backend returns an error.
    - matches: [{ path: { type: PathPrefix, value: {{ include "hyperverge.pathPrefix" . }}/metrics } }]
    {{- end }}
    - matches: [{ path: { type: PathPrefix, value: {{ include "hyperverge.pathPrefix" . | default "/" }} } }]
      backendRefs: [{ name: {{ .Release.Name }}-control-plane, port: 4000 }]
      {{- /* GKE's Gateway controller rejects a route that has timeouts. */}}
      {{- $isGke := .Capabilities.APIVersions.Has "networking.gke.io/v1/GCPBackendPolicy" }}
      {{- $timeout := $route.timeout | default (ternary "gateway" "15m" $isGke) }}
      {{- if ne $timeout "gateway" }}
      timeouts: { request: {{ $timeout }} }
      {{- end }}
{{- end }}
