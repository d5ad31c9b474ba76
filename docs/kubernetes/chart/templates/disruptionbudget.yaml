{{- $name := include "ringbin.name" . -}}
# Three nodes can spare one, and a single node must not block a drain.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{ include "ringbin.labels" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "ringbin.labels" . }}
