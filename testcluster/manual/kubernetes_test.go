package manual

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"ringbin/testcluster/processes"
)

const (
	kubernetesPage = "docs/operate/kubernetes.md"
	manifests      = "docs/kubernetes/ringbin.yaml"
)

// apiServer starts the API server of Kubernetes on the machine's loopback.
const apiServer = `cd
openssl genrsa -out accounts.key 2048
echo "$(openssl rand -hex 16),admin,1,system:masters" >tokens.csv
etcd --data-dir etcd --unsafe-no-fsync --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379 >etcd.log 2>&1 &
kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir certs --bind-address 127.0.0.1 --advertise-address 10.0.0.9 \
	--service-cluster-ip-range 10.96.0.0/24 --token-auth-file tokens.csv --disable-admission-plugins TaintNodesByCondition \
	--service-account-issuer test --service-account-key-file accounts.key --service-account-signing-key-file accounts.key >api.log 2>&1 &
kubectl config set-cluster test --server https://127.0.0.1:6443 --certificate-authority certs/apiserver.crt
kubectl config set-credentials test --token "$(cut -d , -f 1 tokens.csv)"
kubectl config set-context test --cluster test --user test
kubectl config use-context test`

// controllers starts the rest but for kubelets. The three nodes and four volumes are records only.
const controllers = `
kube-controller-manager --kubeconfig .kube/config --leader-elect=false --secure-port 0 \
	--controllers statefulset,serviceaccount,persistentvolume-binder,disruption,endpointslice >controllers.log 2>&1 &
kube-scheduler --kubeconfig .kube/config --leader-elect=false --secure-port 0 >scheduler.log 2>&1 &
kubectl label namespace default pod-security.kubernetes.io/enforce=restricted
for i in 0 1 2; do
	echo '{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "m'$i'", "labels": {"kubernetes.io/hostname": "m'$i'"}},
		"status": {"allocatable": {"cpu": "8", "memory": "32Gi", "pods": "100"}}}' | kubectl create -f -
done
for i in 0 1 2 3; do
	echo '{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "v'$i'"},
		"spec": {"capacity": {"storage": "1Ti"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/srv/v'$i'"}}}' | kubectl create -f -
done
cp /usr/share/doc/ringbin/` + manifests + ` .`

// TestManifestsOnMachines gives the manifests to the real API server, controllers and scheduler.
func TestManifestsOnMachines(t *testing.T) {
	programs := []string{"etcd", "kubectl", "kube-apiserver", "kube-controller-manager", "kube-scheduler"}
	needMachines(t, append([]string{"openssl"}, programs...)...)
	all := startMachines(t, processes.Build(t), hosts[len(hosts)-1:])
	m := all[0]
	m.bring(programs...)
	m.must(apiServer)
	m.eventually("kubectl get --raw /readyz && kubectl get namespace default || false")
	m.must(controllers)
	typePage(t, kubernetesPage, all, func(text string) bool { return !execLine.MatchString(text) })
	m.must("kubectl apply --validate=strict --warnings-as-errors -f ringbin.yaml")
	is := func(want, what, path string) {
		t.Helper()
		m.eventually(fmt.Sprintf(`got=$(kubectl get %s -o jsonpath='%s' | xargs -n 1 | sort | xargs); echo "$got"; [ "$got" = '%s' ]`, what, path, want))
	}
	is("m0 m1 m2", "pods", "{.items[*].spec.nodeName}")

	// The test reports what kubelets would. Pods have names before they are ready, and get no clients.
	report := func(ready string) {
		m.must(`for i in 0 1 2; do kubectl patch pod ringbin-$i --subresource status --type merge -p '{"status": {"phase": "Running",
			"podIP": "10.1.0.1'$i'", "podIPs": [{"ip": "10.1.0.1'$i'"}], "conditions": [{"type": "Ready", "status": "` + ready + `"}]}}'; done`)
	}
	const slicesOf = "endpointslices -l kubernetes.io/service-name="
	report("False")
	is("ringbin-0=true ringbin-1=true ringbin-2=true", slicesOf+"ringbin-nodes", "{range .items[*].endpoints[*]}{.hostname}={.conditions.ready} {end}")
	is("false false false", slicesOf+"ringbin", "{.items[*].endpoints[*].conditions.ready}")
	report("True")
	is("true true true", slicesOf+"ringbin", "{.items[*].endpoints[*].conditions.ready}")
	is("8080", slicesOf+"ringbin", "{.items[*].ports[*].port}")
	is("1", "poddisruptionbudget ringbin", "{.status.disruptionsAllowed}")

	m.must("kubectl scale statefulset ringbin --replicas 4")
	m.eventually("kubectl get pod ringbin-3 -o jsonpath='{.status.conditions[*].message}' | grep anti-affinity")
}

// podSpec has the parts of the StatefulSet's pods that a process depends on.
type podSpec struct {
	Grace    int `yaml:"terminationGracePeriodSeconds"`
	Security struct {
		User  int `yaml:"runAsUser"`
		Group int `yaml:"fsGroup"`
	} `yaml:"securityContext"`
	Containers []struct {
		Args    []string
		Env     []struct{ Name, Value string }
		EnvFrom []struct {
			Secret struct{ Name string } `yaml:"secretRef"`
		} `yaml:"envFrom"`
		Ports []struct {
			Name   string
			Number int `yaml:"containerPort"`
		}
		Mounts    []mount `yaml:"volumeMounts"`
		Live      probe   `yaml:"livenessProbe"`
		Ready     probe   `yaml:"readinessProbe"`
		Lifecycle struct {
			PreStop struct{ Exec struct{ Command []string } } `yaml:"preStop"`
		}
	}
	Volumes []volume
}

type mount struct {
	Name     string
	Path     string `yaml:"mountPath"`
	ReadOnly bool   `yaml:"readOnly"`
}

type volume struct {
	Name     string
	EmptyDir *struct{} `yaml:"emptyDir"`
	Secret   struct {
		Mode int `yaml:"defaultMode"`
	}
}

// TestPodHasTemporaryDirectory checks that /tmp is writable although the root file system is not. Backup commands need it.
func TestPodHasTemporaryDirectory(t *testing.T) {
	t.Parallel()
	_, spec := statefulSet(t)
	if !slices.ContainsFunc(spec.Volumes, func(v volume) bool {
		return v.EmptyDir != nil && slices.Contains(spec.Containers[0].Mounts, mount{Name: v.Name, Path: "/tmp"})
	}) {
		t.Errorf("%s mounts no writable emptyDir volume at /tmp", manifests)
	}
}

type probe struct {
	Get struct{ Path, Port string } `yaml:"httpGet"`
}

// statefulSet returns the name of the service that names the pods, and the pods' specification.
func statefulSet(t *testing.T) (service string, spec podSpec) {
	t.Helper()
	for documents := yaml.NewDecoder(bytes.NewReader(read(t, manifests))); ; {
		var d struct {
			Kind string
			Spec struct {
				Service  string `yaml:"serviceName"`
				Template struct{ Spec podSpec }
			}
		}
		if err := documents.Decode(&d); errors.Is(err, io.EOF) {
			t.Fatalf("%s has no StatefulSet", manifests)
		} else if err != nil {
			t.Fatal(err)
		}
		if d.Kind == "StatefulSet" {
			return d.Spec.Service, d.Spec.Template.Spec
		}
	}
}

// pods does for machines what Kubernetes does for the pods of the manifests.
type pods struct {
	t       *testing.T
	all     []machine
	service string
	spec    podSpec
	starts  int // so far; each start has a new address
}

// newVolume makes an empty volume, with the rights that fsGroup gives it.
func (p *pods) newVolume(i int) {
	p.all[i].must(fmt.Sprintf("rm -rf /data; install -d -m 2775 -g %d /data; mkdir -m 700 /data/lost+found", p.spec.Security.Group))
}

// in returns a command line that runs in a pod's container. It can write only to its volume and to /tmp.
func (p *pods) in(i int, command string) string {
	line := fmt.Sprintf("setpriv --reuid=%d --regid=%d --clear-groups --no-new-privs env -i PATH=/usr/bin HOME=/nowhere",
		p.spec.Security.User, p.spec.Security.Group)
	line += " " + raftVariable(len(p.all))
	for _, v := range p.spec.Containers[0].Env {
		line += " " + v.Name + "=" + v.Value
	}
	if from := p.spec.Containers[0].EnvFrom; len(from) == 1 && from[0].Secret.Name == "ringbin-init" { // as the page creates it
		line += " RINGBIN_INIT_ACCESS_KEY=ringbin RINGBIN_INIT_SECRET=the-secret-of-this-test RINGBIN_INIT_BUCKETS=files,backups"
	}
	return line + " " + strings.ReplaceAll(command, "$(POD_NAME)", fmt.Sprintf("ringbin-%d", i))
}

// start starts a pod with a new address. Its name does not lead there yet.
func (p *pods) start(i int) {
	p.starts++
	p.all[i].addr = fmt.Sprintf("10.0.0.%d", 100+p.starts)
	p.all[i].must("ip addr flush dev eth0; ip addr add " + p.all[i].addr + "/24 dev eth0\n" +
		p.in(i, "ringbin "+strings.Join(p.spec.Containers[0].Args, " ")) + " >>/run/log 2>&1 & pid=$!")
	p.all[i].eventually(p.probe(i, p.spec.Containers[0].Live))
}

// publish lets the names of all pods lead to their addresses.
func (p *pods) publish() {
	lines := "127.0.0.1 localhost\n"
	for i, m := range p.all {
		lines += fmt.Sprintf("%s ringbin-%d.%s\n", m.addr, i, p.service)
	}
	for _, m := range p.all {
		m.must("printf '" + lines + "' >/etc/hosts")
	}
}

// probe returns the command that asks a pod at its address.
func (p *pods) probe(i int, by probe) string {
	for _, port := range p.spec.Containers[0].Ports {
		if port.Name == by.Get.Port {
			return fmt.Sprintf("curl -fsS http://%s:%d%s", p.all[i].addr, port.Number, by.Get.Path)
		}
	}
	p.t.Fatalf("a probe asks the port %q, which the container lacks", by.Get.Port)
	return ""
}

// ready waits until the first n pods are ready and have the file, and until doctor finds nothing.
func (p *pods) ready(n int, cid string) {
	p.t.Helper()
	for i, m := range p.all[:n] {
		m.eventually(p.probe(i, p.spec.Containers[0].Ready))
	}
	for i, m := range p.all[:n] {
		m.eventually(p.in(i, "ringbin doctor"))
		if cid != "" {
			m.must("curl -fsS http://127.0.0.1:8080/" + cid + " | cmp - /srv/shared/file")
		}
	}
	if members := strings.Count(p.all[0].must(p.in(0, "ringbin cluster status")), "."+p.service+":8081"); members != n {
		p.t.Fatalf("%d members with the names of pods, want %d", members, n)
	}
}

// execLine is a command of the page that runs in the first pod.
var execLine = regexp.MustCompile(`(?m)^kubectl exec (?:-it )?ringbin-0 -- (.*)$`)

// TestPodsOnMachines runs nodes as the manifests would, through the events that the page lists.
func TestPodsOnMachines(t *testing.T) {
	needMachines(t)
	p := &pods{t: t, all: startMachines(t, processes.Build(t), hosts[:4])}
	p.service, p.spec = statefulSet(t)
	first := p.all[0]
	defer func() { // before the shells end
		for i := 0; t.Failed() && i < len(p.all); i++ {
			log, _ := p.all[i].run("grep -v '\"request\"' /run/log | tail -n 15")
			t.Logf("end of the log of ringbin-%d:\n%s", i, log)
		}
	}()
	var typed []string
	for _, b := range blocks(t, kubernetesPage) {
		for _, m := range execLine.FindAllStringSubmatch(b.text, -1) {
			typed = append(typed, p.in(0, m[1]))
		}
	}
	remove := slices.IndexFunc(typed, func(line string) bool { return strings.Contains(line, "cluster remove ringbin-1") })
	if remove != len(typed)-1 {
		t.Fatalf("the last command of the page does not remove ringbin-1: %q", typed)
	}
	first.must("ringbin secret -o /srv/shared/secret; head -c 300000 /dev/urandom >/srv/shared/file")
	for i, m := range p.all {
		p.newVolume(i)
		m.must(fmt.Sprintf("install -D -m %o -g %d /srv/shared/secret /secret/..data/cluster.secret; ln -s ..data/cluster.secret /secret/",
			p.spec.Volumes[0].Secret.Mode, p.spec.Security.Group))
	}

	t.Log("three pods start before their names resolve")
	for i := range 3 {
		p.start(i)
	}
	if _, ready := first.run(p.probe(0, p.spec.Containers[0].Ready)); ready {
		t.Fatal("a pod is ready without the others")
	}
	p.publish()
	p.ready(3, "")
	for _, line := range typed[:remove] {
		first.must(line)
	}
	account := first.must(p.in(0, "ringbin account create --email bo@example.com --name Bo --balance-cents 100"))
	key := first.must(p.in(0, "ringbin key create --name a --account "+account) + " 2>/dev/null")

	t.Log("the leader is deleted during an upload")
	leader := slices.IndexFunc(p.all[:3], func(m machine) bool {
		_, leads := m.run("curl -fsS http://127.0.0.1:8083/metrics | grep -x 'ringbin_raft_is_leader 1'")
		return leads
	})
	if leader < 0 {
		t.Fatal("no leader")
	}
	p.stopDuringUpload(leader, key)
	cid := first.must("ringbin cid /srv/shared/file")
	p.start(leader)
	p.publish()
	p.ready(3, cid)

	t.Log("all pods are killed, and start with new addresses")
	for _, m := range p.all[:3] {
		m.must("kill -9 $pid; wait $pid || true")
	}
	for i := range 3 {
		p.start(i)
	}
	p.publish()
	p.ready(3, cid)

	t.Log("a pod gets an empty volume")
	p.all[1].must("kill -9 $pid; wait $pid || true")
	p.newVolume(1)
	p.start(1)
	p.publish()
	p.all[1].eventually("curl -sS http://127.0.0.1:8083/healthz | grep 'takes its place if'")
	p.all[1].must(p.probe(1, p.spec.Containers[0].Live))
	first.must(typed[remove])
	p.ready(3, cid)

	t.Log("a fourth pod joins")
	p.start(3)
	p.publish()
	p.ready(4, cid)
}

// stopDuringUpload deletes a pod while it has half of an upload. The upload must succeed, and the
// process must end with status 0 within the grace period.
func (p *pods) stopDuringUpload(i int, key string) {
	m := p.all[i]
	m.must(`(head -c 150000 /srv/shared/file; until [ -e /run/stopping ]; do sleep 0.1; done; tail -c +150001 /srv/shared/file) |
		curl -fsS -X POST -T - -H 'Authorization: Bearer ` + key + `' -H 'Content-Type: application/octet-stream' \
			'http://127.0.0.1:8080/api/content?retention_months=1' & upload=$!`)
	m.eventually("curl -fsS http://127.0.0.1:8083/metrics | grep -x 'ringbin_http_requests_in_flight 1'")
	m.must("began=$SECONDS\n" + p.in(i, strings.Join(p.spec.Containers[0].Lifecycle.PreStop.Exec.Command, " ")) + "\nkill -TERM $pid")
	m.eventually("! " + p.probe(i, p.spec.Containers[0].Ready) + " || false")
	m.must(fmt.Sprintf("touch /run/stopping\nwait $upload\nwait $pid\n[ $((SECONDS - began)) -lt %d ]", p.spec.Grace))
}
