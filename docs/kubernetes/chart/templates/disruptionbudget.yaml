{{- /* Even a budget that requires no pod would block a drain while the single pod is not ready. */}}
{{- if gt (int .Values.replicas) 1 }}
{{- $name := include "ringbin.name" . -}}
# Three nodes can spare one.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "ringbin.labels" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "ringbin.labels" . }}
{{- end }}
