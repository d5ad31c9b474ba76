package node_test

import (
	"bytes"
	"context"
	"log/slog"
	"net/netip"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/internal/smtptest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/pastes"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// lockedBuffer is a log that can be read while it is written.
type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

func openWith(t *testing.T, with func(c *node.Config)) *pasteRig {
	t.Helper()
	cfg := node.Config{
		DataDir: filepath.Join(t.TempDir(), "n"), Secret: []byte(cluster.NewSecret()), HTTP: "127.0.0.1:0", RPC: freeAddr(t), Gossip: freeAddr(t),
		FreeFloorBytes: -1, CacheBytes: 8 << 20,
		RaftMultiplier: testenv.RaftMultiplierFor(1),
	}
	with(&cfg)
	n, err := node.Open(t.Context(), cfg, plain)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testenv.Scale(20*time.Second))
		defer cancel()
		if err := n.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Scale(time.Minute))
	defer cancel()
	if err := n.WaitReady(ctx); err != nil {
		t.Fatal(err)
	}
	r := &pasteRig{node: n, s: n.Service()}
	if r.op, err = r.s.Accounts.AuthenticateOperator(t.Context(), n.AdminToken()); err != nil {
		t.Fatal(err)
	}
	return r
}

var tokenIn = regexp.MustCompile(`/keys/verify\?token=([0-9a-f]{64})`)

func (r *pasteRig) mode(t *testing.T, mode string) {
	t.Helper()
	r.set(t, meta.Paste69Patch{KeysMode: &mode})
}

// TestKeyRequestModes checks the modes closed, log, and open without a mail server.
func TestKeyRequestModes(t *testing.T) {
	t.Parallel()
	var log lockedBuffer
	r := openWith(t, func(c *node.Config) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
	ctx := t.Context()
	_, err := r.s.Accounts.RequestKey(ctx, visitorAddr, "Me", "me@example.com")
	code(t, "closed", err, "key_requests_closed")
	if storage.KindOf(err) != storage.KindUnavailable {
		t.Errorf("closed is %v", storage.KindOf(err))
	}

	r.mode(t, "log")
	got, err := r.s.Accounts.RequestKey(ctx, visitorAddr, "Me", "me@example.com")
	if err != nil || got != (accounts.KeyRequested{Delivery: "log"}) {
		t.Fatalf("%+v %v", got, err)
	}
	found := tokenIn.FindStringSubmatch(log.String())
	if found == nil {
		t.Fatalf("no token in the log:\n%s", log.String())
	}
	first := found[1]
	if _, err = r.s.Accounts.RequestKey(ctx, visitorAddr, "Me again", "ME@example.com"); err != nil {
		t.Fatal(err)
	}
	_, _, err = r.s.Accounts.PendingKey(ctx, first)
	code(t, "a token that a later request replaced", err, "not_found")
	all := tokenIn.FindAllStringSubmatch(log.String(), -1)
	token := all[len(all)-1][1]
	for range 2 { // reading it does not use it up
		if name, email, err := r.s.Accounts.PendingKey(ctx, token); err != nil || name != "Me again" || email != "ME@example.com" {
			t.Fatalf("%q %q %v", name, email, err)
		}
	}
	secret, name, email, err := r.s.Accounts.RedeemToken(ctx, token)
	if err != nil || name != "Me again" || !strings.EqualFold(email, "me@example.com") || len(secret) != 64 || !strings.HasPrefix(secret, "p69_") {
		t.Fatalf("%d symbols for %q %q: %v", len(secret), name, email, err)
	}
	_, _, _, err = r.s.Accounts.RedeemToken(ctx, token)
	code(t, "a second time", err, "not_found")
	for _, bad := range []string{"", "x", strings.Repeat("0", 64), strings.ToUpper(token)} {
		_, _, _, err = r.s.Accounts.RedeemToken(ctx, bad)
		code(t, "redeems "+bad, err, "not_found")
		_, _, err = r.s.Accounts.PendingKey(ctx, bad)
		code(t, "looks for "+bad, err, "not_found")
	}
	c, err := r.s.Accounts.Authenticate(ctx, accounts.APIPaste69, secret)
	if err != nil {
		t.Fatal(err)
	}
	info, err := r.s.Pastes.KeyInfo(ctx, c)
	want := pastes.KeyInfo{
		Name: "Me again", Email: "ME@example.com", EmailVerified: true, Created: info.Created, MaxUpload: 256 << 20, MinDays: 30, MaxDays: 730,
	}
	if err != nil || info != want || info.Created == 0 {
		t.Errorf("%+v %v", info, err)
	}
	_, err = r.s.Pastes.KeyInfo(ctx, accounts.Caller{})
	code(t, "without a key", err, "auth_missing")

	r.mode(t, "open")
	got, err = r.s.Accounts.RequestKey(ctx, visitorAddr, "You", "me@example.com")
	if err != nil || got.Delivery != "response" || len(got.Secret) != 64 {
		t.Fatalf("%+v %v", got, err)
	}
	open, err := r.s.Accounts.Authenticate(ctx, accounts.APIPaste69, got.Secret)
	if err != nil || open.Account == c.Account {
		t.Fatalf("an unverified address opened the account of who has it: %v", err)
	}
	info, err = r.s.Pastes.KeyInfo(ctx, open)
	if err != nil || info.EmailVerified || info.Email != "me@example.com" || info.Name != "You" {
		t.Errorf("%+v %v", info, err)
	}
	if strings.Contains(log.String(), secret) || strings.Contains(log.String(), got.Secret) {
		t.Error("a key is in the log")
	}
}

// TestKeyJoinsAccount checks that a verified mail address belongs to one account,
// whichever way it was verified.
func TestKeyJoinsAccount(t *testing.T) {
	t.Parallel()
	server := smtptest.Serve(t, smtptest.Mode{})
	var log lockedBuffer
	r := openWith(t, func(c *node.Config) {
		c.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		c.PasteBaseURL = "https://p.example/base/"
		c.SMTP = accounts.SMTPConfig{Host: "127.0.0.1", Port: server.Addr.Port, From: "ringbin@p.example", TLS: "none", Password: "hush"}
	})
	if r.s.Config().SMTP.Password != "" {
		t.Error("the password is shown")
	}
	r.mode(t, "mail")
	a := r.owner(t, "a@example.com")
	got, err := r.s.Accounts.RequestKey(t.Context(), visitorAddr, "", "A@example.com")
	if err != nil || got != (accounts.KeyRequested{Delivery: "email"}) {
		t.Fatalf("%+v %v", got, err)
	}
	mail := strings.ReplaceAll(strings.ReplaceAll(<-server.Mails, "=\r\n", ""), "=3D", "=")
	found := regexp.MustCompile(`https://p\.example/base/keys/verify\?token=([0-9a-f]{64})\r\n`).FindStringSubmatch(mail)
	if found == nil {
		t.Fatalf("no link in\n%s", mail)
	}
	if strings.Contains(log.String(), found[1]) {
		t.Error("the token is in the log")
	}
	secret, _, _, err := r.s.Accounts.RedeemToken(t.Context(), found[1])
	if err != nil {
		t.Fatal(err)
	}
	c, err := r.s.Accounts.Authenticate(t.Context(), accounts.APIPaste69, secret)
	if err != nil || c.Account != a.Account || c.Key == a.Key {
		t.Errorf("account %s, not %s: %v", c.Account, a.Account, err)
	}
	for range 4 {
		if _, err := r.s.Accounts.RequestKey(t.Context(), visitorAddr, "", "a@example.com"); err != nil {
			t.Fatal(err)
		}
	}
	_, err = r.s.Accounts.RequestKey(t.Context(), visitorAddr, "", "A@EXAMPLE.com")
	code(t, "a sixth mail within a day", err, "rate_limited")
	for _, bad := range []string{"", "a", "admin@localhost", "a@b@c", "a b@example.com", "a@example.com\r\nBcc: b@example.com", strings.Repeat("a", 255) + "@x"} {
		_, err = r.s.Accounts.RequestKey(t.Context(), visitorAddr, "", bad)
		if storage.KindOf(err) != storage.KindInvalid {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

func TestMailedKeysNeedLevel8(t *testing.T) {
	t.Parallel()
	r := openWith(t, func(c *node.Config) { c.Level = new(meta.Level7) })
	_, err := r.s.Operations.SetSettings(t.Context(), r.op, meta.SettingsPatch{Paste69: &meta.Paste69Patch{KeysMode: new("mail")}})
	code(t, "mail", err, errcode.UpgradeUnfinished)
	_, err = r.s.Operations.SetSettings(t.Context(), r.op, meta.SettingsPatch{Paste69: &meta.Paste69Patch{KeysMode: new("off")}})
	code(t, "off", err, "invalid_parameter")

	must(r.s.Operations.Init(t.Context(), r.op, accounts.FirstAccount{Public: true}.WithRandomKeys()))(t)
}

var visitorAddr = netip.MustParseAddr("192.0.2.1")
