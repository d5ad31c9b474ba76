{{- define "ringbin.name" -}}
{{ .Release.Name }}{{ if not (contains "ringbin" .Release.Name) }}-ringbin{{ end }}
{{- end }}

{{/* The selector of an installed StatefulSet cannot change, so this one label must tell releases apart. */}}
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

{{/* Refuses what the schema cannot check, or cannot explain. */}}
{{- define "ringbin.check" }}
  {{- $name := include "ringbin.name" . }}
  {{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" $name) }}
    {{- fail (printf "release name: %s must begin with a letter, and have at most 52 letters, digits and hyphens" $name) }}
  {{- end }}

  {{- if eq (int .Values.replicas) 2 }}
    {{- fail "replicas: two nodes stop when either fails; use 1, or 3 and more" }}
  {{- end }}
  {{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $running := dig "spec" "replicas" 0 $installed }}
  {{- if gt (sub $running .Values.replicas) 1 }}
    {{- fail (printf "replicas: the cluster has %v pods; decommission one at a time, as in docs/operate/kubernetes.md#scaling" $running) }}
  {{- end }}

  {{- if and $running (gt (int .Values.replicas) 1) }}
    {{- $image := (first $installed.spec.template.spec.containers).image }}
    {{- $from := include "ringbin.version" $image }}
    {{- $to := include "ringbin.version" (print ":" (.Values.image.tag | default .Chart.AppVersion)) | default .Chart.AppVersion }}
    {{- if and $from (semverCompare "<1.4.0" $from) (semverCompare ">=2.0.0-0" $to) }}
      {{- $stop := printf "kubectl --namespace %s scale statefulset %s --replicas=0" .Release.Namespace $name }}
      {{- fail (printf "image: the pods run %s, beside which this version cannot start. Either stop all pods with %q and repeat this command, or upgrade to 1.4.0 first; see docs/operate/upgrading.md#kubernetes" $from $stop) }}
    {{- end }}
  {{- end }}

  {{- $options := .Values.options | default dict }}
  {{- $target := toString (get $options "backup-to") }}
  {{- if and $target (not (hasPrefix "s3:" $target)) }}
    {{- fail "options.backup-to: a directory would be lost with the pod or its volume; use s3:https://HOST/BUCKET/PREFIX" }}
  {{- end }}

  {{- if and .Values.ingress.enabled (not .Values.ingress.hosts) }}
    {{- fail "ingress.hosts: list at least one host name" }}
  {{- end }}
  {{- $expectsProxy := or .Values.ingress.tlsSecret (get $options "trusted-proxies") }}
  {{- if and .Values.plainHTTP $expectsProxy }}
    {{- fail "plainHTTP: turn it off, or remove ingress.tlsSecret and options.trusted-proxies" }}
  {{- end }}
  {{- if and .Values.ingress.enabled (not .Values.plainHTTP) (not (get $options "trusted-proxies")) }}
    {{- fail "options.trusted-proxies: list the network of the ingress controller's pods, because all clients would otherwise share one rate limit" }}
  {{- end }}
  {{- if and .Values.serviceMonitor.enabled (not .Values.monitoringNamespace) }}
    {{- fail "monitoringNamespace: name the namespace of Prometheus, or turn serviceMonitor.enabled off" }}
  {{- end }}
{{- end }}
