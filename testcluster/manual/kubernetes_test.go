package manual

import (
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringbin/testcluster/testenv"
)

// The tests in this file render the chart. TestKubernetes in testcluster/containers runs it, with the page's commands.
const (
	kubernetesPage = "docs/operate/kubernetes.md"
	manifestFile   = "docs/kubernetes/ringbin.yaml"
	chartDir       = "docs/kubernetes/chart"
)

const manifestHeader = `# A three-node ringbin cluster. Create its secrets first: see ../operate/kubernetes.md.
# "make docs" generates this file from the chart.
`

// renderChart returns the output of "helm template" for a values file.
func renderChart(t *testing.T, release, values string, flags ...string) (string, error) {
	t.Helper()
	return helmTemplate(t, values, append([]string{release, chartDir}, flags...)...)
}

func helmTemplate(t *testing.T, values string, args ...string) (string, error) {
	t.Helper()
	testenv.Long(t)
	if _, err := exec.LookPath("helm"); err != nil {
		t.Skip("no helm on this machine")
	}

	cmd := exec.CommandContext(t.Context(), "helm", append([]string{"template", "--values", "-"}, args...)...)
	cmd.Dir = root
	cmd.Env = []string{"HOME=" + t.TempDir()} // without the developer's clusters and plugins
	cmd.Stdin = strings.NewReader(values)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func mustRenderChart(t *testing.T, release, values string, flags ...string) string {
	t.Helper()
	out, err := renderChart(t, release, values, flags...)
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return out
}

func TestManifestIsCurrent(t *testing.T) {
	t.Parallel()
	rendered := mustRenderChart(t, "ringbin", "")
	// The versions of Helm differ in their blank lines, and kubectl chooses the manifest's namespace.
	omitted := regexp.MustCompile(`(?m)^(# Source: .*|  namespace: .*)?\n`)
	want := manifestHeader + omitted.ReplaceAllString(strings.TrimPrefix(rendered, "---\n"), "")

	if os.Getenv("RINGBIN_DOCS") != "" {
		if err := os.WriteFile(filepath.Join(root, manifestFile), []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if string(read(t, manifestFile)) != want {
		t.Errorf("%s differs from the chart: run make docs", manifestFile)
	}
}

func TestChartRefusesWrongValues(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ values, named string }{
		{"replicaCount: 1", "replicaCount"},
		{"replicas: 0", "replicas"},
		{"replicas: 2", "use 1, or 3"},
		{"image: {tag: 1.10}", "tag"},
		{"image: {repository: 'ringbin:1.3.0'}", "repository"},
		{"secrets: {clusterSecret: mine}", "clusterSecret"},
		{"storage: {storageClassName: ssd}", "storageClassName"},
		{"storage: {size: 100GB}", "size"},
		{"drives: [{storageClass: hdd}]", "size"},
		{"options: {backup-keyfile: /key}", "backup-keyfile"},
		{"options: {data-dir: /tmp}", "data-dir"},
		{"options: {backup-to: /tmp/backup}", "options.backup-to"},
		{"ingress: {enabled: true}", "ingress.hosts"},
		{"ingress: {hosts: ['https://files.example']}", "hosts"},
		{"ingress: {enabled: true, hosts: [files.example]}", "options.trusted-proxies"},
		{"plainHTTP: 'false'", "plainHTTP"},
		{"plainHTTP: true\ningress: {tlsSecret: tls}", "plainHTTP"},
		{"plainHTTP: true\noptions: {trusted-proxies: [10.0.0.0/8]}", "plainHTTP"},
		{"serviceMonitor: {enable: true}", "enable"},
		{"serviceMonitor: {enabled: true}\nmonitoringNamespace: ''", "monitoringNamespace"},
		{"resources: {limits: {memory: null}}", "memory"},
		{"resources: {limits: {memory: 512m}}", "memory"},
		{"tolerations: [{keys: disk}]", "keys"},
		{"enabled: false", "condition: ringbin.enabled"},
		{"fullnameOverride: 'no'", "fullnameOverride"},
		{"fullnameOverride: Store", "must begin with a letter"},
		{"options: {cache-bytes: 9007199254740993}", "cache-bytes"},
		{"podSecurityContext: {runAsUser: 0}", "runAsUser"},
		{"podSecurityContext: null", "podSecurityContext"}, // as with --reuse-values from an older chart
		{"service: {type: LoadBalancer}", "would publish plain HTTP"},
		{"service: {type: NodePort}\noptions: {trusted-proxies: ['']}", "would publish plain HTTP"},
		{"service: {type: NodePort}\noptions: {trusted-proxies: [0.0.0.0/0, 10.0.0.5/32]}", "every client"},
		{"service: {type: LoadBalancer}\ningress: {enabled: true, hosts: [a]}\noptions: {trusted-proxies: [10.0.0.5/32]}", "beside the ingress"},
	} {
		out, err := renderChart(t, "ringbin", c.values)
		if err == nil || !strings.Contains(out, c.named) {
			t.Errorf("%s: want a refusal that names %q, got %v: %.300s", c.values, c.named, err, out)
		}
	}
}

func TestChartAppliesValues(t *testing.T) {
	t.Parallel()
	for values, wanted := range map[string][]string{
		"":                                      {`{name: "b-ringbin-init", optional: true}`, "--behind-tls", "{name: tmp, mountPath: /tmp}"},
		"replicas: 1":                           {"--bootstrap-expect=1 - --join=b-ringbin-0.b-ringbin-nodes:8081 -"},
		"replicas: 5":                           {"replicas: 5", "--bootstrap-expect=3"},
		"image: {tag: v2, pullSecrets: [pull]}": {"image: ringbin:v2", `imagePullSecrets: - name: "pull"`},
		"secrets: {cluster: one, init: two}":    {`secretName: "one"`, `secretRef: {name: "two"`},
		"storage: {size: 5Gi, storageClass: ssd}": {`storageClassName: "ssd" resources: requests: {storage: 5Gi}`},
		"drives: [{size: 1Ti}, {size: 2Ti}]":      {"value: /drives/1,/drives/2", "{name: drive2, mountPath: /drives/2}", "{storage: 2Ti}"},
		"options: {cache-bytes: 64000000}":        {`RINGBIN_CACHE_BYTES value: "64000000"`},
		"options: {oidc-scopes: [email, groups]}": {`RINGBIN_OIDC_SCOPES value: "email,groups"`},
		"plainHTTP: true":                         {"--plain-http"},
		"monitoringNamespace: ''":                 {"--admin=127.0.0.1:8083"},
		"monitoringNamespace: metrics":            {`metadata.name: "metrics"`},
		"resources: {limits: {memory: 512Mi}}":    {"limits: memory: 512Mi requests: cpu: 250m memory: 512Mi"},
		"resources: {requests: {memory: 512Mi}}":  {"limits: memory: 1Gi requests: cpu: 250m memory: 512Mi"},
		"nodeSelector: {disk: ssd}":               {"nodeSelector: disk: ssd"},
		"tolerations: [{key: disk}]":              {"tolerations: - key: disk"},

		"serviceMonitor: {enabled: true, interval: 1m, labels: {team: a}}": {"kind: ServiceMonitor", "interval: 1m", "team: a", `"ringbin/${1}/b"`},
		"service: {type: NodePort}\nplainHTTP: true":                       {"type: NodePort selector:"},
		"options: {backup-follow: true, gc-percent: -1}":                   {`FOLLOW value: "true"`, `PERCENT value: "-1"`},
		"podAnnotations: {a: b}":                                           {"b-ringbin} annotations: a: b spec: terminationGrace"},
		"fullnameOverride: store":                                          {"serviceName: store-nodes", `secretName: "store"`},
		"podSecurityContext: {runAsUser: 1000680000, runAsGroup: 0}":       {"fsGroup: 10001 runAsGroup: 0 runAsUser: 1000680000"},
		"podSecurityContext: {enabled: false}":                             {"runAsNonRoot: true fsGroupChangePolicy:"},

		"service: {type: LoadBalancer, port: 443, annotations: {a: b}}\noptions: {trusted-proxies: [10.0.0.5/32]}": {
			"annotations: a: b spec: type: LoadBalancer externalTrafficPolicy: Local", "port: 443,",
		},

		"ingress: {enabled: true, hosts: ['*.a'], className: b, annotations: {c: d}}\noptions: {trusted-proxies: [10.0.0.5/32]}": {
			`tls: - hosts: ["*.a"]`, `ingressClassName: "b"`, "annotations: c: d",
		},
	} {
		got := strings.Join(strings.Fields(mustRenderChart(t, "b", values)), " ")
		for _, want := range wanted {
			if !strings.Contains(got, want) {
				t.Errorf("%s: the result lacks %q", values, want)
			}
		}

		if strings.Contains(got, "kind: Secret") {
			t.Errorf("%s: the chart renders a secret, which an upgrade could replace", values)
		}
		if strings.Contains(got, "name: ringbin}") {
			t.Errorf("%s: the release shares a name or a label with the release ringbin", values)
		}
	}
}

func TestChartLetsSinglePodBeEvicted(t *testing.T) {
	t.Parallel()
	if strings.Contains(mustRenderChart(t, "ringbin", "replicas: 1"), "PodDisruptionBudget") {
		t.Error("one pod has a disruption budget, which blocks a drain while it is not ready")
	}
}

// TestChartKnowsAllOptions keeps the list by which the chart recognizes a misspelled option complete, and lets only
// the options that are not text have other types.
func TestChartKnowsAllOptions(t *testing.T) {
	t.Parallel()
	// The chart sets these itself, or they would break its probes, or they cannot be the same in all pods.
	reserved := strings.Fields(`admin advertise-host auto-init behind-tls bootstrap-expect cluster-secret-file data-dir drive gossip
		hsts-max-age http join log-format name no-content other-site other-site-ca-file plain-http replace rpc s3 tls-cert tls-key zone`)
	var want, wantTyped []string
	for _, m := range regexp.MustCompile("(?m)^- `--([\\w-]+)( STRING)?").FindAllStringSubmatch(string(read(t, "docs/reference/options.md")), -1) {
		if slices.Contains(reserved, m[1]) {
			continue
		}
		want = append(want, m[1])
		if m[2] == "" {
			wantTyped = append(wantTyped, m[1])
		}
	}
	slices.Sort(want)
	slices.Sort(wantTyped)

	var schema struct {
		Properties map[string]struct {
			PropertyNames struct{ Enum []string }
			Properties    map[string]json.RawMessage
		}
	}
	if err := json.Unmarshal(read(t, chartDir+"/values.schema.json"), &schema); err != nil {
		t.Fatal(err)
	}
	if got := schema.Properties["options"].PropertyNames.Enum; !slices.Equal(got, want) {
		t.Errorf("values.schema.json lists the options\n%q, want\n%q", got, want)
	}
	if got := slices.Sorted(maps.Keys(schema.Properties["options"].Properties)); !slices.Equal(got, wantTyped) {
		t.Errorf("values.schema.json accepts numbers or booleans for\n%q, want\n%q", got, wantTyped)
	}
}
