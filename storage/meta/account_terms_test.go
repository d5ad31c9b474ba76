package meta

import (
	"testing"

	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

func TestTermsOfAdmittingACommand(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var k Key
	var h Header

	x.check(func(vary func()) any {
		k = Key{ID: "k", Account: "ann", Index: 7, Expires: atDate + 1}
		h = Header{NotAfter: atRunning, Actor: Actor{Account: "ann", Key: "k"}}
		vary()

		keys.put(x.tx, k)
		if r := x.executeCommand(decoded{header: h, spec: commandSpec(Tick{}), body: Tick{}}); r.Err != nil {
			return r.Err.Code
		}
		return true
	}, []term{
		{"too late", func() { h.NotAfter-- }, "too_late"},
		{"no deadline", func() { h.NotAfter = 0 }, true},
		{"no key", func() { h.Actor = Actor{} }, true},
		{"an unknown key", func() { h.Actor = Actor{Key: "other"} }, "auth_invalid"},
		{"another account's key", func() { k.Account = "bob" }, "auth_invalid"},
		{"revoked", func() { k.Revoked = 1 }, "auth_revoked"},
		{"temporary", func() { h.Temporary = &Temporary{KeyIndex: 7} }, true},
		{"temporary, of an earlier key", func() { h.Temporary = &Temporary{KeyIndex: 6} }, "auth_revoked"},
		{"expired", func() { k.Expires-- }, "auth_expired"},
		{"no expiry", func() { k.Expires = 0 }, true},
		{"disabled", x.disableAnn, "account_disabled"},
		{"being deleted", x.deleteAnn, "account_disabled"},
		{"no such account", func() { k.Account, h.Actor.Account = "eve", "eve" }, "account_disabled"},
	})
}

func TestTermsOfARotation(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var earlier, later Key

	x.check(func(vary func()) any {
		earlier = Key{ID: "k", Account: "ann", Created: 5, Hash: secret(1), Imported: &ImportedKey{}}
		later = earlier
		later.Hash, later.RevokedImports = secret(2), [][32]byte{secret(1)}
		vary()

		return later.isRotationOf(earlier)
	}, []term{
		{"revoked since", func() { later.Revoked = 1 }, false},
		{"another account's key now", func() { later.Account = "bob" }, false},
		{"no longer an imported key", func() { later.Imported = nil }, false},
		{"not an imported key then", func() { earlier.Imported = nil }, false},
		{"revoked and imported again", func() { later.Created++ }, false},
		{"the same secret", func() { later.Hash = earlier.Hash }, false},
		{"a secret from an import", func() { later.RevokedImports = nil }, false},
		{"rotated twice", func() { later.RevokedImports = append(later.RevokedImports, secret(3)) }, true},
	})
}

func TestTermsOfOpeningASession(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var k Key
	var c OpenSession

	x.check(func(vary func()) any {
		k = Key{ID: "k", Account: "ann"}
		c = OpenSession{Key: "k", Expires: atDate + sessionAheadMax}
		vary()

		keys.put(x.tx, k)
		return x.openSession(Header{}, c).Expires == c.Expires
	}, []term{
		{"no key", func() { c.Key = "" }, "auth_invalid"},
		{"revoked", func() { k.Revoked = 1 }, "auth_revoked"},
		{"the key expires first", func() { k.Expires = c.Expires - 1 }, false},
		{"the key expires later", func() { k.Expires = c.Expires + 1 }, true},
		{"too long", func() { c.Expires++ }, "invalid_parameter"},
		{"expired", func() { c.Expires = atDate }, "invalid_parameter"},
		{"the secret is in use", func() { sessions.put(x.tx, Session{Key: "other"}) }, "id_taken"},
	})
}

func TestTermsOfAdministering(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var k Key
	var a Account
	var c CreateToken
	demote := assign(&a.Admin, false)

	x.check(func(vary func()) any {
		k = Key{ID: "k", Account: "ann", API: APIPasteWizard, Scopes: []string{TokenAdmin}}
		a = Account{ID: "ann", Admin: true}
		c = CreateToken{ID: "new", Account: "bob", Name: "new", Hash: [32]byte{1}, Scopes: []string{TokenRead}}
		vary()

		x.putAccount(a)
		x.createToken(x.withKey(k), c)
		return !x.mustGetOwner("bob").Admin
	}, []term{
		{"single sign-on", func() { k.API = APIIdentity }, true},
		{"another API", func() { k.API = APIS3 }, "scope_missing"},
		{"no scope", func() { k.Scopes = []string{TokenWrite} }, "scope_missing"},
		{"no role", demote, "scope_missing"},
		{"no role, an own token", both(demote, assign(&c.Account, "ann")), true},
		{"no role, an own admin token", both(demote, func() { c.Account, c.Scopes = "ann", k.Scopes }), "scope_missing"},
	})
}

func TestTermsOfDeletingAnAccessKey(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var k Key
	var h Header

	x.check(func(vary func()) any {
		k = Key{ID: "k", Account: "ann", API: APIJSONBin}
		h = Header{}
		vary()

		keys.put(x.tx, k)
		x.deleteAccessKey(h, DeleteAccessKey{Account: "ann", ID: "k"})
		return true
	}, []term{
		{"sent by another account", func() { h.Actor.Account = "bob" }, "not_own_account"},
		{"another account's key", func() { k.Account = "bob" }, "key_not_found"},
		{"another API", func() { k.API = APIS3 }, "key_not_found"},
		{"the master key", func() { k.Scopes = []string{ScopeMaster} }, "key_not_found"},
		{"revoked", func() { k.Revoked = 1 }, "key_not_found"},
	})
}

func TestTermsOfGrantingScopes(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var k Key
	var scopes []string

	x.check(func(vary func()) any {
		k = Key{ID: "k", Account: "ann", API: APIS3, Expires: atDate + 1}
		scopes = []string{S3Lock, S3Publish}
		vary()

		keys.put(x.tx, k)
		x.grantScopes(Header{}, GrantScopes{Account: "ann", ID: "k", Scopes: scopes})
		return true
	}, []term{
		{"another account's key", func() { k.Account = "bob" }, "not_found"},
		{"revoked", func() { k.Revoked = atDate + 1 }, "not_found"},
		{"expired", func() { k.Expires-- }, "not_found"},
		{"another API", func() { k.API = APIJSONBin }, "invalid_parameter"},
		{"only a policy", func() { k.Policy = &KeyPolicy{} }, "invalid_parameter"},
		{"one scope", func() { scopes = scopes[:1] }, true},
		{"another scope", func() { scopes = []string{S3Bypass} }, "invalid_parameter"},
		{"another first scope", func() { scopes[0] = S3Bypass }, "invalid_parameter"},
		{"another second scope", func() { scopes[1] = S3Bypass }, "invalid_parameter"},
		{"a third scope", func() { scopes = append(scopes, S3Bypass) }, "invalid_parameter"},
	})
}

func TestTermsOfKeepingOldRights(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var k Key

	x.check(func(vary func()) any {
		k = Key{ID: "k", Account: "ann", API: APIS3, Scopes: []string{S3Put}, Index: 7}
		x.cache.scopeUpgrade = scopeUpgrade{Index: 7, From: Level3}
		vary()

		return x.client(x.withKey(k)).Rights.Allow(ActionRetain | ActionPublish | ActionBypass)
	}, []term{
		{"it cannot add objects", func() { k.Scopes = []string{S3Read} }, false},
		{"of unknown age", func() { x.cache.scopeUpgrade.From = Level4 }, false},
		{"newer", func() { k.Index++ }, false},
		{"newer, with a policy", both(assign(&k.Index, 8), assign(&k.Policy, &KeyPolicy{})), false},
		{"newer, with only a policy", both(assign(&k.Index, 8), func() { k.Scopes, k.Policy = nil, &KeyPolicy{} }), true},
		{"newer, at level 3", both(assign(&k.Index, 8), x.atLevel(Level3)), true},
		{"newer, at level 4", both(assign(&k.Index, 8), x.atLevel(Level4)), false},
	})
}

func TestTermsOfImportingAKey(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var old, parent Key
	var c ImportS3Key
	var h Header
	revoke := assign(&old.Revoked, 1)

	x.check(func(vary func()) any {
		old = Key{ID: "k", Account: "ann", API: APIS3, Imported: &ImportedKey{}}
		parent = Key{ID: "p", Account: "ann", Hash: [32]byte{1}, Imported: &ImportedKey{}}
		c = ImportS3Key{Parent: "p", Key: CreateS3Key{
			ID: "k", Account: "ann", Sealed: []byte{1}, Reassign: true,
			Policy: &KeyPolicy{Text: "{}", Statements: ScopePolicy(S3Read)},
		}}
		h = Header{}
		vary()

		keys.put(x.tx, old)
		keys.put(x.tx, parent)
		x.importS3Key(h, c)
		return keys.MustGet(x, "k").Revoked == 0
	}, []term{
		{"sent by a client", func() { h.Actor.Account = "ann" }, errcode.AccessDenied},
		{"not imported", func() { old.Imported = nil }, errcode.KeyNotImported},
		{"another account's key", func() { old.Account = "bob" }, errcode.KeyNotImported},
		{"revoked", revoke, errcode.KeyRevoked},
		{"revoked, with another secret", both(revoke, assign(&old.Hash, [32]byte{2})), true},
		{"revoked, of another account", both(revoke, assign(&old.Account, "bob")), errcode.KeyRevoked},
		{"revoked, not imported", both(revoke, assign(&old.Imported, nil)), errcode.KeyRevoked},
		{"revoked, not imported, at level 7", both(both(revoke, assign(&old.Imported, nil)), x.atLevel(Level7)), true},
		{"its id had this secret when it was revoked", func() { old.Hash, old.RevokedImports = [32]byte{2}, [][32]byte{{}} }, errcode.KeyRevoked},
		{"its id had another secret when it was revoked", func() { old.RevokedImports = [][32]byte{{2}} }, true},
		{"its parent is revoked", func() { parent.Revoked = 1 }, errcode.ParentRevoked},
		{"a new key", func() { old = Key{ID: "other", Hash: [32]byte{2}} }, true},
	})
}

func TestTermsOfLoginLinks(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var r KeyRequest
	var a Account
	var setting EmailLogin
	signUp := func() { r.Account, r.Email = "", "eve@example.org" }

	x.check(func(vary func()) any {
		a = x.mustGetOwner("ann")
		r = KeyRequest{Purpose: forLogin, Account: "ann", Email: "ANN@example.org", Expires: atDate + 1}
		setting = EmailLoginOnly
		vary()

		x.cache.settings.EmailLogin = setting
		x.putAccount(a)
		keyRequests.put(x.tx, r)
		x.redeemLogin(Header{}, RedeemLogin{NewAccount: "eve", KeyID: "k", KeyHash: [32]byte{1}, Expires: atDate + 1})
		return !table.Has(x, r.slot())
	}, []term{
		{"unknown", func() { r.Token[0]++ }, errcode.LoginLinkInvalid},
		{"a link to a key", func() { r.Purpose = forKey }, errcode.LoginLinkInvalid},
		{"expired", func() { r.Expires-- }, errcode.LoginLinkInvalid},
		{"another epoch", func() { r.Epoch++ }, errcode.LoginLinkInvalid},
		{"turned off", func() { setting = EmailLoginOff }, errcode.EmailLoginOff},
		{"turned off, an invitation", both(assign(&setting, EmailLoginOff), assign(&r.Purpose, forInvitation)), true},
		{"another account's address", func() { r.Email = "bob@example.org" }, errcode.LoginLinkInvalid},
		{"no address", func() { r.Email, a.Email = "", "" }, true},
		{"the account got an address", func() { r.Email = "" }, errcode.LoginLinkInvalid},
		{"a sign-up", signUp, errcode.SignupOff},
		{"an allowed sign-up", both(signUp, assign(&setting, EmailLoginSignUp)), true},
		{"disabled", func() { a.Disabled = true }, "account_disabled"},
		{"single sign-on", func() { keys.put(x.tx, Key{ID: "i", Account: "ann", API: APIIdentity}) }, errcode.AccountUsesSSO},
		{"unverified", func() { a.UnverifiedEmail = a.Email }, errcode.EmailUnverified},
		{"another mailbox", func() { a.Email = "änn@example.org" }, errcode.EmailAmbiguous},
	})
}

func TestTermsOfKeyLinks(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var r KeyRequest
	var a Account
	initAsAnn := func() { table.Put(x.tx, singletonKey(singleInit), initRecord{Account: "ann"}) }
	mode := func(value string) func() { return func() { x.cache.settings.Paste69.KeysMode = value } }
	unverified := func() { a.UnverifiedEmail = a.Email }

	x.check(func(vary func()) any {
		mode(KeysModeMail)()
		a = x.mustGetOwner("ann")
		r = KeyRequest{Email: a.Email, Expires: atDate + 1, Bound: true, Account: "ann", Epoch: x.cache.epoch.Number}
		vary()

		x.putAccount(a)
		keyRequests.put(x.tx, r)
		return x.redeemToken(Header{}, RedeemToken{Account: "eve", KeyID: "k"}).Key.Account == "ann"
	}, []term{
		{"unknown", func() { r.Token[0]++ }, "not_found"},
		{"a login link", func() { r.Purpose = forLogin }, "not_found"},
		{"expired", func() { r.Expires-- }, "not_found"},
		{"closed", mode(KeysModeClosed), "not_found"},
		{"open", mode(KeysModeOpen), "not_found"},
		{"log", mode(KeysModeLog), true},
		{"another epoch", func() { r.Epoch++ }, "not_found"},
		{"the address had another account", func() { r.Account = "bob" }, "not_found"},
		{"requested below Level8", func() { r.Bound, r.Account, r.Epoch = false, "", r.Epoch+1 }, true},
		{"disabled", func() { a.Disabled = true }, "account_disabled"},
		{"single sign-on", func() { keys.put(x.tx, Key{ID: "i", Account: "ann", API: APIIdentity}) }, errcode.AccountUsesSSO},
		{"unverified", unverified, errcode.EmailUnverified},
		{"unverified, from the log", both(unverified, assign(&r.Unmailed, true)), true},
		{"created under another address", func() { a.UnverifiedEmail, r.Unmailed = "eve@example.org", true }, errcode.EmailUnverified},
		{"another mailbox", func() { a.Email = "änn@example.org" }, errcode.EmailAmbiguous},
		{"an administrator", func() { a.Admin = true }, errcode.AccountPrivileged},
		{"the first account", initAsAnn, errcode.AccountPrivileged},
		{"the first account, with email_login", both(initAsAnn, func() { x.cache.settings.EmailLogin = EmailLoginOnly }), true},
		{"a new address", func() { r.Email, r.Account = "eve@example.org", "" }, false},
	})
}

func TestTermsOfSingleSignOn(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var h Header
	var c AdmitIdentity
	revoke := func() { x.revokeKey(Header{}, RevokeKey{Account: "ann", ID: "k"}) }

	x.check(func(vary func()) any {
		h = Header{}
		c = AdmitIdentity{Issuer: "i", Subject: "s", Email: "ann@example.org", KeyID: "k"}
		x.admitIdentity(h, c)
		c.KeyID, c.KeyHash = "next", [32]byte{1}
		vary()

		return x.admitIdentity(h, c).Account == "ann"
	}, []term{
		{"logged in", func() { h.Actor.Account = "ann" }, true},
		{"logged in to another account", func() { h.Actor.Account = "bob" }, errcode.IdentityTaken},
		{"revoked", revoke, errcode.IdentityRevoked},
		{"revoked and connected again", both(revoke, assign(&h.Actor.Account, "ann")), true},
		{"disabled", x.disableAnn, "account_disabled"},
		{"another subject", func() { c.Subject = "other" }, errcode.IdentityOther},
		{"another issuer", func() { c.Issuer = "other" }, true},
		{"unverified", both(assign(&c.Issuer, "other"), func() { c.Email, c.UnverifiedEmail = "", c.Email }), errcode.IdentityUnknown},
	})
}

func TestTermsOfPurgingAnAccount(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var p purge
	var o Object

	x.check(func(vary func()) any {
		o = Object{Key: "a"}
		x.deleteAnn()
		p = purge{Account: "ann", Due: atSettled, GraceEnd: atRunning}
		vary()

		x.addObject(x.requireBucket("one"), o)
		purges.put(x.tx, p)
		x.sweep(Header{}, Sweep{Limit: sweepMax})
		if x.mustGetOwner("ann").IsDeleted() != x.isUnreferenced() {
			return "half deleted"
		}
		if next, _ := purges.Get(x, "ann"); next.Due == atSettled+1 {
			return "in a millisecond"
		}
		return x.isUnreferenced()
	}, []term{
		{"not due", func() { p.Due++ }, "in a millisecond"},
		{"within the grace period", func() { p.GraceEnd++ }, "in a millisecond"},
		{"another epoch", func() { p.Epoch++ }, false},
		{"a legal hold", func() { o.Properties.Lock.Hold = true }, false},
		{"retained", func() { o.Properties.Lock = ObjectLock{Mode: LockGovernance, Until: atSettled + 1} }, "in a millisecond"},
		{"no longer retained", func() { o.Properties.Lock = ObjectLock{Mode: LockCompliance, Until: atSettled} }, true},
	})
}

func TestTermsOfRestoringAnAccount(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var h Header
	var a Account
	var c RestoreAccount

	x.check(func(vary func()) any {
		h = Header{}
		a = x.deleteAccount(h, DeleteAccount{ID: "ann"})
		c = RestoreAccount{ID: "ann"}
		vary()

		x.putAccount(a)
		return !x.restoreAccount(h, c).Disabled
	}, []term{
		{"sent by a client", func() { h.Actor.Account = "ann" }, errcode.AccessDenied},
		{"not deleted", func() { c.ID = "bob" }, errcode.NotDeleted},
		{"started", func() { a.Deletion.Started = true }, errcode.RemovalStarted},
		{"started, partly", both(assign(&a.Deletion.Started, true), assign(&c.Partly, true)), true},
		{"finished", func() { a.Deletion.Finished = 1 }, errcode.AccountDeleted},
		{"disabled before", func() { purges.put(x.tx, purge{Account: "ann", WasDisabled: true}) }, false},
	})
}

func TestTermsOfDepositing(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var c Deposit
	earlier := func(account string, cents int64) {
		x.deposit(Header{}, Deposit{EntryID: "first", Account: account, AmountCents: cents, Reference: "r"})
	}

	x.check(func(vary func()) any {
		x.createPaymentToken(Header{}, CreatePaymentToken{Name: "shop", Hash: [32]byte{1}})
		c = Deposit{EntryID: "e", Account: "ann", AmountCents: 1, Reference: "r", Token: [32]byte{1}}
		vary()

		x.deposit(Header{}, c)
		return x.mustGetOwner("ann").BalanceCents == 1000+c.AmountCents
	}, []term{
		{"another token", func() { c.Token[0]++ }, "auth_invalid"},
		{"nothing", func() { c.AmountCents = 0 }, "invalid_parameter"},
		{"the highest balance", func() { c.AmountCents = BalanceMax - 1000 }, true},
		{"above it", func() { c.AmountCents = BalanceMax - 999 }, "invalid_parameter"},
		{"repeated", func() { earlier("ann", 1) }, true},
		{"repeated with another amount", func() { earlier("ann", 2) }, "idempotency_conflict"},
		{"repeated for another account", func() { earlier("bob", 1) }, "idempotency_conflict"},
		{"being deleted", x.deleteAnn, errcode.AccountDeleted},
	})
}

// TestReversalAmounts has the other terms about the balance.
func TestTermsOfReversing(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var c ReverseDeposit
	earlier := func(cents, balance int64) func() {
		return func() {
			x.putAccount(Account{ID: "ann", BalanceCents: balance})
			x.reverseDeposit(Header{}, ReverseDeposit{
				EntryID: "first", Account: "ann", Reference: "r", AmountCents: cents, UpToBalance: true,
			})
		}
	}

	x.check(func(vary func()) any {
		x.deposit(Header{}, Deposit{EntryID: "d", Account: "ann", AmountCents: 2, Reference: "r"})
		c = ReverseDeposit{EntryID: "e", Account: "ann", Reference: "r"}
		vary()

		x.reverseDeposit(Header{}, c)
		return x.mustGetOwner("ann").ReversedCents == 2
	}, []term{
		{"an unknown token", func() { c.Token[0]++ }, "auth_invalid"},
		{"an unknown deposit", func() { c.Reference = "other" }, "not_found"},
		{"another account's deposit", func() { c.Account = "bob" }, "not_found"},
		{"repeated", earlier(2, 9), true},
		{"repeated for more", both(earlier(1, 9), assign(&c.AmountCents, 2)), "idempotency_conflict"},
		{"what an earlier one has left", earlier(1, 9), true},
		{"after a shortfall", earlier(2, 1), errcode.DepositSpent},
		{"after an accepted shortfall", both(earlier(2, 1), assign(&c.UpToBalance, true)), false},
		{"a shortfall", func() { x.putAccount(Account{ID: "ann", BalanceCents: 1}) }, errcode.DepositSpent},
	})
}

// A key of a past state keeps only the rights that it still has in the later one.
func TestTermsOfKeepingAPastKey(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var later Key

	x.check(func(vary func()) any {
		later = Key{ID: "k", Account: "ann", Scopes: []string{S3Read, S3Write}, Expires: atDate}
		keys.put(x.tx, later)
		vary()

		future := x.w.f.newTx(x.w.f.state.Load())
		defer func() { _ = future.Close() }()
		keys.put(future, later)
		(&amendment{tx: x.tx, later: future}).keepKeys()

		k := keys.MustGet(x, "k")
		if k.Revoked != 0 {
			return "revoked"
		}
		return len(k.Scopes) == 2 && k.Expires == atDate
	}, []term{
		{"removed", func() { later.ID = "other" }, "revoked"},
		{"revoked", func() { later.Revoked = 1 }, "revoked"},
		{"another secret", func() { later.Hash[0]++ }, "revoked"},
		{"another account", func() { later.Account = "bob" }, "revoked"},
		{"no scope in common", func() { later.Scopes = []string{S3Get} }, "revoked"},
		{"fewer scopes", func() { later.Scopes = []string{S3Read} }, false},
		{"more scopes", func() { later.Scopes = []string{S3Read, S3Write, S3Bypass} }, true},
		{"an earlier expiry", func() { later.Expires-- }, false},
		{"a later expiry", func() { later.Expires++ }, true},
	})
}

// A request that is replayed is not charged again.
func TestTermsOfReplaying(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var known storedResult
	var idem Idempotency

	x.check(func(vary func()) any {
		known = storedResult{Type: commandSpec(Extend{}).typ, Err: &storedError{}, Forget: atRunning + 1}
		known.Fingerprint = make([]byte, len(idem.Fingerprint))
		idem = Idempotency{Scope: "ann"}
		vary()

		table.Put(x, idempotencyRowKey("ann", [32]byte{}), known)
		_, replayed := x.replayIdempotent(decoded{header: Header{Idem: &idem}, spec: commandSpec(Extend{})})
		return replayed
	}, []term{
		{"another account", func() { idem.Scope = "bob" }, false},
		{"another key", func() { idem.Key[0]++ }, false},
		{"forgotten", func() { known.Forget-- }, false},
		{"another request", func() { idem.Fingerprint[0]++ }, "idempotency_conflict"},
		{"another command", func() { known.Type++ }, "idempotency_conflict"},
	})
}

func TestTermsOfRevokingAKey(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var k Key
	revoked := assign(&k.Revoked, 1)

	x.check(func(vary func()) any {
		k = Key{ID: "k", Account: "ann"}
		vary()

		keys.put(x.tx, k)
		return x.revokeKey(Header{}, RevokeKey{Account: "ann", ID: "k"}).Revoked == atDate
	}, []term{
		{"another account's key", func() { k.Account = "bob" }, "not_found"},
		{"expired", func() { k.Expires = atDate }, true},
		{"revoked", revoked, false},
		{"revoked, before its expiry", both(revoked, assign(&k.Expires, atDate+1)), false},
		{"revoked and expired", both(revoked, assign(&k.Expires, atDate)), "not_found"},
	})
}

func TestTermsOfChangingAnAccountsItem(t *testing.T) {
	t.Parallel()
	x := newTrial(t)
	var owner string

	x.check(func(vary func()) any {
		x.deleteAnn()
		owner = "bob"
		vary()

		x.requireOwnerNotDeleted(owner)
		return true
	}, []term{
		{"anonymous", both(assign(&owner, anonymous), func() { x.actor.Account = "bob" }), true},
		{"being deleted", func() { owner = "ann" }, errcode.AccountDeleted},
		{"being deleted, at level 5", both(assign(&owner, "ann"), x.atLevel(Level5)), true},
	})
}
