{{- define "ringbin.unaliasedName" -}}
{{ .Release.Name }}{{ if not (contains "ringbin" .Release.Name) }}-ringbin{{ end }}
{{- end }}

{{/* An alias replaces the chart's name. It is always appended, because the release's name could contain two aliases. */}}
{{- define "ringbin.name" }}
  {{- if .Values.fullnameOverride }}
    {{- .Values.fullnameOverride }}
  {{- else if eq .Chart.Name "ringbin" }}
    {{- include "ringbin.unaliasedName" . }}
  {{- else }}
    {{- .Release.Name }}-{{ .Chart.Name | lower | replace "_" "-" }}
  {{- end }}
{{- end }}

{{/* The selector of an installed StatefulSet cannot change, so this one label must tell clusters apart. */}}
{{- define "ringbin.labels" -}}
{app.kubernetes.io/name: {{ include "ringbin.name" . }}}
{{- end }}

{{- define "ringbin.clusterSecret" -}}
{{ .Values.secrets.cluster | default (include "ringbin.name" .) }}
{{- end }}

{{- define "ringbin.initSecret" -}}
{{ .Values.secrets.init | default (print (include "ringbin.name" .) "-init") }}
{{- end }}

{{- define "ringbin.claim" -}}
spec:
  accessModes: [ReadWriteOnce]
  {{- with .storageClass }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: {storage: {{ .size }}}
{{- end }}

{{/* Helm reads numbers as floats, and would print a million as 1e+06. */}}
{{- define "ringbin.optionValue" -}}
{{ if kindIs "float64" . }}{{ int64 . }}{{ else if kindIs "slice" . }}{{ join "," . }}{{ else }}{{ . }}{{ end }}
{{- end }}

{{/* The version in the tag of an image, or "" if the tag is something else, such as latest. */}}
{{- define "ringbin.version" -}}
{{ splitList "@" . | first | regexFind ":v?[0-9]+[.][0-9]+[.][0-9]+(-[^:/]*)?$" | regexFind "[0-9]+[.][0-9]+[.][0-9]+" }}
{{- end }}
