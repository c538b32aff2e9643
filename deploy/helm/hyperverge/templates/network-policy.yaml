{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}-control-plane
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hyperverge.labels" (dict "root" . "component" "control-plane") | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "hyperverge.selector" (dict "root" . "component" "control-plane") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - { port: http }
        - { port: link, protocol: UDP }
---
# Nobody has to reach an agent.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}-agents
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hyperverge.labels" (dict "root" . "component" "agent") | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "hyperverge.selector" (dict "root" . "component" "agent") | nindent 6 }}
  policyTypes: [Ingress]
{{- end }}
