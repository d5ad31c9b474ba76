//go:build !quick

package postfix

import (
	"bytes"
	"io"
	"mime/quotedprintable"
	"net/mail"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringbin/testcluster/wait"
)

const smtpUser, smtpPassword = "ringbin", "not-a-secret"

// mainCF is a strict server that delivers to one maildir, and nowhere else.
const mainCF = `compatibility_level = 3.6
queue_directory = DIR/queue
data_directory = DIR/data
maillog_file = DIR/log
maillog_file_prefixes = DIR
myhostname = mail.example
mydestination =
alias_maps =
inet_interfaces = 127.0.0.1
inet_protocols = ipv4
default_transport = error
smtpd_peername_lookup = no
smtpd_error_sleep_time = 0

virtual_mailbox_domains = example.org, xn--bcher-kva.example
virtual_mailbox_base = DIR/mail
virtual_mailbox_maps = inline:{ann@example.org=box/, ann@xn--bcher-kva.example=box/, jörg@xn--bcher-kva.example=box/}
virtual_uid_maps = static:65534
virtual_gid_maps = static:65534

strict_rfc821_envelopes = yes
strict_smtputf8 = yes
smtpd_helo_required = yes
smtpd_helo_restrictions = reject_invalid_helo_hostname, reject_non_fqdn_helo_hostname
smtpd_recipient_restrictions = reject_non_fqdn_recipient
smtpd_tls_chain_files = DIR/key.pem, DIR/cert.pem
smtpd_sasl_local_domain = mail.example
`

const masterCF = `25   inet n - n - - smtpd
2525 inet n - n - - smtpd LOGIN
2526 inet n - n - - smtpd -o smtputf8_enable=no
587  inet n - n - - smtpd LOGIN -o smtpd_tls_security_level=encrypt
2587 inet n - n - - smtpd -o smtpd_tls_security_level=encrypt
3587 inet n - n - - smtpd LOGIN -o smtpd_tls_security_level=encrypt -o smtpd_sasl_path=challenge
465  inet n - n - - smtpd LOGIN -o smtpd_tls_wrappermode=yes
2465 inet n - n - - smtpd -o smtpd_tls_wrappermode=yes
cleanup  unix n - n - 0 cleanup
qmgr     unix n - n 300 1 qmgr
tlsmgr   unix - - n 1000? 1 tlsmgr
rewrite  unix - - n - - trivial-rewrite
bounce   unix - - n - 0 bounce
defer    unix - - n - 0 bounce
trace    unix - - n - 0 bounce
proxymap unix - - n - - proxymap
error    unix - - n - - error
virtual  unix - n n - - virtual
anvil    unix - - n - 1 anvil
postlog  unix-dgram n - n - 1 postlogd
`

const requireLogin = "-o smtpd_sasl_auth_enable=yes -o smtpd_client_restrictions=permit_sasl_authenticated,reject"

// Without a list, Cyrus offers all of its mechanisms, although saslauthd can verify only PLAIN and LOGIN.
const (
	saslauthdConf = "pwcheck_method: saslauthd\nsaslauthd_path: DIR/saslauthd/mux\nsasldb_path: DIR/no-such-db\n"
	challengeConf = "pwcheck_method: auxprop\nsasldb_path: DIR/sasldb\nmech_list: SCRAM-SHA-256 CRAM-MD5\n"
)

// server is a Postfix with its own configuration, queue and log.
type server struct {
	t   *testing.T
	dir string
}

func startPostfix(t *testing.T) *server {
	t.Helper()
	if os.Getenv("RINGBIN_POSTFIX") == "" {
		t.Skip("only make try-postfix runs it")
	}

	s := &server{t: t, dir: t.TempDir()}
	s.run("ip", "link", "set", "lo", "up")
	s.configure()
	s.startSaslauthd()
	s.postfix("start")
	t.Cleanup(func() {
		s.postfix("stop")
		if t.Failed() {
			t.Log(s.log())
		}
	})
	t.Log("Postfix", s.run("postconf", "-c", s.path("etc"), "-h", "mail_version"))
	return s
}

func (s *server) path(name string) string { return filepath.Join(s.dir, name) }

func (s *server) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// run has the password as its input, which only saslpasswd2 reads.
func (s *server) run(program string, args ...string) string {
	s.t.Helper()
	cmd := exec.Command(program, args...) // also during the cleanup, when the test's context has ended
	cmd.Stdin = strings.NewReader(smtpPassword)
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s %q: %v\n%s%s", program, args, err, out, s.log())
	}
	return strings.TrimSpace(string(out))
}

func (s *server) postfix(command string) { s.run("postfix", "-c", s.path("etc"), command) }

func (s *server) log() string {
	text, _ := os.ReadFile(s.path("log")) // there is none before the start
	return string(text)
}

func (s *server) configure() {
	for _, dir := range []string{"etc", "etc/sasl", "queue", "saslauthd", "mail"} {
		s.must(os.Mkdir(s.path(dir), 0o755))
	}
	s.must(os.Chown(s.path("mail"), 65534, 65534))
	s.run("chmod", "755", s.dir, filepath.Dir(s.dir)) // for the user postfix

	fill := strings.NewReplacer("DIR", s.dir, "LOGIN", requireLogin)
	for name, text := range map[string]string{
		"etc/main.cf": mainCF, "etc/master.cf": masterCF, "etc/sasl/smtpd.conf": saslauthdConf, "etc/sasl/challenge.conf": challengeConf,
	} {
		s.must(os.WriteFile(s.path(name), []byte(fill.Replace(text)), 0o644))
	}
	s.must(os.WriteFile(s.path("password"), []byte(smtpPassword), 0o600))
	s.must(os.WriteFile(s.path("wrong-password"), []byte("wrong"), 0o600))

	s.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "1",
		"-keyout", s.path("key.pem"), "-out", s.path("cert.pem"), "-subj", "/CN=mail.example", "-addext", "subjectAltName=IP:127.0.0.1")
	s.run("saslpasswd2", "-p", "-c", "-f", s.path("sasldb"), "-u", "mail.example", smtpUser)
	s.run("chown", "postfix", s.path("sasldb"))
}

// startSaslauthd gives the daemon its own mounts, because the path of its database is fixed.
func (s *server) startSaslauthd() {
	const script = `mount --bind "$1" /etc/sasldb2 && exec saslauthd -d -n 0 -a sasldb -m "$2"`
	cmd := exec.CommandContext(s.t.Context(), "unshare", "--mount", "sh", "-c", script, "sh", s.path("sasldb"), s.path("saslauthd"))
	s.must(cmd.Start())
	s.t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test has killed it

	wait.Until(s.t, time.Minute, "saslauthd", func() string {
		if _, err := os.Stat(s.path("saslauthd/mux")); err != nil {
			return err.Error()
		}
		return ""
	})
}

// takeMail waits until exactly one mail is in the maildir, and removes it.
func (s *server) takeMail() (header mail.Header, body string) {
	s.t.Helper()
	var files []string
	wait.Until(s.t, time.Minute, "a mail", func() string {
		files, _ = filepath.Glob(s.path("mail/box/new/*")) // the pattern is valid
		if len(files) != 1 {
			return "the maildir has " + strings.Join(files, ", ")
		}
		return ""
	})

	raw, err := os.ReadFile(files[0])
	s.must(err)
	s.must(os.Remove(files[0]))
	msg, err := mail.ReadMessage(bytes.NewReader(raw))
	s.must(err)
	text, err := io.ReadAll(quotedprintable.NewReader(msg.Body))
	s.must(err)
	return msg.Header, string(text)
}
