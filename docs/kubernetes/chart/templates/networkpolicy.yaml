{{- $name := include "ringbin.name" . -}}
# The admin port serves metrics without authentication, so only the namespace of Prometheus can reach it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "ringbin.labels" . }}
spec:
  podSelector:
    matchLabels: {{ include "ringbin.labels" . }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 8080}]
    - ports: [{port: 8081}, {port: 8082}, {port: 8082, protocol: UDP}]
      from:
        - podSelector:
            matchLabels: {{ include "ringbin.labels" . }}
    {{- with .Values.monitoringNamespace }}
    - ports: [{port: 8083}]
      from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: {{ quote . }}}
    {{- end }}
