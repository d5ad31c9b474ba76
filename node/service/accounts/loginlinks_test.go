package accounts

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"ringbin/node/internal/statetest"
	"ringbin/node/openid"
	"ringbin/node/service/state"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

func TestWhoGetsALoginLink(t *testing.T) {
	t.Parallel()
	type input struct {
		mode                    meta.EmailLogin
		role, smtp, site, email string
	}
	// The rate limit is the last check, so refusing there sends no mail.
	const passed = errcode.RateLimited
	r := newProviderRig(t, openid.Config{})
	r.s.allowances = &countedAllowances{}

	for name, row := range map[string]struct {
		change func(*input)
		want   string
	}{
		"base":               {func(*input) {}, passed},
		"off":                {func(in *input) { in.mode = meta.EmailLoginOff }, errcode.EmailLoginOff},
		"a required role":    {func(in *input) { in.role = "staff" }, codeProviderOnly},
		"no mail server":     {func(in *input) { in.smtp = "" }, errcode.NoMailServer},
		"HTTP":               {func(in *input) { in.site = "http://notlocalhost" }, errcode.NoSiteURL},
		"HTTP to an address": {func(in *input) { in.site = "http://192.0.2.1" }, errcode.NoSiteURL},
		"HTTP to loopback":   {func(in *input) { in.site = "http://127.0.0.1" }, passed},
		"HTTP to localhost":  {func(in *input) { in.site = "http://localhost" }, passed},
		"a display name":     {func(in *input) { in.email = "x<k@x.test>" }, passed},
		"a misleading name":  {func(in *input) { in.email = "j@x.test<k@x.test>" }, "invalid_parameter"},
		"the Kelvin sign":    {func(in *input) { in.email = "\u212a@x.test" }, "invalid_parameter"},
		"a placeholder":      {func(in *input) { in.email = "admin@LocalHost" }, "invalid_parameter"},
	} {
		in := input{mode: meta.EmailLoginOnly, smtp: "mail.test", site: "https://site.test", email: "k@x.test"}
		row.change(&in)
		statetest.MustRun(t, r.st, meta.SetSettings{Patch: meta.SettingsPatch{EmailLogin: &in.mode}})
		r.s.provider.UserRole = in.role
		r.s.mails.cfg.Host = in.smtp
		r.s.siteURL = func() string { return in.site }

		statetest.ExpectCode(t, name, r.s.RequestLoginLink(t.Context(), visitorAddr, in.email, ""), row.want)
	}

	statetest.MustRun(t, r.st, meta.SetSettings{Patch: meta.SettingsPatch{EmailLogin: new(meta.EmailLoginOnly)}})
	r.s.provider = nil
	r.s.mails.cfg.Host = ""
	statetest.ExpectCode(t, "no provider either", r.s.CheckEmailLogin(), errcode.NoMailServer)
}

func TestLoginLinkWorksOnceAndExpires(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	r.s.siteURL = func() string { return "https://site.test" }
	start := r.st.Now()
	r.setNow(start)
	made, err := r.s.Invite(t.Context(), operator, NewInvitation{Account: r.account})
	if err != nil {
		t.Fatal(err)
	}
	_, token, _ := strings.Cut(made.Link, "token=")
	unknown, _ := newLinkToken()

	for _, step := range []struct {
		name, token string
		age         time.Duration
		want        bool
	}{
		{"unknown", unknown, 0, false},
		{"expired", token, invitationDays * 24 * time.Hour, false},
		{"valid", token, 0, true},
		{"used", token, 0, false},
	} {
		r.setNow(start + step.age.Milliseconds())
		cookie, err := r.s.RedeemLoginLink(t.Context(), step.token)
		if (err == nil) != step.want || err == nil && r.back(cookie).Account != r.account {
			t.Errorf("%s: %v", step.name, err)
		}
	}
}

func TestWhoGetsARequestedKey(t *testing.T) {
	t.Parallel()
	r := newProviderRig(t, openid.Config{})
	r.s.allowances = &countedAllowances{left: 100}
	r.s.Close(t.Context()) // so that every mail fails

	for _, row := range []struct {
		mode, smtp string
		inResponse bool
		code       string
	}{
		{meta.KeysModeOpen, "", true, ""},
		{meta.KeysModeLog, "", false, ""},
		{meta.KeysModeMail, "", false, errcode.KeyRequestsClosed},
		{meta.KeysModeClosed, "", false, errcode.KeyRequestsClosed},
		{meta.KeysModeOpen, "mail.test", true, ""},
		{meta.KeysModeLog, "mail.test", false, ""},
		{meta.KeysModeMail, "mail.test", false, errcode.MailFailed},
		{meta.KeysModeClosed, "mail.test", false, errcode.KeyRequestsClosed},
	} {
		statetest.MustRun(t, r.st, meta.SetSettings{Patch: meta.SettingsPatch{Paste69: &meta.Paste69Patch{KeysMode: &row.mode}}})
		r.s.mails.cfg.Host = row.smtp

		got, err := r.s.RequestKey(t.Context(), visitorAddr, "k", "a@example.com")
		statetest.ExpectCode(t, fmt.Sprint(row), err, row.code)
		if (got.Secret != "") != row.inResponse || row.inResponse && r.with(got.Secret).Account == r.account {
			t.Errorf("%v: %+v", row, got)
		}
	}
}

// TestKeyLinksOfOlderNodes checks the links that a node of version 1.4.0 has mailed, which Apply accepts at Level7.
func TestKeyLinksOfOlderNodes(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ mode, email, role, code string }{
		"valid":        {meta.KeysModeLog, "b@example.com", "", ""},
		"closed":       {meta.KeysModeClosed, "b@example.com", "", "not_found"},
		"open":         {meta.KeysModeOpen, "b@example.com", "", "not_found"},
		"off":          {"off", "b@example.com", "", "not_found"},
		"at localhost": {meta.KeysModeLog, FirstEmail, "", "not_found"},
		"a role":       {meta.KeysModeLog, "b@example.com", "staff", "not_found"},
	} {
		st, _ := statetest.New(t)
		s := &Service{state: st, provider: &openid.Provider{Config: openid.Config{UserRole: row.role}}}
		token, hash := newLinkToken()
		statetest.MustRun(t, st, meta.RaiseLevel{Level: meta.Level7})
		statetest.MustRun(t, st, meta.SetSettings{Patch: meta.SettingsPatch{Paste69: &meta.Paste69Patch{KeysMode: &row.mode}}})
		statetest.MustRun(t, st, meta.RequestKey{Email: row.email, Token: hash, Expires: st.Now() + state.DayMillis})

		_, _, _, err := s.RedeemToken(t.Context(), token)
		statetest.ExpectCode(t, name, err, row.code)
	}
}

func TestProviderRoleClosesKeyRequests(t *testing.T) {
	t.Parallel()
	r := newProviderRig(t, openid.Config{UserRole: "staff"})
	r.s.mails.cfg.Host = "mail.test"
	for _, mode := range []string{meta.KeysModeMail, meta.KeysModeLog, meta.KeysModeOpen} {
		statetest.MustRun(t, r.st, meta.SetSettings{Patch: meta.SettingsPatch{Paste69: &meta.Paste69Patch{KeysMode: &mode}}})
		_, err := r.s.RequestKey(t.Context(), visitorAddr, "k", "b@example.com")
		statetest.ExpectCode(t, mode, err, errcode.KeyRequestsClosed)
	}
}
