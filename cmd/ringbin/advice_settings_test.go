package main

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"net/netip"
	"net/textproto"
	"os"
	"os/exec"
	"strings"
	"time"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/health"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// settingAdviceCases are the cases about secrets, certificates, proxies and settings.
var settingAdviceCases = []adviceCase{
	refusedKeyAdviceCase(),
	{
		code: health.CodeMailFailed, name: "no mail server", configure: withDeadMailServer,
		provoke: func(o *operator) {
			o.cli("settings", "set", "expiry_digest=true")
			o.restartWith(0, func(c *node.Config) { c.SMTP = accounts.SMTPConfig{} })
		},
		follow: func(o *operator) {
			o.told("--smtp-host")
			o.restartWith(0, func(c *node.Config) { withDeadMailServer(o, 0, c) })
		},
	},
	{
		code: health.CodeMailFailed, name: "outage", configure: withDeadMailServer,
		provoke: func(o *operator) {
			if out, err := o.try("account", "invite", "ann@example.org", "--mail"); err == nil {
				o.t.Fatalf("the invitation was mailed: %s", out)
			}
		},
		follow: func(o *operator) {
			o.told("Repair the mail server")
			o.startMailServer()
		},
	},
	{
		code: health.CodeUnreadable,
		provoke: func(o *operator) {
			account, _ := o.Account(0)
			o.cli("key", "create", "--api=s3", "--name=s3", "--account="+account)
			o.write(o.path("previous"), string(o.Config(0).Secret))
			o.restartWith(0, func(c *node.Config) { c.Secret = []byte(cluster.NewSecret()) })
		},
		follow: func(o *operator) {
			o.told("Restore the previous cluster secret file on every node and restart the nodes")
			o.restartWith(0, func(c *node.Config) { c.Secret, c.SecretFile = nil, o.path("previous") })
		},
	},
	{
		code: health.CodeSecretRetired,
		provoke: func(o *operator) {
			// The rotation ends with the secret from which the operator's token is derived.
			newer, older := o.Config(0).Secret, "0"+strings.TrimPrefix(cluster.NewSecret(), "1")
			o.write(o.path("newer"), string(newer))
			o.restartWith(0, func(c *node.Config) { c.Secret = []byte(older + "\n" + string(newer)) })
			o.WaitReady()
			account, _ := o.Account(0)
			o.cli("key", "create", "--api=s3", "--name=s3", "--account="+account)
			o.cli("settings", "set", "s3.encryption=always")
			o.restartWith(0, func(c *node.Config) { c.Secret = []byte(string(newer) + "\n" + older) })
		},
		follow: func(o *operator) {
			o.named("numbers: 0")
			o.told("remove the old secret from their secret files and restart them")
			o.restartWith(0, func(c *node.Config) { c.Secret, c.SecretFile = nil, o.path("newer") })
		},
	},
	{
		code: health.CodePagesDownloaded, realTime: true,
		configure: func(o *operator, _ int, c *node.Config) {
			old := newOldState(o.t, meta.Level5, c.Secret)
			for bucket, key := range map[string]string{"assets": "index.html", "docs": "a/index.html", "share": "a.png", "site": "index.html"} {
				old.apply(meta.CreateBucket{Name: bucket, Account: oldAccount, Public: true, AnyHost: true})
				old.putObject(bucket, key, meta.ObjectProperties{})
			}
			c.DataDir = old.toDataDir()
		},
		provoke: func(*operator) {},
		follow: func(o *operator) {
			if named := o.detail("as files: "); named != "assets, docs" {
				o.t.Errorf("doctor names %s", named)
			}
			o.told("Restart the nodes with --s3-domain")
			o.restartWith(0, func(c *node.Config) { c.S3Domain = "s3.example" })
		},
	},
	{
		code: health.CodeSecretOpen,
		provoke: func(o *operator) {
			file := o.path("cluster secret")
			o.write(file, string(o.Config(0).Secret))
			o.must(os.Chmod(file, 0o644))
			o.restartWith(0, func(c *node.Config) { c.Secret, c.SecretFile = nil, file })
		},
		follow: func(o *operator) {
			o.told("run the command in the details")
			o.must(exec.CommandContext(o.t.Context(), "sh", "-c", o.detail("run: ")).Run())
		},
	},
	{
		code:    health.CodeCertificate,
		provoke: func(o *operator) { o.serveTLS(3 * day) },
		follow: func(o *operator) {
			o.told("Renew the certificate")
			o.reloadNewCertificate()
		},
	},
	{
		code: health.CodeCertFiles,
		provoke: func(o *operator) {
			o.serveTLS(90 * day)
			o.write(o.path("key.pem"), "not a key")
			if o.Node(0).ReloadTLS() == nil {
				o.t.Fatal("a certificate without its key was accepted")
			}
		},
		follow: func(o *operator) {
			o.told("put a certificate and its own key into the files of --tls-cert and --tls-key")
			o.reloadNewCertificate()
		},
	},
	{
		code: health.CodeProxy, name: "that is the operator's",
		provoke: func(o *operator) { o.requestThroughProxy("http") },
		follow: func(o *operator) {
			o.told("add it to --trusted-proxies and restart the node")
			var proxies []netip.Prefix
			for text := range strings.SplitSeq(o.detail("--trusted-proxies "), ",") {
				prefix, err := netip.ParsePrefix(text)
				o.must(err)
				proxies = append(proxies, prefix)
			}
			o.restartWith(0, func(c *node.Config) { c.TrustedProxies = proxies })
			o.checkProxyWorks("http")
		},
	},
	{
		code: health.CodeProxy, name: "that is blocked",
		provoke: func(o *operator) { o.requestThroughProxy("http") },
		follow:  func(o *operator) { o.told("the reason clears 10 minutes after the host's last request") },
	},
	{
		code:    health.CodeLinks,
		provoke: func(o *operator) { o.requestThroughProxy("https") },
		follow: func(o *operator) {
			o.told("Restart the node with --behind-tls")
			o.restartWith(0, func(c *node.Config) { c.BehindTLS = true })
			o.checkProxyWorks("https")
		},
	},
	{
		code: health.CodeUnlimited, name: "by mistake",
		provoke: func(o *operator) { o.cli("settings", "set", "free_quota_bytes=0", "concurrent_requests_key=0") },
		follow: func(o *operator) {
			o.told("Run the command in the details")
			o.cli(strings.Fields(o.detail(": ringbin "))...)
		},
	},
	{
		code: health.CodeUnlimited, name: "on purpose",
		provoke: func(o *operator) { o.cli("settings", "set", "free_quota_bytes=0") },
		follow:  func(o *operator) { o.run("settings set unlimited_ok") },
	},
	{
		code: health.CodeReports, name: "that are dismissed",
		provoke: func(o *operator) { o.reportAbuse("/" + o.cids()[0].String()) },
		follow:  func(o *operator) { o.run("admin reports dismiss", "LINK", o.firstReportedLink()) },
	},
	{
		code: health.CodeReports, name: "that are upheld",
		provoke: func(o *operator) {
			o.write(o.path("spam.txt"), "Buy this!")
			o.reportAbuse(strings.TrimSpace(o.cli("paste", o.path("spam.txt"), "--url=http://"+o.Addr(0))))
		},
		follow: func(o *operator) { o.run("admin rm", "LINK", o.firstReportedLink(), "TEXT", "spam") },
	},
}

func (o *operator) writeCertificate(valid time.Duration) {
	o.t.Helper()
	public, key, err := ed25519.GenerateKey(rand.Reader)
	o.must(err)
	template := &x509.Certificate{NotBefore: time.Now(), NotAfter: time.Now().Add(valid), DNSNames: []string{"localhost"}}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	o.must(err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	o.must(err)
	o.write(o.path("cert.pem"), string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})))
	o.write(o.path("key.pem"), string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})))
}

func (o *operator) serveTLS(valid time.Duration) {
	o.t.Helper()
	o.writeCertificate(valid)
	o.restartWith(0, func(c *node.Config) { c.TLSCert, c.TLSKey = o.path("cert.pem"), o.path("key.pem") })
}

// reloadNewCertificate does what SIGHUP does, and then turns TLS off, because the cluster's clients use plain HTTP.
func (o *operator) reloadNewCertificate() {
	o.t.Helper()
	o.named(o.path("cert.pem"))
	o.writeCertificate(90 * day)
	o.told("SIGHUP")
	o.must(o.Node(0).ReloadTLS())
	o.waitCleared()
	o.restartWith(0, func(c *node.Config) { c.TLSCert, c.TLSKey = "", "" })
}

// requestThroughProxy sends a request as a proxy does whose visitor has used the given scheme.
func (o *operator) requestThroughProxy(scheme string) {
	o.t.Helper()
	forwarded := map[string]string{"X-Forwarded-For": "192.0.2.7", "X-Forwarded-Proto": scheme, "X-Forwarded-Host": "files.example"}
	_, err := o.Client(0, o.key).Do(http.MethodGet, "/api/balance", forwarded, nil)
	o.must(err)
}

// checkProxyWorks checks that the next request does not bring the reason back, since any restart clears it.
func (o *operator) checkProxyWorks(scheme string) {
	o.t.Helper()
	o.WaitReady()
	o.requestThroughProxy(scheme)
	if findings := o.checkNow(0); hasFinding(findings, o.finding.Code) {
		o.t.Fatal(describeFindings(findings))
	}
}

func (o *operator) reportAbuse(link string) {
	o.t.Helper()
	form := map[string]string{"Content-Type": "application/x-www-form-urlencoded"}
	a, err := o.Client(0, "").Do(http.MethodPost, "/report", form, strings.NewReader("reason=spam&link="+link))
	if err != nil || a.Status >= http.StatusBadRequest {
		o.t.Fatalf("reporting %s: %v %d %s", link, err, a.Status, a.Body)
	}
}

func (o *operator) firstReportedLink() string {
	o.t.Helper()
	_, rows, _ := strings.Cut(o.run("admin reports"), "\n")
	link, _, _ := strings.Cut(rows, " ")
	return link
}

// refusedKeyAdviceCase has a key refused by one node, and asks another.
func refusedKeyAdviceCase() adviceCase {
	const id, secret = "RBOLDKEY", "secret-of-a-key-from-level-4"
	put := func(o *operator, path, acl string, want int) {
		c := o.Client(1, secret)
		c.KeyID = id
		if a, err := c.Do(http.MethodPut, path, map[string]string{"X-Amz-Acl": acl}, http.NoBody); err != nil || a.Status != want {
			o.t.Fatalf("PUT %s: %d %s, %v; want %d", path, a.Status, a.Body, err, want)
		}
	}
	return adviceCase{
		code: health.CodeKeysRefused, nodes: 3, realTime: true,
		configure: func(o *operator, i int, c *node.Config) {
			if i == 0 {
				old := newOldState(o.t, meta.Level4, c.Secret)
				old.createS3Key(id, secret, meta.S3Put)
				c.DataDir = old.toDataDir()
			}
		},
		provoke: func(o *operator) {
			put(o, "/media", "private", http.StatusOK)
			o.WaitFor("the newest level", func() bool { s := o.Status(1); return s.Level == s.Newest })
			put(o, "/media/a", "public-read", http.StatusForbidden)
		},
		follow: func(o *operator) {
			o.told("as given in the details")
			o.cli(strings.Fields(quotedCommand.FindStringSubmatch(o.finding.Text)[1])...)
			put(o, "/media/a", "public-read", http.StatusOK)
			put(o, "/media/a?acl", "public-read", http.StatusForbidden) // the key cannot read
		},
	}
}

// withDeadMailServer names a port of the simulated network on which nothing listens.
func withDeadMailServer(_ *operator, _ int, c *node.Config) {
	c.SMTP = accounts.SMTPConfig{Host: "127.0.0.1", Port: 2525, From: "bin@example.com", TLS: "none"}
	c.PasteBaseURL = "https://bin.example"
}

// startMailServer answers at the address of withDeadMailServer, and agrees to every command.
func (o *operator) startMailServer() {
	ln, err := o.Node(0).Service().Config().Network.Listen(o.t.Context(), "tcp", "127.0.0.1:2525")
	o.must(err)
	o.t.Cleanup(func() { _ = ln.Close() })

	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			text := textproto.NewConn(conn)
			for reply := "220 ready"; err == nil; reply = "250 fine" {
				_ = text.PrintfLine("%s", reply) // the read fails too
				_, err = text.ReadLine()
			}
			_ = conn.Close()
		}
	}()
}
