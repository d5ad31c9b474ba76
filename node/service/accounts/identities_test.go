package accounts

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"log/slog"
	"net"
	"net/url"
	"slices"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/node/openid"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// newProviderRig returns a rig with the options of a provider. It can contact neither that nor a mail server.
func newProviderRig(t *testing.T, c openid.Config) *rig {
	t.Helper()
	r := newRig(t, meta.LevelNewest)
	r.replaceSecret()
	c.Issuer = "https://id.test"
	c.Name = "provider"
	r.s.provider = &openid.Provider{Config: c}
	r.s.logger = slog.New(slog.DiscardHandler)
	refuse := func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
	r.s.mails = newMailer(SMTPConfig{}, "", refuse, r.s.logger)
	return r
}

func TestRolesOfALogin(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		required, role        string
		user, admin, operator bool
	}{
		"the user role":     {"staff", "staff", true, false, false},
		"another role":      {"staff", "guests", false, false, false},
		"no role is needed": {"", "guests", true, false, false},
		"the admin role":    {"staff", "admins", true, true, false},
		"the operator role": {"staff", "ops", false, false, true},
	} {
		r := newProviderRig(t, openid.Config{UserRole: row.required, AdminRole: "admins", OperatorRole: "ops"})
		person := openid.Person{Subject: "1", Email: "a@example.com", EmailVerified: true, Roles: []string{row.role}}
		statetest.MustRun(t, r.st, meta.CreateGroup{Group: meta.Group{Name: "admins", Role: "admins"}})

		key, err := r.s.keyForOIDCIdentity(t.Context(), Caller{}, person, []string{"admins"})
		if (err == nil) != row.user || slices.Contains(key.Scopes, meta.TokenAdmin) != row.admin {
			t.Errorf("%s: scopes %v, %v", name, key.Scopes, err)
		}
		if groups, err := r.st.Applied.GroupsOf(r.account); err != nil || (len(groups) > 0) != row.admin {
			t.Errorf("%s: groups %v, %v", name, groups, err)
		}
		if _, _, err := r.s.admitOperator(t.Context(), person); (err == nil) != row.operator {
			t.Errorf("%s, as the operator: %v", name, err)
		}
	}
}

func TestFirstLoginOpensAnAccount(t *testing.T) {
	t.Parallel()
	down := &storage.Error{Code: errcode.ProviderDown}
	for name, row := range map[string]struct {
		mode     string
		person   openid.Person
		existing bool
		code     string
	}{
		"verified":    {openid.FirstMatch, openid.Person{Email: "k@x.test", EmailVerified: true}, true, ""},
		"unverified":  {openid.FirstMatch, openid.Person{Email: "k@x.test"}, false, errcode.IdentityUnknown},
		"Kelvin sign": {openid.FirstMatch, openid.Person{Email: "\u212a@x.test", EmailVerified: true}, false, errcode.IdentityUnknown},
		"refuse":      {openid.FirstRefuse, openid.Person{Email: "k@x.test", EmailVerified: true}, false, errcode.IdentityUnknown},
		"create":      {openid.FirstCreate, openid.Person{}, false, ""},
		"outage":      {openid.FirstCreate, openid.Person{EmailErr: down}, false, errcode.ProviderDown},
	} {
		r := newProviderRig(t, openid.Config{FirstLogin: row.mode})
		existing := r.newAccount("k@x.test")
		row.person.Subject = "1"

		key, err := r.s.keyForOIDCIdentity(t.Context(), Caller{}, row.person, nil)
		statetest.ExpectCode(t, name, err, row.code)
		if (key.Account == existing) != row.existing {
			t.Errorf("%s: opens %q", name, key.Account)
		}
	}
}

func TestLacksRequiredRoleData(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		purpose Purpose
		config  openid.Config
		code    string
		want    bool
	}{
		"no role matters":     {AsUser, openid.Config{}, errcode.ProviderDown, false},
		"the operator":        {AsOperator, openid.Config{}, errcode.ProviderUnusable, true},
		"a user role":         {AsUser, openid.Config{UserRole: "r"}, errcode.ProviderUnusable, true},
		"admin role, outage":  {AsUser, openid.Config{AdminRole: "r"}, errcode.ProviderDown, true},
		"admin role, refusal": {AsUser, openid.Config{AdminRole: "r"}, errcode.ProviderUnusable, false},
	} {
		s := Service{provider: &openid.Provider{Config: row.config}}
		if s.lacksRequiredRoleData(row.purpose, &storage.Error{Code: row.code}) != row.want {
			t.Errorf("%s: want %t", name, row.want)
		}
	}
}

func TestWhoUsesTheProvider(t *testing.T) {
	t.Parallel()
	r := newProviderRig(t, openid.Config{})
	for name, row := range map[string]struct {
		purpose  Purpose
		c        Caller
		role     string
		adminAPI bool
		want     string
	}{
		"operator":         {AsOperator, Caller{}, "ops", true, errcode.LoginStale},
		"no operator role": {AsOperator, Caller{}, "", true, errcode.NoProvider},
		"no admin API":     {AsOperator, Caller{}, "ops", false, errcode.NoProvider},
		"connect":          {ToConnect, Caller{Account: "a", keys: true}, "", false, errcode.LoginStale},
		"no full access":   {ToConnect, Caller{Account: "a"}, "", false, "scope_missing"},
		"no login":         {ToConnect, Caller{}, "", false, "session_missing"},
		"another login":    {ToConnect, Caller{Account: "a", keys: true, Key: "other"}, "", false, "session_invalid"},
	} {
		r.s.provider.OperatorRole = row.role
		statetest.MustRun(t, r.st, meta.SetSettings{Patch: meta.SettingsPatch{AdminAPI: &row.adminAPI}})

		// A permitted call gets as far as the check of its empty callback.
		statetest.ExpectCode(t, name, statetest.ErrorOf3(r.s.FinishLogin(t.Context(), row.c, Ticket{Purpose: row.purpose}, nil)), row.want)
	}
}

func TestOpenTicket(t *testing.T) {
	t.Parallel()
	r := newProviderRig(t, openid.Config{})
	r.setNow(1000)
	sealer, err := r.s.sealers(loginTickets)
	if err != nil {
		t.Fatal(err)
	}

	for name, row := range map[string]struct {
		issuer, state string
		expires       int64
		want          string
	}{
		"valid":          {"https://id.test", "s", 1001, ""},
		"expired":        {"https://id.test", "s", 1000, errcode.LoginStale},
		"another login":  {"https://id.test", "x", 1001, errcode.LoginStale},
		"another issuer": {"https://x.test", "s", 1001, errcode.LoginStale},
	} {
		text, err := json.Marshal(Ticket{Expires: row.expires, Attempt: openid.Attempt{State: row.state}})
		if err != nil {
			t.Fatal(err)
		}
		sealed := base64.RawURLEncoding.EncodeToString(sealer.Seal(text, []byte(row.issuer)))
		statetest.ExpectCode(t, name, statetest.ErrorOf(r.s.OpenTicket(sealed, url.Values{"state": {"s"}})), row.want)
	}
}
