{{- $name := include "ringbin.name" . -}}
# Gives each pod a name. Nodes must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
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
  labels: {{ include "ringbin.labels" . }}
spec:
  {{- if ne .Values.service.type "ClusterIP" }}
  type: {{ .Values.service.type }}
  {{- end }}
  selector: {{ include "ringbin.labels" . }}
  ports:
    - {name: http, port: 80, targetPort: http}
