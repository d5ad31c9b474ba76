package manual

import (
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

const clientsPage = "docs/use/clients.md"

// TestLoadBalancer runs the page's Caddyfile before "ringbin dev", on loopback and without TLS.
func TestLoadBalancer(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	if _, err := exec.LookPath("caddy"); err != nil {
		t.Skip("no caddy on this machine")
	}
	d := startDev(t, processes.Build(t))
	url := "http://127.0.0.1:" + strconv.Itoa(testenv.FreePorts(t, 1))
	startCaddy(t, d, url)

	must := func(command string) string {
		t.Helper()
		out, ok := d.run(command)
		if !ok {
			t.Fatalf("%s\n%s", command, out)
		}
		return out
	}
	must("until curl -fs " + url + "/readyz; do sleep 0.1; done")

	// A follower is killed between two health checks. Reads need no retry, and writes do.
	follower := strings.TrimSpace(must(`ringbin cluster status 2>/dev/null | awk '$1 ~ /^n[0-9]$/ && !/leader/ { print $1; exit }'`))
	must("ringbin dev stop " + follower)
	must("for i in $(seq 12); do curl -fsS " + url + "/livez; done")
	must(`for i in $(seq 12); do curl -fsS --retry 5 -H "Idempotency-Key: $i" -H "X-Master-Key: $KEY" --json '{"a":1}' ` + url + "/v3/b; done")

	// The last node has no quorum. It still responds to /livez, so only the health check can take it out.
	others := slices.DeleteFunc([]string{"n1", "n2", "n3"}, func(name string) bool { return name == follower })
	must("ringbin dev stop " + others[0])
	must(fmt.Sprintf(`until [ "$(curl -s -w '%%{http_code}' %s/livez)" = %d ]; do sleep 0.1; done`, url, http.StatusServiceUnavailable))
}

// startCaddy serves the page's configuration at url until the test ends.
func startCaddy(t *testing.T, d *dev, url string) {
	t.Helper()
	local := strings.NewReplacer("files.example", url,
		"a.example:8080", d.translate("127.0.0.1:8080"),
		"b.example:8080", d.translate("127.0.0.1:8090"),
		"c.example:8080", d.translate("127.0.0.1:8100"))
	const options = "{\nadmin off\ndefault_bind 127.0.0.1\n}\n"
	d.writeFiles(t, map[string]string{"Caddyfile": options + local.Replace(section(t, clientsPage, "Load balancer")[0].text)})

	caddy := exec.CommandContext(t.Context(), "caddy", "run", "--config", "Caddyfile")
	caddy.Dir, caddy.Env = d.home, []string{"HOME=" + d.home}
	caddy.Stderr = t.Output()
	if err := caddy.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = caddy.Wait() }) // the test's context has killed it
}
