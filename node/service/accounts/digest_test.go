package accounts

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"mime/quotedprintable"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/node/internal/smtptest"
	"ringbin/node/internal/statetest"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/meta"
)

func TestDigestIsDue(t *testing.T) {
	t.Parallel()
	const (
		hour  = 3_600_000
		day   = 24 * hour
		start = 20_000 * day
	)
	a, b := newExpiry("a", start+5*day, 0), newExpiry("b", start+13*day, 0)
	at := func(offset int64) expiry { return newExpiry("new", start+offset, 0) }
	var many []expiry
	for i := range meta.WarnedMax + 5 {
		many = append(many, newExpiry(fmt.Sprint(i), start+5*day, 0))
	}

	for _, tt := range []struct {
		name         string
		sent, became []expiry
		want         int64 // after the first digest
	}{
		{"the same facts", []expiry{a, b}, []expiry{a, b}, neverDue},
		{"one was extended", []expiry{a, b}, []expiry{b}, neverDue},
		{"a later one", []expiry{a}, []expiry{a, at(15 * day)}, 8 * day},
		{"an earlier one", []expiry{a, b}, []expiry{at(3 * day), a, b}, day},
		{"one in place of two", []expiry{a, b}, []expiry{at(5 * day)}, day},
		{"an urgent one", []expiry{a}, []expiry{at(20 * hour), a}, 8 * hour},
		{"a very urgent one", []expiry{a}, []expiry{at(2 * hour), a}, hour},
		{"a new date", []expiry{a}, []expiry{newExpiry("a", start+35*day, 0)}, 28 * day},
		{"many of the same", many, many[1:], neverDue},
		{"one replaced among many", many, slices.Concat(many[:len(many)-1], []expiry{at(5 * day)}), day},
	} {
		got := digestDueAt(tt.became, summarizeExpiries(tt.sent), start)
		if got != neverDue {
			got -= start
		}
		if got != tt.want {
			t.Errorf("%s: due after %d hours, want %d", tt.name, got/hour, tt.want/hour)
		}
	}

	w := &Warnings{Keys: Expiring[Credential]{all: []expiry{a}}}
	if !isDigestDue(meta.Digest{Sent: start + 365*day}, w, start) {
		t.Error("a digest under a wrong date holds back the next one")
	}
}

func TestShortfallWarning(t *testing.T) {
	t.Parallel()
	const now = 1 << 41
	warn := func(a meta.Account) *Warnings {
		w := &Warnings{BalanceCents: a.BalanceCents}
		for _, size := range []int{100, 101, 102, 1} { // a cent each, but the last is free
			w.addUpload(meta.Reference{CID: storage.SumCID(make([]byte, size)), Expires: now, RenewDays: 30}, a, 3)
		}
		return w
	}
	if w := warn(meta.Account{BalanceCents: 3}); !w.IsEmpty() {
		t.Errorf("covered renewals cause %+v", w)
	}

	short := warn(meta.Account{BalanceCents: 1})
	body := composeDigest("a@example.com", short, "https://bin.example/", "").Body
	expectText(t, body, "will not cover: 2\n", "cost $0.03", "Add at least $0.02", "https://bin.example/dashboard/money")

	last := withDigestSent(meta.Digest{}, short, now-digestNotice.Milliseconds())
	if isDigestDue(last, short, now) {
		t.Error("the same shortfall is reported again")
	}
	if !isDigestDue(last, warn(meta.Account{BalanceCents: 1, DepositedCents: 500}), now) {
		t.Error("no warning after the owner has spent the deposit on something else")
	}
}

func TestStalledRenewalWarning(t *testing.T) {
	t.Parallel()
	w := &Warnings{}
	upload := meta.Reference{CID: storage.SumCID(make([]byte, 100)), Filename: "stuck", RenewDays: 30, RenewalUnpaid: true, Expired: true}
	w.addUpload(upload, meta.Account{BalanceCents: 5}, 3)
	expectText(t, composeDigest("a@example.com", w, "https://bin.example/", "").Body, "stuck", "Free up quota")
}

func expectText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in:\n%s", part, text)
		}
	}
}

// digestRig is a service with a mail server, whose test runs each pass itself.
type digestRig struct {
	t      *testing.T
	s      *Service
	server *smtptest.Server
	now    clock.Times
	onDial func() error
}

func newDigestRig(t *testing.T) *digestRig {
	t.Helper()
	server := smtptest.Serve(t, smtptest.Mode{Unknown: "bounce@example.com", Busy: "busy@example.com"})
	r := &digestRig{t: t, s: newRig(t, meta.Level7).s, server: server, onDial: func() error { return nil }}
	r.now = clock.Record{}.TimesAt(time.Now().UnixMilli())

	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		if err := r.onDial(); err != nil {
			return nil, err
		}
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
	cfg := SMTPConfig{Host: "127.0.0.1", Port: server.Addr.Port, From: "bin@example.com", TLS: tlsNone}
	r.s.mails = newMailer(cfg, "", dial, slog.New(slog.DiscardHandler))
	r.s.pasteBaseURL = "https://bin.example"
	r.run(meta.SetSettings{Patch: meta.SettingsPatch{ExpiryDigest: new(true)}})
	return r
}

func (r *digestRig) run(c meta.Command) { statetest.MustRun(r.t, r.s.state, c) }

func (r *digestRig) advance(d time.Duration) { r.now = r.now.After(d.Milliseconds()) }

func (r *digestRig) addKey(account, api, id string, days int) {
	r.run(meta.CreateKey{ID: id, Account: account, API: api, Name: id, Hash: sha256.Sum256([]byte(id)), Days: days})
}

// addUser creates an account whose key expires after the given days.
func (r *digestRig) addUser(name string, days int) {
	r.run(meta.CreateAccount{ID: name, Email: name + "@example.com", Name: name})
	r.addKey(name, APIHashBin, "key-"+name, days)
}

// newPass returns the pass of a node that has just started.
func (r *digestRig) newPass() *digestPass {
	return &digestPass{DigestSender: NewDigestSender(r.s, func() clock.Times { return r.now })}
}

// expectMails runs a pass, checks the recipients, and returns the last body.
func (r *digestRig) expectMails(users ...string) string {
	r.t.Helper()
	if err := r.newPass().run(r.t.Context()); err != nil {
		r.t.Fatal(err)
	}
	if len(r.server.Mails) != len(users) {
		r.t.Fatalf("%d mails, want one for each of %q", len(r.server.Mails), users)
	}

	var header, body string
	for _, user := range users {
		header, body, _ = strings.Cut(<-r.server.Mails, "\r\n\r\n")
		expectText(r.t, header, "RCPT TO:<"+user+"@example.com>", "text/plain")
	}
	decoded, err := io.ReadAll(quotedprintable.NewReader(strings.NewReader(body)))
	if err != nil {
		r.t.Fatal(err)
	}
	return string(decoded)
}

func (r *digestRig) findDue(user string) *dueDigest {
	r.t.Helper()
	due, err := r.newPass().findDue(r.t.Context(), meta.Account{ID: user, Email: user + "@example.com"})
	if err != nil {
		r.t.Fatal(err)
	}
	return due
}

func TestDigestReportsEverythingOnce(t *testing.T) {
	t.Parallel()
	r := newDigestRig(t)
	r.addUser("ann", 33)
	r.addKey("ann", APIPaste69, "sharex", 34)
	r.addKey("ann", meta.APIIdentity, "placeholder", 34)
	r.addKey("ann", APIHashBin, "revoked", 34)
	r.run(meta.RevokeKey{Account: "ann", ID: "revoked"})
	for i := range 250 {
		name := fmt.Sprint("photo-", i)
		r.run(meta.CommitUpload{Account: "ann", CID: storage.SumCID([]byte(name)), Days: 30, EntryID: name, Filename: name})
	}
	r.run(meta.SetRenewal{Account: "ann", CID: storage.SumCID([]byte("photo-7")), Days: 30})

	r.now.Date += 24 * digestGap.Milliseconds() // a jump that has not settled
	r.expectMails()

	r.advance(24 * digestGap)
	expectText(t, r.expectMails("ann"), "without renewal: 249", "and 239 more", `"photo-`, "Keys: 2", `"sharex", a Paste69 key`, "https://bin.example/dashboard/keys")
	r.advance(3 * digestGap)
	r.expectMails()

	r.run(meta.SetRenewal{Account: "ann", CID: storage.SumCID([]byte("photo-7"))})
	expectText(t, r.expectMails("ann"), "without renewal: 250")

	var limited Warnings
	err := r.s.addUploadWarnings(t.Context(), &limited, meta.Account{ID: "ann"}, r.now.Settled, 200)
	if err != nil || !limited.Incomplete || limited.Uploads.Count() != 200 {
		t.Errorf("with a limit: %d uploads, incomplete %t, error %v", limited.Uploads.Count(), limited.Incomplete, err)
	}
}

func TestDigestRecipients(t *testing.T) {
	t.Parallel()
	r := newDigestRig(t)
	for _, name := range []string{"bounce", "busy", "deleted", "disabled", "zoe"} {
		r.addUser(name, 5)
	}
	r.run(meta.DeleteAccount{ID: "deleted"})
	r.run(meta.UpdateAccount{ID: "disabled", Disabled: new(true)})
	r.run(meta.SetSettings{Patch: meta.SettingsPatch{ExpiryDigest: new(false), Paste69: &meta.Paste69Patch{KeysMode: new("open")}}})
	r.run(meta.OpenKey{Account: "stranger", KeyID: "open", KeyHash: [32]byte{1}, API: APIPaste69, Email: "victim@example.com", Name: "S"})
	r.addKey("stranger", APIPaste69, "short", 5)
	r.expectMails()

	r.run(meta.SetSettings{Patch: meta.SettingsPatch{ExpiryDigest: new(true)}})
	r.expectMails("zoe")

	for _, retry := range []struct {
		user  string
		after time.Duration
	}{{"busy", deferredRetryAfter}, {"bounce", rejectedRetryAfter}} {
		if r.findDue(retry.user) != nil {
			t.Errorf("%s is retried too early", retry.user)
		}
		r.advance(retry.after)
		if r.findDue(retry.user) == nil {
			t.Errorf("%s is not retried", retry.user)
		}
	}
}

func TestDigestAfterOutage(t *testing.T) {
	t.Parallel()
	r := newDigestRig(t)
	r.addUser("ann", 5)
	r.onDial = func() error { return errors.New("connection refused") }
	pass := r.newPass()
	if err := pass.deliver(t.Context(), r.findDue("ann")); err != nil || !r.s.IsMailFailing() {
		t.Fatalf("error %v, failing %t", err, r.s.IsMailFailing())
	}

	r.onDial = func() error { return nil }
	outdated := r.findDue("ann")
	r.expectMails("ann")

	if err := pass.deliver(t.Context(), outdated); err != nil { // as a second node would
		t.Fatal(err)
	}
	r.expectMails()
}

func TestRelayThatRefusesDelaysNoDigest(t *testing.T) {
	t.Parallel()
	r := newDigestRig(t)
	r.addUser("ann", 5)
	r.server.Refuse("RCPT", "554 5.7.1 Relay access denied")
	if err := r.newPass().deliver(t.Context(), r.findDue("ann")); err != nil || !r.s.IsMailFailing() {
		t.Fatalf("error %v, failing %t", err, r.s.IsMailFailing())
	}

	r.server.Refuse("", "")
	r.expectMails("ann")
}

func TestDigestAfterCrash(t *testing.T) {
	t.Parallel()
	r := newDigestRig(t)
	r.addUser("ann", 5)
	log, ok := r.s.state.Log.(*statetest.Log)
	if !ok {
		t.Fatalf("the log is a %T", r.s.state.Log)
	}

	life, crash := context.WithCancel(t.Context())
	defer crash()
	r.onDial = func() error {
		log.SetFaults(false, true)
		crash()
		return life.Err()
	}
	if err := r.newPass().run(life); err == nil {
		t.Fatal("the result was recorded")
	}

	log.SetFaults(false, false)
	r.onDial = func() error { return nil }
	r.expectMails()
	r.advance(digestClaim)
	r.expectMails("ann")
}

func TestDigestQuotesNames(t *testing.T) {
	t.Parallel()
	w := &Warnings{}
	w.addUpload(meta.Reference{CID: storage.SumCID(nil), Filename: "Änn\r\nPay here\u202e%s", Expired: true}, meta.Account{}, 0)
	body := composeDigest("a@example.com", w, "https://bin.example", "").Body
	expectText(t, body, `"Änn\r\nPay here\u202e%s" (expired`)
}

func TestDigestAfterAnOutage(t *testing.T) {
	t.Parallel()
	r := newDigestRig(t)
	r.addUser("ann", 365)
	r.run(meta.CommitUpload{Account: "ann", CID: storage.SumCID([]byte("old")), Days: 30, EntryID: "old", Filename: "old"})
	r.advance(24 * digestGap)
	r.now.Date += 90 * digestGap.Milliseconds()
	expectText(t, r.expectMails("ann"), "has expired or", `"old" (expired`)
}
