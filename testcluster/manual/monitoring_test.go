package manual

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"ringbin/node/health"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

const monitoringPage = "docs/operate/monitoring.md"

// read returns a file by its path from root.
func read(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(root, path))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// alerts returns the expressions of the alert rules by their names.
func alerts(t *testing.T) map[string]string {
	t.Helper()
	var file struct {
		Groups []struct {
			Rules []struct{ Alert, Expr string }
		}
	}
	if err := yaml.Unmarshal(read(t, "docs/monitoring/alerts.yml"), &file); err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for _, g := range file.Groups {
		for _, r := range g.Rules {
			all[r.Alert] = r.Expr
		}
	}
	return all
}

// panels returns the expressions of the dashboard by "panel: legend", with values for Grafana's variables.
func panels(t *testing.T) map[string]string {
	t.Helper()
	var file struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr, LegendFormat string }
		}
	}
	if err := json.Unmarshal(read(t, "docs/monitoring/dashboard.json"), &file); err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for _, p := range file.Panels {
		for _, q := range p.Targets {
			all[p.Title+": "+q.LegendFormat] = strings.NewReplacer("$job", "ringbin", "$__rate_interval", "5m").Replace(q.Expr)
		}
	}
	return all
}

var (
	metric     = regexp.MustCompile(`\bringbin_\w+`)
	reasonCode = regexp.MustCompile(`code="(\w+)"`)
	comparison = regexp.MustCompile(` (==|<|>) `)
)

// TestMonitoringNames needs no Prometheus. The files use only metrics and health reasons that the
// program has, and each alert has advice and a test.
func TestMonitoringNames(t *testing.T) {
	t.Parallel()
	reference := string(read(t, "docs/reference/metrics.md"))
	for _, all := range []map[string]string{alerts(t), panels(t)} {
		if len(all) == 0 {
			t.Error("a file has no expressions")
		}
		for name, expr := range all {
			for _, m := range metric.FindAllString(expr, -1) {
				if !strings.Contains(reference, "| `"+strings.TrimSuffix(m, "_bucket")+"` |") {
					t.Errorf("%s: there is no metric %s", name, m)
				}
			}
			for _, m := range reasonCode.FindAllStringSubmatch(expr, -1) {
				if !slices.Contains(health.ReasonCodes(), m[1]) {
					t.Errorf("%s: there is no health reason %s", name, m[1])
				}
			}
		}
	}
	for name := range alerts(t) {
		for _, file := range []string{monitoringPage, "testcluster/manual/testdata/alerts_test.yml"} {
			if !strings.Contains(string(read(t, file)), strings.TrimPrefix(name, "Ringbin")) {
				t.Errorf("%s lacks the alert %s", file, name)
			}
		}
	}
}

func TestAlertsFire(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("left out: there is no promtool on this machine")
	}
	if out, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", "testdata/alerts_test.yml").CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

// TestMonitoringOnMachines types the page about monitoring, and asks that Prometheus for each
// expression. It scrapes three nodes, of which two stop in the end.
func TestMonitoringOnMachines(t *testing.T) {
	t.Parallel()
	needMachines(t, "prometheus", "promtool")
	all := startMachines(t, processes.Build(t), hosts[:4])
	a, watcher := all[0], all[3]
	a.must("ringbin secret -o /srv/shared/secret")
	for _, m := range all[:3] {
		m.must(`/usr/share/ringbin/setup.sh; cat /srv/shared/secret >/etc/ringbin/cluster.secret
			sed -i '/^rpc/d; /^gossip/d' /etc/ringbin/ringbin.toml
			printf 'admin = "` + m.addr + `:8083"\nbootstrap-expect = 3\njoin = ["10.0.0.1:8081", "10.0.0.2:8081", "10.0.0.3:8081"]\n' >>/etc/ringbin/ringbin.toml`)
	}
	// Only a node with a drive has the metrics of drives.
	a.must(`mkdir -p /srv/ringbin/1
		ringbin drive add /srv/ringbin/1 --same-volume --config /etc/ringbin/ringbin.toml
		echo 'drive = ["/srv/ringbin/1"]' >>/etc/ringbin/ringbin.toml`)
	for _, m := range all[:3] {
		m.must("systemctl start ringbin")
	}
	for _, m := range all[:3] {
		m.eventually("curl -fsS http://127.0.0.1:8080/readyz")
	}
	typePage(t, monitoringPage, all, func(string) bool { return true })
	a.must(`cd; export RINGBIN_CONFIG=/etc/ringbin/ringbin.toml
		account=$(ringbin account create --email ada@example.com --name Ada --balance-cents 1000)
		head -c 1000 /dev/urandom >file
		RINGBIN_KEY=$(ringbin key create --account $account --name a) ringbin put file
		key=$(ringbin key create --account $account --name b --api s3)
		s3() { curl -fsS --aws-sigv4 aws:amz:ringbin:s3 -u "${key/ /:}" -H x-amz-content-sha256:UNSIGNED-PAYLOAD "$@"; }
		s3 -X PUT http://127.0.0.1:8080/files
		s3 -T file 'http://127.0.0.1:8080/files/{one,two}'
		s3 -o back http://127.0.0.1:8080/files/one`)
	// The names that Go and the libraries chose are left out.
	a.must("curl -fsS http://10.0.0.1:8083/metrics | grep -E '^(# [A-Z]+ )?ringbin_' | promtool check metrics")

	dashboard, rules := panels(t), alerts(t)
	version := strings.Fields(a.must("ringbin version"))[1]
	for expr, want := range map[string]string{
		`count(ringbin_build_info{version="` + version + `"})`: "3",

		dashboard["Nodes down: "]: "0", dashboard["Leaders: "]: "1",
		dashboard["Buckets and objects: buckets"]: "1", dashboard["Buckets and objects: objects"]: "2", dashboard["Size of objects: current"]: "2000",
		dashboard["Money: deposited"]: "10", dashboard["Money: charged"]: "0.01", dashboard["Money: balances"]: "9.99",
	} {
		watcher.eventually(ask(expr) + " | grep -F '=> " + want + " @'")
	}
	for name, expr := range rules {
		// Other programs on this machine change the trend of its disk.
		if out := watcher.must(ask(expr)); out != "" && !strings.HasSuffix(name, "FullInFourDays") {
			t.Errorf("%s holds for a cluster that is well: %s", name, out)
		}
	}

	for _, m := range all[1:3] {
		m.must("systemctl stop ringbin")
	}
	a.must("(while sleep 1; do curl -s -o /dev/null -F file=@file http://127.0.0.1:8080/p; curl -s -o /dev/null http://127.0.0.1:8080/; done) &")
	for name, expr := range rules {
		// With "bool", a comparison has a result whenever its series exist and their labels match.
		t.Logf("%s: %s", name, watcher.eventually(ask(comparison.ReplaceAllString(expr, " $1 bool "))+" | grep '=> [01] @'"))
	}
	for _, expr := range dashboard {
		watcher.eventually(ask(expr) + " | grep '=> [0-9]'")
	}
	watcher.eventually(ask(`count(count by (alertname) (ALERTS{alertname=~"Ringbin(NodeDown|NoLeader|Errors)"}))`) + " | grep -F '=> 3 @'")
}

// ask returns a command that prints the result of an expression, one line for each series.
func ask(expr string) string {
	return fmt.Sprintf("promtool query instant http://127.0.0.1:9090 '%s'", expr)
}
