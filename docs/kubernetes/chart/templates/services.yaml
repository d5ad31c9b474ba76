{{- $name := include "ringbin.name" . -}}
# Gives each pod a name. Nodes must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "ringbin.labels" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "ringbin.labels" . }}
  ports:
    - {name: rpc, port: 8081, targetPort: rpc}
    - {name: admin, port: 8083, targetPort: admin}
---
# For clients, and for the ingress that terminates TLS.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "ringbin.labels" . }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if ne .Values.service.type "ClusterIP" }}
  type: {{ .Values.service.type }}
  {{- if not .Values.plainHTTP }}
  externalTrafficPolicy: Local # otherwise, the proxy and all other clients would have the address of a Kubernetes node
  {{- end }}
  {{- end }}
  selector: {{ include "ringbin.labels" . }}
  ports:
    - {name: http, port: {{ .Values.service.port }}, targetPort: http}
