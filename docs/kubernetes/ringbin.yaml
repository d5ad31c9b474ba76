# A three-node ringbin cluster. Create its secrets first: see ../operate/kubernetes.md.
# "make docs" generates this file from the chart.
# The admin port serves metrics without authentication, so only the namespace of Prometheus can reach it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ringbin
  labels: {app.kubernetes.io/name: ringbin}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: ringbin}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 8080}]
    - ports: [{port: 8081}, {port: 8082}, {port: 8082, protocol: UDP}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: ringbin}
    - ports: [{port: 8083}]
      from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: "monitoring"}
---
# Three nodes can spare one.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ringbin
  labels: {app.kubernetes.io/name: ringbin}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: ringbin}
---
# Gives each pod a name. Nodes must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: ringbin-nodes
  labels: {app.kubernetes.io/name: ringbin}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: ringbin}
  ports:
    - {name: rpc, port: 8081, targetPort: rpc}
    - {name: admin, port: 8083, targetPort: admin}
---
# For clients, and for the ingress that terminates TLS.
apiVersion: v1
kind: Service
metadata:
  name: ringbin
  labels: {app.kubernetes.io/name: ringbin}
spec:
  selector: {app.kubernetes.io/name: ringbin}
  ports:
    - {name: http, port: 80, targetPort: http}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ringbin
  labels: {app.kubernetes.io/name: ringbin}
spec:
  serviceName: ringbin-nodes
  replicas: 3
  podManagementPolicy: Parallel # one pod alone never becomes ready
  selector:
    matchLabels: {app.kubernetes.io/name: ringbin}
  template:
    metadata:
      labels: {app.kubernetes.io/name: ringbin}
    spec:
      terminationGracePeriodSeconds: 45 # preStop, and the 30 s within which a node exits
      enableServiceLinks: false # they would be variables RINGBIN_*, as options are
      automountServiceAccountToken: false
      affinity:
        podAntiAffinity: # three copies on one machine are one copy
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: ringbin}
      securityContext:
        runAsNonRoot: true
        fsGroup: 10001
        runAsGroup: 10001
        runAsUser: 10001
        fsGroupChangePolicy: OnRootMismatch # or each start would change the rights of all files
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: ringbin
          image: ringbin:2.0.0
          command: # a pod in maintenance has its volumes but runs no node, for a restore or a recovery
            - sh
            - -c
            - |
              case ",$MAINTENANCE_PODS," in *[,\ ]"$POD_NAME"[,\ ]*)
                echo '{"level":"WARN","msg":"in maintenance: to start the node, delete the ConfigMap ringbin-maintenance and then this pod"}'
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
            - --advertise-host=$(POD_NAME).ringbin-nodes
            - --bootstrap-expect=3
            - --join=ringbin-0.ringbin-nodes:8081,ringbin-1.ringbin-nodes:8081,ringbin-2.ringbin-nodes:8081
            - --http=0.0.0.0:8080
            - --behind-tls
            - --admin=0.0.0.0:8083
            - --log-format=json
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: RINGBIN_CLUSTER_SECRET_FILE # also for commands in "kubectl exec"
              value: /secret/cluster.secret
            - name: RINGBIN_DATA_DIR
              value: /data/node
            - name: MAINTENANCE_PODS
              valueFrom:
                configMapKeyRef: {name: ringbin-maintenance, key: pods, optional: true}
          envFrom: # the RINGBIN_INIT_* variables, with which a new cluster creates its first account
            - secretRef: {name: "ringbin-init", optional: true}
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
            limits:
              memory: 1Gi
            requests:
              cpu: 250m
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secret, mountPath: /secret, readOnly: true}
            - {name: tmp, mountPath: /tmp} # backup commands keep copies of the metadata here
      volumes:
        - name: secret
          secret:
            secretName: "ringbin"
            defaultMode: 288 # 0440
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}
