package accounts

import (
	"slices"
	"testing"

	"ringbin/node/internal/statetest"
	"ringbin/storage/meta"
)

func TestPermissionsOfALogin(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	all := []Permission{See, Change, Spend, UseBins, UseBuckets, Upload}
	for _, row := range []struct {
		api, scope string
		want       []Permission
	}{
		{APIHashBin, "", all},
		{meta.APILoginLink, "", all},
		{APIPaste69, "", []Permission{See, Change}},
		{APIJSONBin, meta.ScopeMaster, []Permission{See, Change, UseBins}},
		{APIJSONBin, meta.ScopeRead, nil},
		{APIPasteWizard, meta.TokenRead, []Permission{See}},
		{APIPasteWizard, meta.TokenWrite, []Permission{Change}},
		{meta.APIS3, meta.S3Read, nil},
	} {
		c := r.s.callerForKey(meta.Key{API: row.api, Scopes: []string{row.scope}}, meta.Account{}, true)
		for p := range Upload + 2 { // the last one is unknown
			if err := RequirePermission("test", c, p); (err == nil) != slices.Contains(row.want, p) {
				t.Errorf("%s %s, permission %d: %v", row.api, row.scope, p, err)
			}
		}
	}
}

func TestCallerPredicates(t *testing.T) {
	t.Parallel()
	reads := Caller{Account: "a", rights: rightsFromScopes([]string{meta.ScopeRead})}
	for name, row := range map[string]struct {
		got, want bool
	}{
		"owns a bin":             {reads.OwnsBin(meta.Bin{Account: "a"}), true},
		"another's bin":          {reads.OwnsBin(meta.Bin{Account: "b"}), false},
		"no account on either":   {Caller{}.OwnsBin(meta.Bin{}), false},
		"its right":              {reads.CanBins(meta.ScopeRead), true},
		"another right":          {reads.CanBins(meta.ScopeDelete), false},
		"a master key":           {Caller{Master: true}.CanBins(meta.ScopeDelete), true},
		"full access as a login": {Caller{keys: true}.asLogin().Master, true},
		"other key as a login":   {reads.asLogin().Master, false},
		"a login stays the same": {Caller{keys: true, session: true}.asLogin().Master, false},
		"views with a key":       {RequireViewPermission("test", reads) == nil, true},
		"views anonymously":      {RequireViewPermission("test", Caller{}) == nil, false},
		"views without a scope":  {RequireViewPermission("test", Caller{Account: "a", session: true}) == nil, false},
	} {
		if row.got != row.want {
			t.Errorf("%s: want %t", name, row.want)
		}
	}
}

// TestOperationsCheckTheirCaller removes the log, so that no refusal can come from Apply.
func TestOperationsCheckTheirCaller(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	s := r.s
	ctx := t.Context()
	key, _ := r.key(meta.APIS3)
	stranger := Caller{Account: "other", keys: true, Scopes: scopeAdmin, Backups: true}
	limited := Caller{Account: r.account, session: true, rights: rightsFromScopes(allRights)}
	payer := Caller{payments: &meta.PaymentToken{}}
	r.st.Log = nil

	for _, c := range []Caller{{}, stranger, limited, payer} {
		for name, err := range map[string]error{
			"CreateAccount":    statetest.ErrorOf3(s.CreateAccount(ctx, c, NewAccount{}, nil)),
			"Accounts":         statetest.ErrorOf(s.Accounts(ctx, c, "", 1, "")),
			"Find":             statetest.ErrorOf(s.Find(ctx, c, r.account)),
			"UpdateAccount":    statetest.ErrorOf(s.UpdateAccount(ctx, c, r.account, AccountPatch{})),
			"Contents":         statetest.ErrorOf(s.Contents(ctx, c, r.account)),
			"Delete":           statetest.ErrorOf(s.Delete(ctx, c, r.account)),
			"Restore":          statetest.ErrorOf(s.Restore(ctx, c, r.account, false)),
			"Init":             statetest.ErrorOf(s.Init(ctx, c, FirstAccount{}, meta.SettingsPatch{}, nil)),
			"Invite":           statetest.ErrorOf(s.Invite(ctx, c, NewInvitation{})),
			"ImportKey":        statetest.ErrorOf(s.ImportKey(ctx, c, r.account, KeyImport{})),
			"DeleteGroup":      s.DeleteGroup(ctx, c, "staff"),
			"FindGroup":        statetest.ErrorOf(s.FindGroup(ctx, c, "staff")),
			"Create":           statetest.ErrorOf3(s.PaymentTokens().Create(ctx, c, "shop")),
			"List":             statetest.ErrorOf(s.PaymentTokens().List(ctx, c)),
			"Revoke":           statetest.ErrorOf(s.PaymentTokens().Revoke(ctx, c, "shop")),
			"CreateKey":        statetest.ErrorOf3(s.CreateKey(ctx, c, r.account, NewKey{})),
			"RenameKey":        s.RenameKey(ctx, c, r.account, key.ID, "k"),
			"RevokeKey":        statetest.ErrorOf(s.RevokeKey(ctx, c, r.account, key.ID)),
			"GrantScopes":      statetest.ErrorOf(s.GrantScopes(ctx, c, r.account, key.ID, nil)),
			"Credentials":      statetest.ErrorOf(s.Credentials(ctx, c, r.account, 1, "")),
			"RevokeCredential": statetest.ErrorOf(s.RevokeCredential(ctx, c, r.account, LoginID("cookie"), false)),
		} {
			statetest.ExpectCode(t, name, err, "auth_invalid")
		}
	}

	for name, row := range map[string]struct {
		err  error
		want string
	}{
		"FindID, a payer":      {statetest.ErrorOf(s.FindID(ctx, payer, r.account)), ""},
		"FindID, the operator": {statetest.ErrorOf(s.FindID(ctx, operator, r.account)), ""},
		"FindID":               {statetest.ErrorOf(s.FindID(ctx, stranger, r.account)), "auth_invalid"},
		"Deposit":              {statetest.ErrorOf3(s.Deposit(ctx, stranger, r.account, 1, "r", nil)), "auth_invalid"},
		"ReverseDeposit":       {statetest.ErrorOf3(s.ReverseDeposit(ctx, stranger, NewReversal{}, nil)), "auth_invalid"},
		"SetKeyPolicy":         {s.SetKeyPolicy(ctx, stranger, key.ID, nil), "not_found"},
		"Keys":                 {statetest.ErrorOf(s.Keys(ctx, limited, meta.APIS3)), "auth_invalid"},
		"Balance":              {statetest.ErrorOf(s.Balance(ctx, limited)), "scope_missing"},
		"History":              {statetest.ErrorOf(s.History(ctx, limited, 1, "")), "scope_missing"},
		"Months":               {statetest.ErrorOf(s.Months(ctx, limited, 1)), "scope_missing"},
		"EditToken":            {statetest.ErrorOf(s.EditToken(ctx, limited, 1, TokenPatch{})), "scope_missing"},
		"AccountByNumber":      {statetest.ErrorOf(s.AccountByNumber(ctx, limited, 1)), "scope_missing"},
		"RotateMasterKey":      {statetest.ErrorOf(s.RotateMasterKey(ctx, limited, "")), "auth_missing"},
		"AccessKeys":           {statetest.ErrorOf(s.AccessKeys(ctx, limited)), "auth_missing"},
		"CreateAccessKey":      {statetest.ErrorOf(s.CreateAccessKey(ctx, limited, "k", nil)), "auth_missing"},
		"UpdateAccessKey":      {statetest.ErrorOf(s.UpdateAccessKey(ctx, limited, "k", nil, nil)), "auth_missing"},
		"DeleteAccessKey":      {statetest.ErrorOf(s.DeleteAccessKey(ctx, limited, "k")), "auth_missing"},
	} {
		statetest.ExpectCode(t, name, row.err, row.want)
	}
}

func TestWhoManagesTokens(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		c    Caller
		all  bool
		code string
	}{
		"the operator":     {operator, true, ""},
		"an administrator": {Caller{Scopes: scopeAdmin}, true, ""},
		"a login":          {Caller{Scopes: scopeWrite, session: true}, false, ""},
		"another scope":    {Caller{Scopes: scopeRead, session: true}, false, "scope_missing"},
		"no login":         {Caller{Scopes: scopeWrite}, false, "scope_missing"},
	} {
		all, err := managesAllTokens("test", row.c, meta.TokenWrite)
		statetest.ExpectCode(t, name, err, row.code)
		if all != row.all {
			t.Errorf("%s manages all tokens: %t", name, all)
		}
	}
}

func TestOwnerCannotExceedItsRights(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	_, secret := r.key(APIHashBin)
	c, _ := r.login(secret)
	other := r.newAccount("b@example.com")
	foreign, _ := r.token(operator, other, meta.TokenRead)
	r.key(APIJSONBin)

	if page, err := r.s.Tokens(t.Context(), c, TokenQuery{}); err != nil || len(page.Items) != 0 {
		t.Errorf("it sees the tokens %+v, %v", page.Items, err)
	}

	token := func(account, scope string, rate *int64) error {
		wanted := NewToken{Account: account, Name: "k", Scopes: []string{scope}, RatePerMinute: rate}
		return statetest.ErrorOf3(r.s.CreateToken(t.Context(), c, wanted))
	}
	key := func(k NewKey) error {
		k.Name = "k"
		return statetest.ErrorOf3(r.s.CreateKey(t.Context(), c, r.account, k))
	}
	for name, row := range map[string]struct {
		err  error
		want string
	}{
		"a token":                 {token("", meta.TokenRead, nil), ""},
		"for another account":     {token(other, meta.TokenRead, nil), "scope_missing"},
		"with a wider scope":      {token("", meta.TokenAdmin, nil), "scope_missing"},
		"without a rate limit":    {token("", meta.TokenRead, new(int64)), "scope_missing"},
		"list another's":          {statetest.ErrorOf(r.s.Tokens(t.Context(), c, TokenQuery{Account: other})), "scope_missing"},
		"revoke another's":        {statetest.ErrorOf(r.s.RevokeToken(t.Context(), c, foreign.Number)), "token_not_found"},
		"a key":                   {key(NewKey{API: APIHashBin}), ""},
		"with its own rate":       {key(NewKey{API: APIHashBin, RatePerMinute: new(int64)}), "invalid_parameter"},
		"with ignored scopes":     {key(NewKey{API: APIHashBin, Scopes: []string{"read"}}), "invalid_parameter"},
		"with ignored buckets":    {key(NewKey{API: APIHashBin, Buckets: []string{"one"}}), "invalid_parameter"},
		"with an ignored policy":  {key(NewKey{API: APIHashBin, Policy: &meta.KeyPolicy{}}), "invalid_parameter"},
		"that backdates":          {key(NewKey{API: meta.APIS3, Scopes: []string{meta.S3Backdate}}), "invalid_parameter"},
		"a second master key":     {key(NewKey{API: APIJSONBin}), "conflict"},
		"a confirmed replacement": {key(NewKey{API: APIJSONBin, Replace: true}), ""},
	} {
		statetest.ExpectCode(t, name, row.err, row.want)
	}
}

func TestReversalTakesItsAmountOnce(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	statetest.ExpectCode(t, "deposit", statetest.ErrorOf3(r.s.Deposit(t.Context(), operator, r.account, 100, "r", nil)), "")

	for _, step := range []struct {
		cents   int64
		code    string
		again   bool
		balance int64
	}{
		{0, "invalid_parameter", false, 100}, // Apply would take all
		{1, "", false, 99},
		{1, "", true, 99},
	} {
		reversal := NewReversal{Account: r.account, Reference: "r", AmountCents: &step.cents}
		_, again, err := r.s.ReverseDeposit(t.Context(), operator, reversal, nil)
		statetest.ExpectCode(t, "reversal", err, step.code)
		if a, err := r.s.ByID(r.account); err != nil || again != step.again || a.BalanceCents != step.balance {
			t.Errorf("%+v: again %t, balance %d, %v", step, again, a.BalanceCents, err)
		}
	}
}

// TestImportNoticesEveryChange matters because an unchanged key is not written, and keeps its old rights.
func TestImportNoticesEveryChange(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		change func(*meta.ImportS3Key)
		want   ImportOutcome
	}{
		"nothing":       {func(*meta.ImportS3Key) {}, KeyUnchanged},
		"suspension":    {func(c *meta.ImportS3Key) { c.Suspend = true }, KeySuspended},
		"account":       {func(c *meta.ImportS3Key) { c.Key.Account = "b" }, KeyCreated},
		"secret":        {func(c *meta.ImportS3Key) { c.Key.Hash[0]++ }, KeyUpdated},
		"expiry":        {func(c *meta.ImportS3Key) { c.Expires++ }, KeyUpdated},
		"temporary":     {func(c *meta.ImportS3Key) { c.Imported.NoTemporary = true }, KeyUpdated},
		"policy":        {func(c *meta.ImportS3Key) { c.Key.Policy.Text = "new" }, KeyUpdated},
		"parent policy": {func(c *meta.ImportS3Key) { c.Imported.Inherited = &meta.KeyPolicy{} }, KeyUpdated},
	} {
		old := meta.Key{Account: "a", Imported: &meta.ImportedKey{}, Policy: &meta.KeyPolicy{}}
		cmd := meta.ImportS3Key{Key: meta.CreateS3Key{Account: "a", Policy: &meta.KeyPolicy{}}}
		row.change(&cmd)
		if got := importOutcome(cmd, old, 1); got != row.want {
			t.Errorf("%s: %s, want %s", name, got, row.want)
		}
	}
}
