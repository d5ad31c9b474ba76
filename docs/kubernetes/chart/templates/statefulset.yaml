{{- $name := include "ringbin.name" . -}}
{{- include "ringbin.check" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ include "ringbin.labels" . }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  podManagementPolicy: Parallel # one pod alone never becomes ready
  selector:
    matchLabels: {{ include "ringbin.labels" . }}
  template:
    metadata:
      labels: {{ include "ringbin.labels" . }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      terminationGracePeriodSeconds: 45 # preStop, and the 30 s within which a node exits
      enableServiceLinks: false # they would be variables RINGBIN_*, as options are
      automountServiceAccountToken: false
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        podAntiAffinity: # three copies on one machine are one copy
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{ include "ringbin.labels" . }}
      securityContext:
        runAsNonRoot: true
        {{- if .Values.podSecurityContext.enabled }}
        {{- range $field, $id := omit .Values.podSecurityContext "enabled" }}
        {{ $field }}: {{ int64 $id }}
        {{- end }}
        {{- end }}
        fsGroupChangePolicy: OnRootMismatch # or each start would change the rights of all files
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: ringbin
          image: {{ print .Values.image.repository ":" (.Values.image.tag | default .Chart.AppVersion) | toYaml }}
          command: # a pod in maintenance has its volumes but runs no node, for a restore or a recovery
            - sh
            - -c
            - |
              case ",$MAINTENANCE_PODS," in *[,\ ]"$POD_NAME"[,\ ]*)
                echo '{"level":"WARN","msg":"in maintenance: to start the node, delete the ConfigMap {{ $name }}-maintenance and then this pod"}'
                trap 'exit 0' TERM
                sleep infinity &
                wait
                exit 1
              esac
              exec ringbin "$@"
            - sh
          args:
            - serve
            - --data-dir=/data/node # the volume's root belongs to root, so the node could not close it to others
            - --name=$(POD_NAME)
            - --advertise-host=$(POD_NAME).{{ $name }}-nodes
            {{- /* Two pods keep the arguments of three, so that this step of a shrink restarts none. */}}
            {{- $founders := ternary 1 3 (eq (int .Values.replicas) 1) }}
            - --bootstrap-expect={{ $founders }}
            - --join={{ range $i := until $founders }}{{ if $i }},{{ end }}{{ $name }}-{{ $i }}.{{ $name }}-nodes:8081{{ end }}
            - --http=0.0.0.0:8080
            - {{ if .Values.plainHTTP }}--plain-http{{ else }}--behind-tls{{ end }}
            - --admin={{ if .Values.monitoringNamespace }}0.0.0.0{{ else }}127.0.0.1{{ end }}:8083
            - --log-format=json
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: RINGBIN_CLUSTER_SECRET_FILE # also for commands in "kubectl exec"
              value: /secret/cluster.secret
            - name: RINGBIN_DATA_DIR
              value: /data/node
            {{- with .Values.drives }}
            - name: RINGBIN_DRIVE
              value: {{ range $i, $_ := . }}{{ if $i }},{{ end }}/drives/{{ add1 $i }}{{ end }}
            {{- end }}
            {{- range $option, $value := .Values.options }}
            - name: RINGBIN_{{ $option | upper | replace "-" "_" }}
              value: {{ include "ringbin.optionValue" $value | replace "$" "$$" | quote }}
            {{- end }}
            - name: MAINTENANCE_PODS
              valueFrom:
                configMapKeyRef: {name: {{ $name }}-maintenance, key: pods, optional: true}
          envFrom: # the RINGBIN_INIT_* variables, with which a new cluster creates its first account
            - secretRef: {name: {{ include "ringbin.initSecret" . | quote }}, optional: true}
          ports:
            - {name: http, containerPort: 8080}
            - {name: rpc, containerPort: 8081}
            - {name: gossip-tcp, containerPort: 8082}
            - {name: gossip-udp, containerPort: 8082, protocol: UDP}
            - {name: admin, containerPort: 8083}
          terminationMessagePolicy: FallbackToLogsOnError # "kubectl describe pod" shows why a node has refused to start
          startupProbe: # opening a large store after a crash takes time, and a restore can take days
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 302400 # a week
          livenessProbe: # a node that is not ready recovers automatically, and a restart only delays it
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          lifecycle:
            preStop: # the pod leaves the service before the node refuses requests
              exec: {command: [sleep, "5"]}
          resources: # the node sizes its caches and buffers for the memory limit
            {{- $defaults := dict "requests" (pick .Values.resources.limits "memory") }}
            {{- mergeOverwrite $defaults .Values.resources | toYaml | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secret, mountPath: /secret, readOnly: true}
            - {name: tmp, mountPath: /tmp} # backup commands keep copies of the metadata here
            {{- range $i, $_ := .Values.drives }}
            - {name: drive{{ add1 $i }}, mountPath: /drives/{{ add1 $i }}}
            {{- end }}
            {{- range $i, $secret := .Values.secrets.files }}
            - {name: files{{ add1 $i }}, mountPath: /secrets/{{ $secret }}, readOnly: true}
            {{- end }}
      volumes:
        - name: secret
          secret:
            secretName: {{ include "ringbin.clusterSecret" . | quote }}
            defaultMode: 288 # 0440
        - name: tmp
          emptyDir: {}
        {{- range $i, $secret := .Values.secrets.files }}
        - name: files{{ add1 $i }}
          secret: {secretName: {{ quote $secret }}, defaultMode: 288}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      {{- include "ringbin.claim" .Values.storage | nindent 6 }}
    {{- range $i, $drive := .Values.drives }}
    - metadata:
        name: drive{{ add1 $i }}
      {{- include "ringbin.claim" $drive | nindent 6 }}
    {{- end }}
