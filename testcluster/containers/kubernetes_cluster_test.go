package containers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"ringbin/testcluster/internal/box"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

const (
	kubeletCount = 4
	kubeStepWait = 4 * time.Minute
)

// kubePrograms returns mounts for the programs that the boxes take from this machine. It skips the test if one is missing.
func kubePrograms(t *testing.T) []box.Mount {
	t.Helper()
	if reason := box.Lacks("containerd"); reason != "" {
		t.Skip(reason)
	}

	var mounts []box.Mount
	for name := range strings.FieldsSeq("coredns etcd helm kube-apiserver kube-controller-manager kube-proxy kube-scheduler kubectl kubelet traefik") {
		path, err := exec.LookPath(name)
		if err != nil {
			t.Skipf("no %s on this machine", name)
		}
		mounts = append(mounts, box.Mount{From: path, To: "/usr/local/bin/" + name, ReadOnly: true})
	}
	return mounts
}

// kubeFiles returns a directory with the manifests of two releases, this tree's program, and the images of all three.
func kubeFiles(t *testing.T) string {
	t.Helper()
	e := newEngine(t)
	e.needBox() // the images get fixed names

	const manifest = "docs/kubernetes/ringbin.yaml"
	dir := e.sourceOf(releasedCommit, manifest)
	refusedManifest := filepath.Join(e.sourceOf(refusedCommit, manifest), manifest)
	const script = `cd "$1"
		mv ` + manifest + ` released.yaml
		cp "$5" refused.yaml
		refused=docker.io/library/$(sed -n 's/^ *image: //p' refused.yaml)
		old=docker.io/library/$(sed -n 's/^ *image: //p' released.yaml)
		new=registry.example/$(sed -n 's/^ *image: //p' "$2")
		docker tag "$3" $old
		docker tag "$4" $new
		docker tag "$6" $refused
		tar -C /usr/bin -ch catatonit | docker import --change 'ENTRYPOINT ["/catatonit", "-P"]' - localhost/pause
		docker save --multi-image-archive --output images.tar $refused $old $new localhost/pause
		cp /prebuilt ringbin`
	e.output(e.command("bash", "-euc", script, "bash", dir, filepath.Join(sourceRoot, manifest), e.releasedImage(), e.image(""),
		refusedManifest, e.imageOf(refusedCommit, "RINGBIN_REFUSED_BIN")))
	return dir
}

// startKubernetes returns the nodes of a new Kubernetes cluster. The first is also the operator's computer.
func startKubernetes(t *testing.T) []*box.Box {
	t.Helper()
	mounts := kubePrograms(t)
	files := kubeFiles(t)
	mounts = append(mounts,
		box.Mount{From: files, To: "/cluster"},
		box.Mount{From: filepath.Join(files, "ringbin"), To: "/usr/local/bin/ringbin", ReadOnly: true},
		box.Mount{From: sourceRoot, To: "/source", ReadOnly: true},
	)

	var nodes []*box.Box
	for i := range kubeletCount {
		nodes = append(nodes, box.Start(t, box.Options{Name: fmt.Sprint("k", i), Mounts: mounts}))
		if i > 0 {
			box.Link(t, nodes[0], "10.9.0.10/24", nodes[i], fmt.Sprintf("10.9.0.1%d/24", i))
		}
	}

	boot := func(node *box.Box, command string) {
		node.Sh(t, fmt.Sprintf("timeout %s %s || { tail -n 8 /var/log/*.log; exit 1; }", kubeTimeout(), command))
	}
	for i, node := range nodes {
		boot(node, fmt.Sprint("/source/testcluster/containers/testdata/kubernetes/node.sh ", i, " ", kubeletCount))
	}
	for _, node := range nodes {
		boot(node, "bash -c 'until kubectl wait --for condition=Ready node/$HOSTNAME &>/dev/null; do sleep 1; done'")
	}
	return nodes
}

// kubeTimeout is the limit of one step, as an argument of timeout(1).
func kubeTimeout() string { return fmt.Sprint(testenv.Scale(kubeStepWait).Seconds()) }

// kubeUser follows the guide in a namespace, and in a directory of the same name.
type kubeUser struct {
	t     *testing.T
	nodes []*box.Box
	name  string
	guide *kubeGuide
}

// newKubeUser returns a user who has created the secrets and the values.
func newKubeUser(t *testing.T, nodes []*box.Box, guide *kubeGuide) *kubeUser {
	t.Helper()
	u := &kubeUser{t: t, nodes: nodes, name: filepath.Base(t.Name()), guide: guide}
	nodes[0].Sh(t, "cp -r /source/docs/kubernetes /root/"+u.name)
	u.sh("kubectl create namespace " + u.name + "; kubectl config set-context --current --namespace " + u.name)
	t.Cleanup(u.cleanUp)

	u.follow("ringbin secret")
	u.prepareNamespace()
	u.addValues("replicas: 3")
	return u
}

// prepareNamespace creates the secrets. It also adapts the nodes to sharing one disk and a few cores.
func (u *kubeUser) prepareNamespace() {
	u.t.Helper()
	u.sh("kubectl label namespaces --all pod-security.kubernetes.io/enforce=restricted")
	u.follow("generic ringbin-init")
	u.sh(fmt.Sprintf(`kubectl patch secret ringbin-init -p 'stringData: {RINGBIN_BALLAST_BYTES: 1MiB, RINGBIN_RAFT_MULTIPLIER: "%d"}'`,
		testenv.RaftMultiplierFor(3)))
}

func (u *kubeUser) cleanUp() {
	if u.t.Failed() {
		u.t.Log(u.try(`kubectl get pods,pvc -o wide
			kubectl events | tail -n 20
			for pod in $(kubectl get pods -o name); do
				kubectl logs --prefix $pod | grep -v '"request"' | tail -n 15 || true
			done`))
	}
	u.sh("kubectl delete statefulsets,ingresses --all")
}

func (u *kubeUser) try(commands string) (string, error) {
	return box.Output(u.nodes[0].Command("timeout", kubeTimeout(), "bash", "-euo", "pipefail", "-c", "cd /root/"+u.name+"\n"+commands))
}

func (u *kubeUser) sh(commands string) string {
	u.t.Helper()
	out, err := u.try(commands)
	if err != nil {
		u.t.Fatalf("%s: %v", commands, err)
	}
	return out
}

// refused runs commands that must fail with a text.
func (u *kubeUser) refused(commands, text string) {
	u.t.Helper()
	if _, err := u.try(commands); err == nil || !strings.Contains(err.Error(), text) {
		u.t.Fatalf("%s: want a refusal with %q, got %v", commands, text, err)
	}
}

// await repeats commands until they succeed.
func (u *kubeUser) await(commands string) {
	u.t.Helper()
	wait.Until(u.t, kubeStepWait, "success of "+commands, func() string {
		if _, err := u.try(commands); err != nil {
			time.Sleep(2 * time.Second) // each attempt starts large programs
			return err.Error()
		}
		return ""
	})
}

// awaitField waits until the values at a JSONPath of some objects are as wanted.
func (u *kubeUser) awaitField(objects, path, want string) {
	u.t.Helper()
	u.await(fmt.Sprintf(`got=$(kubectl get %s -o jsonpath='%s'); echo "$got"; [ "$got" = '%s' ]`, objects, path, want))
}

// block returns the guide's block that contains a text, with this user's own namespace for a restore and target for backups.
func (u *kubeUser) block(text string) string {
	u.t.Helper()
	return strings.NewReplacer(
		"namespace restored", "namespace "+u.name+"-restored",
		"https://s3.example/backups/ringbin", "http://10.9.0.10:9000/backups/"+u.name,
	).Replace(u.guide.find(u.t, text))
}

// follow runs the guide's blocks that contain the texts.
func (u *kubeUser) follow(texts ...string) {
	u.t.Helper()
	for _, text := range texts {
		u.sh(u.block(text))
	}
}

// addValues appends the guide's block that contains a text to values.yaml.
func (u *kubeUser) addValues(text string) {
	u.t.Helper()
	u.sh("cat >>values.yaml <<'EOF'\n" + u.block(text) + "EOF")
}

// kubeGuide has the code blocks of the guide, and records which of them have been used.
type kubeGuide struct{ used map[string]bool }

func readKubeGuide(t *testing.T) *kubeGuide {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(sourceRoot, "docs/operate/kubernetes.md"))
	if err != nil {
		t.Fatal(err)
	}

	guide := &kubeGuide{used: map[string]bool{}}
	for _, m := range regexp.MustCompile("```yaml\n([^`]+)```|\n\n((?:    .+\n)+)").FindAllStringSubmatch(string(page), -1) {
		guide.used[m[1]+m[2]] = false
	}
	return guide
}

func (g *kubeGuide) find(t *testing.T, text string) string {
	t.Helper()
	var found []string
	for block := range g.used {
		if strings.Contains(strings.Join(strings.Fields(block), " "), text) {
			found = append(found, block)
		}
	}
	if len(found) != 1 {
		t.Fatalf("%d blocks of the guide contain %q, want 1", len(found), text)
	}

	g.used[found[0]] = true
	return found[0]
}
