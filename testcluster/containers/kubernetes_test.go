package containers

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

// Texts that identify blocks of the guide.
const (
	guideInstall        = "helm upgrade --install"
	guideBackupSecret   = "generic ringbin-backup"
	guideMarkDrive      = "ringbin-0 -- ringbin drive add"
	guideShrink         = "--force --wait"
	guideEndMaintenance = "ringbin-maintenance kubectl delete pod ringbin-1"
)

const kubeStatus = "kubectl exec ringbin-0 -- ringbin cluster status --output json"

// TestKubernetes follows docs/operate/kubernetes.md on real kubelets.
func TestKubernetes(t *testing.T) {
	if os.Getenv("RINGBIN_KUBERNETES") == "" {
		t.Skip("make try-kubernetes runs this")
	}
	guide := readKubeGuide(t)
	nodes := startKubernetes(t)

	scenarios := []struct {
		name string
		run  func(*kubeUser)
	}{
		{"lifecycle", (*kubeUser).disruptPods},
		{"single", (*kubeUser).runOneReplica},
		{"rendered", (*kubeUser).shrinkWithoutLookup},
		{"upgrade", (*kubeUser).upgradeAndRestore},
		{"refusal", (*kubeUser).upgradeFromRefusedRelease},
	}
	finished := 0
	for _, scenario := range scenarios {
		t.Run(scenario.name, func(t *testing.T) {
			scenario.run(newKubeUser(t, nodes, guide))
			finished++
		})
	}

	for block, used := range guide.used {
		if !used && finished == len(scenarios) {
			t.Errorf("no scenario uses this block of the guide:\n%s", block)
		}
	}
}

func (u *kubeUser) upgradeAndRestore() {
	u.sh("kubectl apply -f /cluster/released.yaml")
	w := u.startWriter()
	u.awaitMembers(3)
	w.check("the release's manifest and image")

	const program = "kubectl exec ringbin-0 -- sha256sum /usr/local/bin/ringbin | sha256sum --check"
	u.refused(program, "FAILED")
	u.follow("kubectl apply")
	u.awaitHealthy(3)
	u.sh(program)
	w.checkUninterrupted("upgrade to this manifest and image")

	u.configureBackups()
	u.follow("--take-ownership")
	u.awaitHealthy(3)
	w.checkUninterrupted("move to Helm, with backups")

	u.follow("delete pvc")
	u.await("curl -sS -m 5 http://" + podIP("ringbin-1") + ":8083/healthz | grep 'takes its place if'")
	u.awaitField("pods", "{..started} / {..ready}", "true true true / true false true")
	u.follow("cluster remove")
	u.awaitHealthy(3)
	w.checkUninterrupted("lost volume")

	u.prepareRestore(w)
	u.follow("backup restore", "--adopt")
	u.awaitMembers(3)
	u.awaitBackup()
	w.check("restore")
}

// upgradeFromRefusedRelease tries a rolling update with Helm and without it, and then stops all pods as advised.
func (u *kubeUser) upgradeFromRefusedRelease() {
	u.sh("kubectl apply -f /cluster/refused.yaml")
	w := u.startWriter()
	u.awaitMembers(3)
	w.check("the refused release's manifest and image")

	u.refused(u.block("--take-ownership"), "or upgrade to 1.4.0 first")
	u.awaitField("statefulset ringbin", "{.metadata.generation}", "1")

	apply, _, _ := strings.Cut(u.block("kubectl apply"), "kubectl rollout")
	u.sh(apply)
	u.await("kubectl describe pod ringbin-2 | grep 'stop all nodes.*upgrade the cluster to 1.4.0'")
	u.awaitField("pods", "{..ready}", "true true false")
	w.checkUninterrupted("a refused rolling update")

	u.follow("--replicas=0", "kubectl apply")
	u.awaitHealthy(3)
	w.check("upgrade after stopping all pods")
}

func (u *kubeUser) runOneReplica() {
	u.setReplicas(1)
	u.sh("kubectl create secret tls ringbin-tls --cert /cluster/cert.pem --key /cluster/key.pem")
	u.configureBackups()
	u.addValues("ingress:")
	u.sh(`awk '!/^options:/ || !seen++' values.yaml >merged && mv merged values.yaml`) // both blocks add options
	u.follow(guideInstall)
	w := u.startWriter()
	w.check("one replica")

	u.sh("echo 10.9.0.10 files.example >>/etc/hosts")
	u.await(`s3() { curl -fsS --cacert /cluster/cert.pem --aws-sigv4 aws:amz:us-east-1:s3 --user ringbin:$(<s3.secret) "$@"; }
		s3 -T values.yaml https://files.example/files/values
		s3 https://files.example/files/values | cmp - values.yaml`)

	const driveHasBlobs = "kubectl exec ringbin-0 -- find /drives/1 -type f -size +500k | grep ."
	u.addValues("drives:")
	u.refused(u.block(guideInstall), "updates to statefulset spec")
	u.follow("--cascade=orphan")
	u.awaitField("pvc", "{..storageClassName}", "ssd hdd")
	u.await(driveHasBlobs)
	w.check("new drive")

	u.prepareRestore(w)
	u.sh("kubectl exec ringbin-0 -- ringbin drive add /drives/1")
	u.follow("backup restore")
	u.sh(driveHasBlobs)
	u.follow("--adopt")
	u.awaitBackup()
	w.check("restore with a drive")

	u.setReplicas(3)
	u.follow(guideInstall)
	for _, pod := range []string{"ringbin-1", "ringbin-2"} {
		u.markDrive(pod)
	}
	u.awaitMembers(3)
	w.check("growth to three replicas")

	u.sh("helm rollback ringbin")
	u.awaitLostQuorum()
	u.follow(guideInstall)
	u.awaitMembers(3)
	w.check("rollback to one replica, and three again")

	u.follow(guideShrink)
	u.sh("kubectl rollout status statefulset ringbin")
	u.awaitMembers(1)
	w.check("back to one replica")
}

// shrinkWithoutLookup applies rendered manifests, as Argo CD does, so the chart cannot refuse to remove members.
func (u *kubeUser) shrinkWithoutLookup() {
	apply := func(replicas int) {
		u.setReplicas(replicas)
		u.sh("helm template ringbin ./chart -f values.yaml | kubectl apply -f -")
	}
	apply(3)
	w := u.startWriter()
	u.awaitMembers(3)
	w.check("rendered manifest")

	apply(1)
	u.awaitLostQuorum()
	apply(3)
	u.sh("kubectl rollout status statefulset ringbin")
	u.awaitHealthy(3)
	w.check("one replica without a departure, and three again")

	u.sh(strings.Replace(u.block(guideShrink), "helm upgrade", "# helm upgrade", 1))
	apply(1)
	u.sh("kubectl rollout status statefulset ringbin")
	u.awaitMembers(1)
	w.check("one replica after the departures")
}

// awaitLostQuorum waits until the only pod left of three has restarted as a single replica, and names the missing members.
func (u *kubeUser) awaitLostQuorum() {
	u.t.Helper()
	u.await("kubectl get pod ringbin-0 -o yaml | grep -e --bootstrap-expect=1")
	u.awaitField("pods", "{..started} / {..ready}", "true / false")
	u.await(`kubectl exec ringbin-0 -- ringbin doctor >findings || true
		cat findings
		grep ringbin-1 findings
		grep ringbin-2 findings
		grep 'Start the members that are down' findings`)
}

func (u *kubeUser) disruptPods() {
	u.sh("echo 'plainHTTP: true' >>values.yaml")
	u.installWithoutDNS()
	w := u.startWriter()
	u.follow(guideInstall, "admin token")
	u.awaitHealthy(3)
	u.awaitField("poddisruptionbudget ringbin", "{.status.disruptionsAllowed}", "1")
	w.check("installation before the names resolve")

	u.deleteLeaderDuringUpload(w)
	u.awaitHealthy(3)
	w.checkUninterrupted("leader deleted during an upload")

	// This includes the sandboxes, so the pods get new addresses.
	address := u.sh("echo " + podIP("ringbin-0"))
	for _, node := range u.nodes {
		node.Sh(u.t, "for task in $(ctr -n k8s.io tasks list -q); do ctr -n k8s.io tasks kill -s KILL $task || true; done")
	}
	u.await("[ " + podIP("ringbin-0") + " != " + address + " ]")
	u.awaitHealthy(3)
	w.check("all pods killed")

	u.follow("pods=ringbin-1", "fsck", guideEndMaintenance)
	u.awaitHealthy(3)
	w.checkUninterrupted("fsck of one node")

	u.reinstallAndRecover(w)
	u.awaitHealthy(3)
	w.check("reinstallation, recover and rejoin")

	u.scaleUpAndDown()
	u.awaitHealthy(3)
	w.check("a fourth pod joins and leaves")

	u.addValues("drives:")
	u.follow("--cascade=orphan")
	u.awaitHealthy(3)
	w.checkUninterrupted("new drives")

	u.sh(strings.ReplaceAll(u.block("delete pvc"), "data-", "drive1-"))
	u.awaitMembers(3)
	u.markDrive("ringbin-1")
	u.awaitHealthy(3)
	w.checkUninterrupted("lost drive")

	u.follow("delete pvc", "cluster remove")
	u.awaitHealthy(3)
	w.checkUninterrupted("lost volume beside a drive")

	u.sh("helm template ringbin ./chart -f values.yaml | kubectl apply --validate=strict -f -")
	u.sh(`kubectl get secret ringbin -o jsonpath='{.data.cluster\.secret}' | base64 -d | cmp - cluster.secret`)
	w.checkUninterrupted("second rendering")
}

// installWithoutDNS checks that pods which cannot find each other are live and listed as peers, but get no clients.
func (u *kubeUser) installWithoutDNS() {
	u.sh("kill -STOP $(</run/coredns.pid)")
	defer u.sh("kill -CONT $(</run/coredns.pid)")

	u.sh("helm install ringbin ./chart -f values.yaml")
	u.awaitField("pods", "{..started}", "true true true")
	u.refused("curl -fsS http://"+podIP("ringbin-0")+":8080/readyz", "503")
	u.awaitField("endpointslices -l kubernetes.io/service-name=ringbin-nodes", "{..ready}", "true true true")
	u.awaitField("endpointslices -l kubernetes.io/service-name=ringbin", "{..ready}", "false false false")
}

// deleteLeaderDuringUpload checks that the node finishes the upload, and exits within the grace period.
func (u *kubeUser) deleteLeaderDuringUpload(w *kubeWriter) {
	leader := u.sh(kubeStatus + " | jq -er '.nodes[] | select(.leader).name'")
	address := u.sh("echo " + podIP(leader) + ":8080")
	u.sh("kubectl patch pod " + leader + " -p 'metadata: {finalizers: [test.example/exit-status]}'")

	w.putAround(address, func() {
		u.sh("kubectl delete pod --wait=false " + leader)
		u.sh("while curl -fs http://" + address + "/readyz; do sleep 0.2; done")
	})

	u.awaitField("pod "+leader, "{..state.terminated.exitCode}", "0")
	u.sh("kubectl patch pod " + leader + " -p 'metadata: {finalizers: null}'")
}

// reinstallAndRecover stops the writer first, because a recovery loses what the survivor has not received.
func (u *kubeUser) reinstallAndRecover(w *kubeWriter) {
	w.stop()
	u.awaitHealthy(3)
	u.uninstall()

	u.sh(`kubectl create configmap ringbin-maintenance --from-literal=pods=ringbin-0,ringbin-1,ringbin-2
		helm install ringbin ./chart -f values.yaml`)
	w.start()
	u.await("for i in 0 1 2; do kubectl logs ringbin-$i | grep 'in maintenance'; done")
	u.sh(`kubectl exec ringbin-0 -- ringbin cluster recover --yes
		kubectl exec ringbin-1 -- ringbin cluster rejoin --yes --force
		kubectl exec ringbin-2 -- ringbin cluster rejoin --yes --force
		kubectl delete configmap ringbin-maintenance
		kubectl delete pods --all`)
}

func (u *kubeUser) scaleUpAndDown() {
	u.setReplicas(1)
	u.refused(u.block(guideInstall), "the cluster has 3 pods")

	u.setReplicas(kubeletCount)
	u.follow(guideInstall)
	u.awaitHealthy(kubeletCount)

	u.sh("helm upgrade ringbin ./chart -f values.yaml --set replicas=5")
	u.await("kubectl get pod ringbin-4 -o jsonpath='{..message}' | grep anti-affinity")
	u.follow(guideInstall)

	u.sh("kubectl exec ringbin-0 -- ringbin cluster leave ringbin-3 --wait")
	u.setReplicas(3)
	u.follow(guideInstall)
}

// prepareRestore gives up all volumes, and follows the guide until the first new pod is in maintenance.
// A backup is seconds behind, so the writer pauses until it has caught up.
func (u *kubeUser) prepareRestore(w *kubeWriter) {
	w.stop()
	u.awaitBackup()
	u.uninstall()

	u.follow("create namespace")
	u.prepareNamespace()
	u.follow(guideBackupSecret, "pods=ringbin-0")
	w.start()
}

func (u *kubeUser) markDrive(pod string) {
	u.sh(strings.ReplaceAll(u.block(guideMarkDrive), "ringbin-0", pod))
}

func (u *kubeUser) uninstall() {
	u.sh("helm uninstall ringbin")
	u.awaitField("pods", "{.items[*].metadata.name}", "")
}

func (u *kubeUser) configureBackups() {
	u.follow("ringbin backup key", guideBackupSecret)
	u.addValues("backup-to:")
}

func (u *kubeUser) setReplicas(n int) {
	u.sh(fmt.Sprintf("sed -i 's/^replicas: .*/replicas: %d/' values.yaml", n))
}

// awaitBackup waits until the continuous backup has all writes up to now.
func (u *kubeUser) awaitBackup() {
	u.t.Helper()
	u.await(fmt.Sprintf(`%s | jq -e '.followers, any(.followers[]; .reaches > "%s")'`, kubeStatus, time.Now().UTC().Format(time.RFC3339)))
}

// awaitMembers waits until n pods are ready, and are the members of one cluster under their DNS names.
func (u *kubeUser) awaitMembers(n int) {
	u.t.Helper()
	u.awaitField("pods", "{..ready}", strings.TrimSpace(strings.Repeat("true ", n)))
	u.await(fmt.Sprintf("[ $(kubectl exec ringbin-0 -- ringbin cluster status | grep -c '.ringbin-nodes:8081') = %d ]", n))
}

// awaitHealthy also waits until doctor finds nothing in any pod.
func (u *kubeUser) awaitHealthy(n int) {
	u.t.Helper()
	u.awaitMembers(n)
	for i := range n {
		u.await(fmt.Sprintf("kubectl exec ringbin-%d -- ringbin doctor", i))
	}
}

// podIP returns a shell expression for the address of a pod.
func podIP(pod string) string { return "$(kubectl get pod " + pod + " -o jsonpath={.status.podIP})" }
