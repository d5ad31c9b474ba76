{{- if .Values.serviceMonitor.enabled }}
{{- $name := include "ringbin.name" . }}
{{- $cluster := ternary .Release.Name $name (eq $name (include "ringbin.unaliasedName" .)) -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- merge (dict) (.Values.serviceMonitor.labels | default dict) (dict "app.kubernetes.io/name" $name) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: {{ include "ringbin.labels" . }}
  endpoints:
    - port: admin # of the headless service, which also lists the pods that are not ready
      interval: {{ .Values.serviceMonitor.interval }}
      relabelings:
        # The alert rules expect one job for each cluster, with a name that begins with "ringbin".
        - {action: replace, sourceLabels: [__meta_kubernetes_namespace], targetLabel: job, replacement: "ringbin/${1}/{{ $cluster }}"}
        # A pod's address changes with every restart.
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
{{- end }}
