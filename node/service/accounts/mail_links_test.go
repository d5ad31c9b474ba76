package accounts

import (
	"context"
	"crypto/sha256"
	"log/slog"
	"net/netip"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/node/internal/ids"
	"ringbin/node/internal/smtptest"
	"ringbin/node/internal/statetest"
	"ringbin/node/openid"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

var visitorAddr = netip.MustParseAddr("192.0.2.1")

// countedAllowances is one allowance for all addresses.
type countedAllowances struct {
	mu   sync.Mutex
	left int

	returnedRequests int
}

func (a *countedAllowances) AdmitEmail(string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.left == 0 {
		return &storage.Error{Kind: storage.KindRateLimited, Code: errcode.RateLimited}
	}
	a.left--
	return nil
}

func (a *countedAllowances) ReturnEmail(string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.left++
}

func (a *countedAllowances) ReturnRequest(netip.Addr) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.returnedRequests++
}

type linkRig struct {
	*rig

	server *smtptest.Server
}

// newLinkRig allows two mails to visitors.
func newLinkRig(t *testing.T, mode smtptest.Mode) linkRig {
	t.Helper()
	r := linkRig{newProviderRig(t, openid.Config{FirstLogin: openid.FirstMatch}), smtptest.Serve(t, mode)}
	r.s.mails = mailerFor(t, r.server)
	r.s.logger = slog.New(slog.DiscardHandler)
	r.s.allowances = &countedAllowances{left: 2}
	r.s.pasteBaseURL = "https://p.example"
	r.s.siteURL = func() string { return r.s.pasteBaseURL }

	patch := meta.SettingsPatch{EmailLogin: new(meta.EmailLoginSignUp), Paste69: &meta.Paste69Patch{KeysMode: new(meta.KeysModeMail)}}
	statetest.MustRun(t, r.st, meta.SetSettings{Patch: patch})
	return r
}

var linkToken = regexp.MustCompile(`token=([0-9a-f]{64})\r\n`)

// nextToken returns the token in the next mail.
func (r linkRig) nextToken() string {
	r.t.Helper()
	wait.Until(r.t, 10*time.Second, "a mail", func() string {
		if len(r.server.Mails) == 0 {
			return "none has arrived"
		}
		return ""
	})

	mail := strings.NewReplacer("=\r\n", "", "=3D", "=").Replace(<-r.server.Mails)
	return linkToken.FindStringSubmatch(mail)[1]
}

// opens returns the account that a link of any kind opens, and whether it works.
func (r linkRig) opens(ctx context.Context, token string) (account string, works bool) {
	if a, err := r.s.PendingLogin(ctx, token); err == nil {
		return a.ID, true
	}
	link, found, err := r.st.Applied.PendingKey(sha256.Sum256([]byte(token)), r.st.Now())
	return link.Account, found && err == nil && r.st.Applied.CheckKeyLink(link) == nil
}

var linkRequests = map[string]func(ctx context.Context, s *Service, email string) error{
	"login": func(ctx context.Context, s *Service, email string) error {
		return s.RequestLoginLink(ctx, visitorAddr, email, "")
	},
	"key": func(ctx context.Context, s *Service, email string) error {
		_, err := s.RequestKey(ctx, visitorAddr, "", email)
		return err
	},
	"invitation": func(ctx context.Context, s *Service, email string) error {
		_, err := s.Invite(ctx, operator, NewInvitation{Account: email, Mail: true})
		return err
	},
}

func TestUnsentLinkChangesNothing(t *testing.T) {
	t.Parallel()
	for kind, request := range linkRequests {
		r := newLinkRig(t, smtptest.Mode{})
		ask := func() error { return request(t.Context(), r.s, "ann@example.org") }
		statetest.ExpectCode(t, kind, ask(), "")
		first := r.nextToken()

		for _, step := range []string{"greeting", "MAIL", "RCPT", "DATA", "."} {
			r.server.Refuse(step, "451 4.3.0 try again later")
			statetest.ExpectCode(t, kind+" at "+step, ask(), errcode.MailFailed)
			if _, works := r.opens(t.Context(), first); !works {
				t.Errorf("%s: a refusal at %s cancels the earlier link", kind, step)
			}
		}
		if counts := r.st.Applied.RecordCounts(); counts.KeyRequests != 1 {
			t.Errorf("%s: %d links are stored", kind, counts.KeyRequests)
		}

		r.server.Refuse("", "")
		statetest.ExpectCode(t, kind+" after the repair", ask(), "")
		_, firstWorks := r.opens(t.Context(), first)
		_, secondWorks := r.opens(t.Context(), r.nextToken())
		if firstWorks || !secondWorks {
			t.Errorf("%s: the first link works: %t, and the second: %t", kind, firstWorks, secondWorks)
		}
		if kind != "invitation" {
			statetest.ExpectCode(t, kind+" above the limit", ask(), errcode.RateLimited)
		}
	}
}

// leaveDuringTheContent makes a request whose sender leaves once the server has the mail, and returns the mail's token.
func (r linkRig) leaveDuringTheContent(kind string) string {
	r.t.Helper()
	ctx, leave := context.WithCancel(r.t.Context())
	defer leave()
	result := make(chan error, 1)
	go func() { result <- linkRequests[kind](ctx, r.s, "ann@example.org") }()

	token := r.nextToken()
	leave()
	statetest.ExpectCode(r.t, kind, <-result, errcode.OutcomeUnknown)
	return token
}

func TestUnconfirmedMailIsNoSuccess(t *testing.T) {
	t.Parallel()
	for kind := range linkRequests {
		r := newLinkRig(t, smtptest.Mode{Hold: true})
		r.leaveDuringTheContent(kind)
		r.s.mails.stop()
		r.s.Close(t.Context())

		want := 1
		if kind == "invitation" {
			want = 0
		}
		if a, isCounted := r.s.allowances.(*countedAllowances); !isCounted || a.left != 2 || a.returnedRequests != want {
			t.Errorf("%s: after the late failure, %d mails are left, and %d requests were returned", kind, a.left, a.returnedRequests)
		}
	}
}

func TestVisitorStopsWaitingForAHangingServer(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newLinkRig(t, smtptest.Mode{Hold: true})
	r.s.mails.patience = 2 * time.Second

	statetest.ExpectCode(t, "the request", r.s.RequestLoginLink(t.Context(), visitorAddr, "ann@example.org", ""), errcode.OutcomeUnknown)
	r.server.ReleaseHeldMail()
	r.s.Close(t.Context())
	if _, works := r.opens(t.Context(), r.nextToken()); !works {
		t.Error("the link in the late mail does not work")
	}
}

// TestSlowMailServer has a server that takes longer to accept a mail than a visitor stays.
func TestSlowMailServer(t *testing.T) {
	t.Parallel()
	r := newLinkRig(t, smtptest.Mode{Hold: true})

	tokens := []string{r.leaveDuringTheContent("login"), r.leaveDuringTheContent("login")}
	for _, token := range tokens {
		if _, works := r.opens(t.Context(), token); !works {
			t.Error("a link does not work before the server has decided")
		}
	}

	go r.server.ReleaseHeldMail()
	r.s.Close(t.Context())
	_, firstWorks := r.opens(t.Context(), tokens[0])
	_, secondWorks := r.opens(t.Context(), tokens[1])
	if firstWorks || !secondWorks {
		t.Errorf("the first link works: %t, and the second: %t", firstWorks, secondWorks)
	}
	statetest.ExpectCode(t, "above the limit", r.s.RequestLoginLink(t.Context(), visitorAddr, "ann@example.org", ""), errcode.RateLimited)
}

func TestLinkThatCannotBeStoredIsNotMailed(t *testing.T) {
	t.Parallel()
	r := newLinkRig(t, smtptest.Mode{})
	log, ok := r.st.Log.(*statetest.Log)
	if !ok {
		t.Fatalf("the log is a %T", r.st.Log)
	}

	log.SetFaults(false, true)
	ctx, giveUp := context.WithCancel(t.Context())
	giveUp()
	for range 3 {
		if err := r.s.RequestLoginLink(ctx, visitorAddr, "ann@example.org", ""); err == nil || len(r.server.Mails) > 0 {
			t.Fatalf("%d mails, %v", len(r.server.Mails), err)
		}
	}
	log.SetFaults(false, false)
	statetest.ExpectCode(t, "with a leader", r.s.RequestLoginLink(t.Context(), visitorAddr, "ann@example.org", ""), "")
}

// storeAccount creates an account whose address is exactly `email`.
func (r *rig) storeAccount(email string) string {
	id := ids.New("user")
	statetest.MustRun(r.t, r.st, meta.CreateAccount{ID: id, Email: email, Name: "A"})
	return id
}

// TestAddressHasOneForm stores addresses as any version may have, and names them in other ways.
func TestAddressHasOneForm(t *testing.T) {
	t.Parallel()
	r := newLinkRig(t, smtptest.Mode{})
	r.s.allowances = &countedAllowances{left: 100}

	for stored, forms := range map[string][]string{
		"ann@example.org":           {"ann@example.org\u200b", "'Ann@example.org'", "ann@example.org;", "mailto:ann@example.org."},
		"bob@xn--bcher-kva.example": {"bob@bücher.example", "bob@bu\u0308cher.example,"},
		"cat@bu\u0308cher.example":  {"cat@bücher.example", "cat@xn--bcher-kva.example"},
		"dan@BÜCHER.example":        {"dan@bücher.example", "dan@xn--bcher-kva.example"},
		"eve@example.org\u200b":     {"eve@example.org\u200b"},
		"**gus@example.org**":       {"**gus@example.org**"},
		"'fay@example.org'":         {"'fay@example.org'"},
	} {
		account := r.storeAccount(stored)
		for _, typed := range forms {
			if found, err := r.s.Find(t.Context(), operator, typed); found.ID != account {
				t.Errorf("%+q does not find %+q: %v", typed, stored, err)
			}
			_, _, err := r.s.CreateAccount(t.Context(), operator, NewAccount{Email: typed, Name: "twin"}, nil)
			statetest.ExpectCode(t, typed, err, errcode.EmailTaken)

			for kind, request := range linkRequests {
				if err := request(t.Context(), r.s, typed); err != nil {
					t.Fatalf("%s for %+q: %v", kind, typed, err)
				}
				if opened, works := r.opens(t.Context(), r.nextToken()); opened != account || !works {
					t.Errorf("%s for %+q does not open %+q", kind, typed, stored)
				}
			}
		}
	}
}

func TestOperatorCorrectsTheFormOfAnAddress(t *testing.T) {
	t.Parallel()
	r := newLinkRig(t, smtptest.Mode{})
	account := r.storeAccount("ann@xn--bcher-kva.example")
	for _, step := range []struct{ typed, want string }{
		{"ann@xn--bcher-kva.example", "ann@xn--bcher-kva.example"},
		{"ann@bücher.example;", "ann@bücher.example"},
		{"Ann@bücher.example", "Ann@bücher.example"},
	} {
		changed, err := r.s.UpdateAccount(t.Context(), operator, account, AccountPatch{Email: &step.typed})
		if changed.Email != step.want {
			t.Errorf("%q gives %q, %v", step.typed, changed.Email, err)
		}
	}
}

func TestProvidersAddressHasOneForm(t *testing.T) {
	t.Parallel()
	for claimed, opens := range map[string]bool{
		"ann@bücher.example": true, "ann@bu\u0308cher.example.": true, " ann@bücher.example\u200b": true,
		"a\u200bnn@bücher.example": false, "‘ann@bücher.example": false, "x<ann@bücher.example>": false,
		"ann@bücher.example (@other.example)": false,
	} {
		r := newProviderRig(t, openid.Config{FirstLogin: openid.FirstMatch})
		account := r.storeAccount("ann@xn--bcher-kva.example")
		key, err := r.s.keyForOIDCIdentity(t.Context(), Caller{}, openid.Person{Subject: "1", Email: claimed, EmailVerified: true}, nil)
		if (key.Account == account) != opens {
			t.Errorf("%+q: %+v, %v", claimed, key, err)
		}
	}
}
