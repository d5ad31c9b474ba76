package manual

import (
	"slices"
	"strings"
	"testing"

	"ringbin/testcluster/processes"
)

const proxyPage = "docs/start/reverse-proxy.md"

// proxy is a program with a section on the page.
type proxy struct {
	name string
	// bare starts the proxy as most people first do, and wrong is what doctor then finds. Without a
	// package of Debian, unit is the proxy's service.
	bare, wrong, unit string
}

var proxies = []proxy{
	{
		name: "caddy", wrong: "visitors of https://a.example get links to http://a.example",
		bare: `printf 'a.example {\ntls /etc/ssl/a.example/cert.pem /etc/ssl/a.example/key.pem\nreverse_proxy 127.0.0.1:8080\n}\n' >/etc/caddy/Caddyfile
			chown caddy /etc/ssl/a.example/key.pem`,
	},
	{
		name: "nginx", wrong: "visitors of https://a.example get links to http://127.0.0.1:8080",
		bare: `echo 'server { listen 443 ssl; ssl_certificate /etc/ssl/a.example/cert.pem; ssl_certificate_key /etc/ssl/a.example/key.pem;
			location / { proxy_pass http://127.0.0.1:8080; } }' >/etc/nginx/conf.d/ringbin.conf`,
	},
	{name: "traefik", unit: "ExecStart=/usr/local/bin/traefik"},
}

// TestProxiesOnMachines types the page about proxies, once for each proxy. The machines have no way
// out, and no proxy is set up to ask for certificates or updates.
func TestProxiesOnMachines(t *testing.T) {
	t.Parallel()
	for _, p := range proxies {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			needMachines(t, "openssl", p.name)
			all := startMachines(t, processes.Build(t), []machine{hosts[0], hosts[len(hosts)-1]})
			server, user := all[0], all[1]
			server.must(`/usr/share/ringbin/setup.sh && systemctl start ringbin
				mkdir /etc/ssl/a.example && cd /etc/ssl/a.example
				openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -noenc -days 1 -subj /CN=a.example \
					-addext subjectAltName=DNS:a.example -keyout key.pem -out cert.pem
				cp cert.pem /srv/shared/`)
			user.must("echo 10.0.0.1 a.example >>/etc/hosts; cat /srv/shared/cert.pem >>/etc/ssl/certs/ca-certificates.crt; cd")
			if p.unit != "" {
				server.bring(p.name)
				server.must("echo " + p.unit + " >/usr/lib/systemd/system/" + p.name + ".service")
			}
			server.must("ringbin init") // readers come from the page about a single node
			if p.bare != "" {
				findWrongLinks(t, p, server, user)
			}
			typePage(t, proxyPage, all, func(text string) bool {
				return !slices.ContainsFunc(proxies, func(other proxy) bool { return other != p && strings.Contains(text, other.name) })
			})
			useProxy(t, server, user)
		})
	}
}

// findWrongLinks checks that doctor notices a bare proxy, from outside and on the node's machine.
func findWrongLinks(t *testing.T, p proxy, server, user machine) {
	t.Helper()
	server.must(p.bare + "\nsystemctl restart " + p.name)
	user.eventually("curl -fsS https://a.example/readyz")
	if out, _ := user.run("ringbin doctor --admin-url https://a.example"); !strings.Contains(out, p.wrong) {
		t.Errorf("doctor does not find that %s:\n%s", p.wrong, out)
	}
	key := server.must("ringbin key create --quiet --account admin@localhost --name links")
	if link := user.must("echo hello | RINGBIN_KEY=" + key + " ringbin paste --url https://a.example"); strings.HasPrefix(link, "https://a.example/") {
		t.Errorf("the link is right without the page's lines: %s", link)
	}
	if out := server.eventually("ringbin doctor --ready | grep -A100 links_wrong"); !strings.Contains(out, "The manual is in /usr/share/doc/ringbin/docs") {
		t.Errorf("doctor does not name the manual:\n%s", out)
	}
}

// useProxy sends the requests that proxies tend to break.
func useProxy(t *testing.T, server, user machine) {
	t.Helper()
	server.must(`export RINGBIN_CONFIG=/etc/ringbin/ringbin.toml
		account=$(ringbin account create --email ada@example.com --name Ada --balance-cents 1000)`)
	key := server.must("ringbin key create --account $account --name a")
	s3Key := strings.ReplaceAll(server.must("ringbin key create --account $account --name b --api s3"), " ", ":")

	user.must(`export RINGBIN_URL=https://a.example RINGBIN_KEY=` + key + `
		head -c 8000000 /dev/urandom >big
		ringbin get "$(ringbin put big)" -o back && cmp big back || false`)
	user.must(`s3() { curl --silent --show-error --fail-with-body --path-as-is --aws-sigv4 aws:amz:ringbin:s3 -u ` + s3Key + ` \
			-H x-amz-content-sha256:UNSIGNED-PAYLOAD "$@"; }
		s3 -X PUT https://a.example/probes`)
	for _, name := range []string{"big", "a//b", "a/../b", "a%20b%25%3B%23%3F%5C", "%C3%A4"} {
		url := "https://a.example/probes/" + name
		user.must("s3 -H x-amz-meta-my_name:kept -T big " + url)
		user.must("s3 -D headers " + url + " -o back\ncmp big back\ngrep -i 'x-amz-meta-my_name: kept' headers")
	}
	// The longest key with the most headers, and the longest target of a short link.
	url, target := "https://a.example/probes/"+strings.Repeat("%C3%A4", 512), "https://example.com/"+strings.Repeat("a", 8192-20)
	user.must("s3 -H x-amz-meta-a:" + strings.Repeat("m", 2000) + " -H cache-control:" + strings.Repeat("c", 6000) + " -T big " + url)
	user.must("s3 " + url + " -o back\ncmp big back")
	if got := user.must(`curl -fsS -o /dev/null -w '%header{location}' "$(ringbin shorten --quiet ` + target + `)"`); got != target {
		t.Errorf("a long link leads to %.200q", got)
	}
	link := user.must("curl -fsS -H 'X-Forwarded-Host: other.example' -H 'X-Forwarded-Proto: http' -o /dev/null -w '%header{content-location}' https://a.example/healthz")
	if link != "https://a.example/healthz" {
		t.Errorf("a visitor's own headers give the link %q", link)
	}
}
