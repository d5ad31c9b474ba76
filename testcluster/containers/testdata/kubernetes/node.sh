#!/usr/bin/env bash
# "node.sh N COUNT" turns the box with the address 10.9.0.1N into a Kubernetes node. Node 0 comes first, and also runs
# the control plane, DNS, the ingress controller and a store for backups. All boxes share /cluster, which has the images.
set -euo pipefail

if [ "${container:-}" != box ] || [ -w /proc/sys/vm/overcommit_memory ]; then
	echo 'This script runs only in a box, where it cannot change the settings of the machine.' >&2
	exit 1
fi

number=$1 count=$2
hub=10.9.0.10 cert=/cluster/cert.pem key=/cluster/key.pem
export KUBECONFIG=/root/.kube/config

daemon() {
	setsid "$@" </dev/null &>"/var/log/$1.log" &
	echo $! >"/run/$1.pid"
}

await() {
	until "$@" &>/dev/null; do sleep 1; done
}

# One certificate identifies every server and every client.
configure_access() {
	[ -e $cert ] || openssl req -x509 -noenc -newkey rsa:2048 -keyout $key -out $cert \
		-subj /O=system:masters/CN=admin -addext subjectAltName=IP:$hub,DNS:files.example
	kubectl config set-cluster boxes --server https://$hub:6443 --certificate-authority $cert
	kubectl config set-credentials admin --client-certificate $cert --client-key $key
	kubectl config set-context boxes --cluster boxes --user admin
	kubectl config use-context boxes
}

start_control_plane() {
	daemon etcd --data-dir /run/etcd
	daemon kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address $hub --advertise-address $hub \
		--service-cluster-ip-range 10.96.0.0/16 --tls-cert-file $cert --tls-private-key-file $key --client-ca-file $cert \
		--kubelet-client-certificate $cert --kubelet-client-key $key --kubelet-preferred-address-types InternalIP \
		--service-account-issuer boxes --service-account-key-file $key --service-account-signing-key-file $key
	await kubectl get --raw /readyz

	local program
	for program in kube-controller-manager kube-scheduler; do
		daemon $program --kubeconfig $KUBECONFIG --leader-elect=false --secure-port 0
	done

	kubectl create -f - <<-EOF
		apiVersion: storage.k8s.io/v1
		kind: StorageClass
		metadata: {name: ssd, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
		provisioner: kubernetes.io/no-provisioner
		volumeBindingMode: WaitForFirstConsumer
		---
		apiVersion: storage.k8s.io/v1
		kind: StorageClass
		metadata: {name: hdd}
		provisioner: kubernetes.io/no-provisioner
		volumeBindingMode: WaitForFirstConsumer
	EOF
}

start_services() {
	cat >/etc/Corefile <<-EOF
		. {
			kubernetes cluster.local {
				kubeconfig $KUBECONFIG boxes
			}
			cache
		}
	EOF
	daemon coredns -conf /etc/Corefile

	daemon traefik --global.checkNewVersion=false --global.sendAnonymousUsage=false \
		--providers.kubernetesIngress --entryPoints.https.address=:443 --entryPoints.https.http.tls

	RINGBIN_INIT_SECRET=SECRET-ACCESS-KEY daemon ringbin serve --data-dir /var/tmp/store --http $hub:9000 --plain-http \
		--init-access-key ACCESS-KEY-ID --ballast-bytes 0

	# Only this node has clients of services. The zeros keep kube-proxy from changing the machine's connection tracking.
	ip route add 10.96.0.0/16 dev eth0
	daemon kube-proxy --kubeconfig $KUBECONFIG --proxy-mode nftables --cluster-cidr 10.244.0.0/16 --oom-score-adj 0 \
		--conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
}

connect_pods() {
	local other
	echo 1 >/proc/sys/net/ipv4/ip_forward # of the box's own network
	for ((other = 0; other < count; other++)); do
		[ $other = "$number" ] || ip route add 10.244.$other.0/24 via 10.9.0.1$other
	done

	mkdir /etc/pod-network
	cat >/etc/pod-network/bridge.conf <<-EOF
		{
			"cniVersion": "1.0.0", "name": "pods", "type": "bridge", "isDefaultGateway": true,
			"ipam": {"type": "host-local", "subnet": "10.244.$number.0/24"}
		}
	EOF
}

start_containerd() {
	cat >/etc/containerd/config.toml <<-EOF
		version = 2
		[plugins."io.containerd.grpc.v1.cri"]
		cni = {bin_dir = "/usr/lib/cni", conf_dir = "/etc/pod-network"}
		disable_apparmor = true # it would load a profile into the machine's kernel
		restrict_oom_score_adj = true
		sandbox_image = "localhost/pause:latest"
	EOF
	daemon containerd
	await ctr version
	ctr --namespace k8s.io images import /cluster/images.tar
}

# A kubelet sets these for the whole machine. With protectKernelDefaults it only reads them, and here it reads private files.
show_kernel_settings() {
	local path value
	while read -r path value; do
		echo "$value" >"/run/${path##*/}"
		mount --bind "/run/${path##*/}" "/proc/sys/$path"
	done <<-EOF
		kernel/panic 10
		kernel/panic_on_oops 1
		vm/overcommit_memory 1
	EOF
}

start_kubelet() {
	# It insists on a kernel log, and gets one that stays empty.
	mkfifo /dev/kmsg
	daemon sleep infinity 3<>/dev/kmsg

	cat >/etc/kubelet.yaml <<-EOF
		apiVersion: kubelet.config.k8s.io/v1beta1
		kind: KubeletConfiguration
		authentication: {x509: {clientCAFile: $cert}}
		clusterDNS: [$hub]
		clusterDomain: cluster.local
		resolvConf: ""
		# Leave the machine as it is.
		protectKernelDefaults: true
		failSwapOn: false
		maxOpenFiles: $(ulimit -Hn)
		oomScoreAdj: 0
		# The disk is shared, and no registry could replace an image.
		evictionHard: {nodefs.available: "0%"}
		imageGCHighThresholdPercent: 100
	EOF
	daemon kubelet --config /etc/kubelet.yaml --kubeconfig $KUBECONFIG --node-ip "10.9.0.1$number" --housekeeping-interval 1m
}

# Like new disks, the volumes belong to root and have a lost+found. Kubernetes applies fsGroup to local volumes, but not to host paths.
print_new_volumes() {
	local volume
	for volume in ssd-{1..9} hdd-{1..4}; do
		install -d -m 700 /var/tmp/$volume/lost+found
		cat <<-EOF
			---
			apiVersion: v1
			kind: PersistentVolume
			metadata: {name: $HOSTNAME-$volume}
			spec:
			  storageClassName: ${volume%-*}
			  accessModes: [ReadWriteOnce]
			  capacity: {storage: 1Ti}
			  local: {path: /var/tmp/$volume}
			  nodeAffinity:
			    required:
			      nodeSelectorTerms:
			        - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [$HOSTNAME]}]
		EOF
	done
}

configure_access
if [ "$number" = 0 ]; then
	start_control_plane
	start_services
fi
connect_pods
start_containerd
show_kernel_settings
start_kubelet
print_new_volumes | kubectl create -f -
