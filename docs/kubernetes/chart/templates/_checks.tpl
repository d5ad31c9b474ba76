{{/*
Refuses what the schema cannot check, or cannot explain. lookup finds nothing in "helm template", and "helm rollback"
renders nothing, so the checks against the installed StatefulSet do not apply there.
*/}}
{{- define "ringbin.check" }}
  {{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "ringbin.name" .) }}
  {{- $context := dict "chart" . "installed" $installed }}
  {{- include "ringbin.checkName" $context }}
  {{- include "ringbin.checkReplicas" $context }}
  {{- include "ringbin.checkVersion" $context }}
  {{- include "ringbin.checkExposure" . }}

  {{- if eq (toString .Values.enabled) "false" }}
    {{- fail (printf "enabled: false has no effect unless the parent's Chart.yaml has \"condition: %s.enabled\" for this dependency" .Chart.Name) }}
  {{- end }}
  {{- $target := toString (get (.Values.options | default dict) "backup-to") }}
  {{- if and $target (not (hasPrefix "s3:" $target)) }}
    {{- fail "options.backup-to: a directory would be lost with the pod or its volume; use s3:https://HOST/BUCKET/PREFIX" }}
  {{- end }}
  {{- if and .Values.serviceMonitor.enabled (not .Values.monitoringNamespace) }}
    {{- fail "monitoringNamespace: name the namespace of Prometheus, or turn serviceMonitor.enabled off" }}
  {{- end }}
{{- end }}

{{- define "ringbin.checkName" }}
  {{- $name := include "ringbin.name" .chart }}
  {{- if not (regexMatch "^[a-z]([a-z0-9-]{0,50}[a-z0-9])?$" $name) }}
    {{- fail (printf "the name %s must begin with a letter, and have at most 52 letters, digits and inner hyphens; change the release's name, or set fullnameOverride" $name) }}
  {{- end }}

  {{- $isNamedByAlias := and (ne .chart.Chart.Name "ringbin") (not .chart.Values.fullnameOverride) }}
  {{- if and $isNamedByAlias (regexMatch "-(nodes|init)$" $name) }}
    {{- fail (printf "alias: %s could be the name of another cluster's service or secret; choose an alias that ends in neither nodes nor init" $name) }}
  {{- end }}

  {{- $unaliased := include "ringbin.unaliasedName" .chart }}
  {{- if and $isNamedByAlias (not .installed) (lookup "apps/v1" "StatefulSet" .chart.Release.Namespace $unaliased) }}
    {{- fail (printf "fullnameOverride: set it to %s to keep the installed cluster and its volumes, or to %s for a new, empty cluster" $unaliased $name) }}
  {{- end }}
{{- end }}

{{- define "ringbin.checkReplicas" }}
  {{- $wanted := int .chart.Values.replicas }}
  {{- $running := int (dig "spec" "replicas" 0 .installed) }}
  {{- $ready := int (dig "status" "readyReplicas" 0 .installed) }}
  {{- $guide := "docs/operate/kubernetes.md#scaling" }}

  {{- if gt (sub $running $wanted) 1 }}
    {{- fail (printf "replicas: the cluster has %d pods; decommission one at a time, as in %s" $running $guide) }}
  {{- end }}
  {{- if and (eq $wanted 2) (lt $running 2) }}
    {{- fail (printf "replicas: two nodes stop when either fails; use 1, or 3 and more. To shrink a cluster, see %s" $guide) }}
  {{- end }}

  {{- /* A node that has left is never ready again. */}}
  {{- $removesMember := and (lt $wanted $running) (ge $ready $running) }}
  {{- if and $removesMember (lt $wanted 3) }}
    {{- fail (printf "replicas: %s-%d is still ready, and the quorum depends on it; decommission it first, as in %s" (include "ringbin.name" .chart) $wanted $guide) }}
  {{- end }}
{{- end }}

{{- define "ringbin.checkVersion" }}
  {{- $values := .chart.Values }}
  {{- $appVersion := .chart.Chart.AppVersion }}
  {{- $isRollingUpdate := and (dig "spec" "replicas" 0 .installed) (gt (int $values.replicas) 1) }}
  {{- if $isRollingUpdate }}
    {{- $image := (first .installed.spec.template.spec.containers).image }}
    {{- $from := include "ringbin.version" $image }}
    {{- $to := include "ringbin.version" (print ":" ($values.image.tag | default $appVersion)) | default $appVersion }}
    {{- if and $from (semverCompare "<1.4.0" $from) (semverCompare ">=2.0.0-0" $to) }}
      {{- $stop := printf "kubectl --namespace %s scale statefulset %s --replicas=0" .chart.Release.Namespace (include "ringbin.name" .chart) }}
      {{- fail (printf "image: the pods run %s, beside which this version cannot start. Either stop all pods with %q and repeat this command, or upgrade to 1.4.0 first; see docs/operate/upgrading.md#kubernetes" $from $stop) }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* The pods serve plain HTTP. Without plainHTTP they accept logins as if a proxy had terminated TLS, so one must. */}}
{{- define "ringbin.checkExposure" }}
  {{- $proxies := include "ringbin.optionValue" (get (.Values.options | default dict) "trusted-proxies") | trimAll ", " }}
  {{- $type := .Values.service.type }}
  {{- $publishesPort := ne $type "ClusterIP" }}

  {{- if and .Values.ingress.enabled (not .Values.ingress.hosts) }}
    {{- fail "ingress.hosts: list at least one host name" }}
  {{- end }}

  {{- if .Values.plainHTTP }}
    {{- if or .Values.ingress.tlsSecret $proxies }}
      {{- fail "plainHTTP: turn it off, or remove ingress.tlsSecret and options.trusted-proxies" }}
    {{- end }}
  {{- else if and $publishesPort .Values.ingress.enabled }}
    {{- fail (printf "service.type: %s would publish plain HTTP beside the ingress that terminates TLS; use ClusterIP" $type) }}
  {{- else if and $publishesPort (not $proxies) }}
    {{- fail (printf "service.type: %s would publish plain HTTP. Use the ingress, list the proxy that terminates TLS in options.trusted-proxies, or set plainHTTP for a trusted network" $type) }}
  {{- else if and $publishesPort (regexMatch "/0+ *(,|$)" $proxies) }}
    {{- fail (printf "options.trusted-proxies: every client of the %s service would count as a proxy; list only the proxy that terminates TLS" $type) }}
  {{- else if and .Values.ingress.enabled (not $proxies) }}
    {{- fail "options.trusted-proxies: list the network of the ingress controller's pods, because all clients would otherwise share one rate limit" }}
  {{- end }}
{{- end }}
