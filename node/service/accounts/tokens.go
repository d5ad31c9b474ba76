package accounts

import (
	"context"
	"crypto/sha256"
	"slices"
	"strconv"

	"ringbin/node/internal/ids"
	"ringbin/node/service/lists"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Limits of tokens.
const (
	tokenNameMax     = 64  // characters
	tokensPageMax    = 500 // tokens in a page
	tokenNameDefault = "token"
)

// TokenScopes is a set of scopes, as bits in the order of allScopes.
type TokenScopes uint8

const (
	scopeRead TokenScopes = 1 << iota
	scopeWrite
	scopeAdmin
)

var allScopes = []string{meta.TokenRead, meta.TokenWrite, meta.TokenAdmin}

// TokenScopesOf returns the set of the given scopes. Unknown ones are ignored.
func TokenScopesOf(scopes []string) (set TokenScopes) {
	for i, scope := range allScopes {
		if slices.Contains(scopes, scope) {
			set |= 1 << i
		}
	}
	return set
}

// Can reports whether the caller's token or session has the given scope of PasteWizard.
func (c Caller) Can(scope string) bool {
	return c.Scopes&TokenScopesOf([]string{scope, meta.TokenAdmin}) != 0
}

// administers reports whether the caller is the operator or an administrator of PasteWizard.
func (c Caller) administers() bool { return c.Operator || c.Can(meta.TokenAdmin) }

// NewToken describes a token of PasteWizard to be made.
type NewToken struct {
	Account       string // empty: the caller's own
	Name          string
	Scopes        []string
	RatePerMinute *int64 // requests per minute; 0: no limit; nil: the default of the cluster settings
}

// TokenPatch is a change of a token. Fields that are nil stay as they are.
type TokenPatch struct {
	Name          *string
	Scopes        *[]string
	RatePerMinute *int64
	IfScopes      []string // as in [meta.UpdateToken]; not checked while the cluster is below Level8
}

// TokenQuery selects the tokens of a list.
type TokenQuery struct {
	Account string // empty: all accounts whose tokens the caller may see
	Revoked bool   // include revoked tokens
	Limit   int
	Cursor  string
}

// managesAllTokens reports whether the caller manages the tokens of all accounts. It returns false for a
// login session with the given scope, which manages only its own account's tokens. All other
// callers get KindForbidden (scope_missing).
func managesAllTokens(op string, c Caller, scope string) (bool, error) {
	switch {
	case c.administers():
		return true, nil
	case c.session && c.Can(scope):
		return false, nil
	case c.session:
		return false, TokenScopeError(op, scope)
	}
	return false, TokenScopeError(op, meta.TokenAdmin)
}

// ScopeMissingError returns the KindForbidden error (scope_missing) for a caller who
// lacks a scope.
func ScopeMissingError(op string) error {
	return &storage.Error{Op: op, Kind: storage.KindForbidden, Code: errcode.ScopeMissing}
}

// DetailMissingScope is the key in the details of a [TokenScopeError] whose value is the scope.
const DetailMissingScope = "missing_scope"

// TokenScopeError is a [ScopeMissingError] that names the PasteWizard scope that the caller lacks.
func TokenScopeError(op, scope string) error {
	return &storage.Error{Op: op, Kind: storage.KindForbidden, Code: errcode.ScopeMissing, Details: map[string]any{DetailMissingScope: scope}}
}

// refineNotFoundCode replaces the error code not_found with a code that names what is missing,
// for example user_not_found.
func refineNotFoundCode(op, code string, err error) error {
	if storage.CodeOf(err) == errcode.NotFound {
		return &storage.Error{Op: op, Kind: storage.KindNotFound, Code: code}
	}
	return err
}

// CreateToken makes a token and returns it with its secret, which is not stored and can't be
// shown again. The operator and administrators may make tokens for any account. Other callers
// need a login session. They can make tokens only for their own account, with the default rate
// limit and with scopes that they have. CreateToken returns KindForbidden (scope_missing) if
// the caller lacks the right, and KindNotFound (user_not_found) if there is no such account.
func (s *Service) CreateToken(ctx context.Context, c Caller, t NewToken) (meta.Key, string, error) {
	const op = "accounts.CreateToken"
	all, err := managesAllTokens(op, c, meta.TokenWrite)
	if err != nil {
		return meta.Key{}, "", err
	}
	if t.Account == "" {
		t.Account = c.Account
	}
	if !all && (t.Account != c.Account || t.RatePerMinute != nil) {
		return meta.Key{}, "", TokenScopeError(op, meta.TokenAdmin)
	}
	if i := slices.IndexFunc(t.Scopes, func(scope string) bool { return !c.Can(scope) }); !all && i >= 0 {
		return meta.Key{}, "", TokenScopeError(op, t.Scopes[i])
	}
	name, err := ValidateText(op, "name", t.Name, tokenNameMax)
	if err != nil {
		return meta.Key{}, "", err
	}
	rate := s.state.Settings().PasteWizard.RateLimitDefault
	if t.RatePerMinute != nil {
		rate = *t.RatePerMinute
	}
	secret := secretForms[APIPasteWizard].generate()
	k, err := state.Submit[meta.Key](ctx, s.state, c, meta.CreateToken{
		ID: ids.New("key"), Account: t.Account, Name: name, Hash: sha256.Sum256([]byte(secret)), Scopes: t.Scopes, RatePerMinute: rate,
	})
	if err != nil {
		return meta.Key{}, "", refineNotFoundCode(op, errcode.UserNotFound, err)
	}
	return k, secret, nil
}

// createTokenKey creates a PasteWizard token for [Service.CreateKey]. If k has no name or no scopes,
// it uses a default name and the scopes read and write.
func (s *Service) createTokenKey(ctx context.Context, c Caller, account string, k NewKey) (meta.Key, string, error) {
	const op = "accounts.createTokenKey"
	if k.ExpiresInDays != nil {
		return meta.Key{}, "", storage.Invalid(op, errcode.InvalidParameter, "expiresInDays", "none: a token does not expire")
	}
	if k.Name == "" {
		k.Name = tokenNameDefault
	}
	if len(k.Scopes) == 0 {
		k.Scopes = []string{meta.TokenRead, meta.TokenWrite}
	}
	key, secret, err := s.CreateToken(ctx, c, NewToken{Account: account, Name: k.Name, Scopes: k.Scopes, RatePerMinute: k.RatePerMinute})
	if storage.CodeOf(err) == errcode.UserNotFound { // the operator's API has one code for all missing accounts
		err = state.NotFoundError(op)
	}
	return key, secret, err
}

// Token returns an up-to-date token, even a revoked one, to a caller who may revoke it. It returns the same errors as
// [Service.RevokeToken].
func (s *Service) Token(ctx context.Context, c Caller, number int64) (meta.Key, error) {
	const op = "accounts.Token"
	all, err := managesAllTokens(op, c, meta.TokenWrite)
	if err != nil {
		return meta.Key{}, err
	}

	missing := &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.TokenNotFound}
	return state.LookUpLatest(ctx, s.state, missing, func() (meta.Key, bool, error) {
		k, found, err := s.state.Applied.Token(number)
		return k, found && (all || k.Account == c.Account), err
	})
}

// EditToken changes a token that is not revoked. It returns KindForbidden
// (scope_missing) unless the caller is the operator or an administrator. It returns
// KindNotFound (token_not_found) if there is no such token.
func (s *Service) EditToken(ctx context.Context, c Caller, number int64, p TokenPatch) (meta.Key, error) {
	const op = "accounts.EditToken"
	if !c.administers() {
		return meta.Key{}, TokenScopeError(op, meta.TokenAdmin)
	}
	if p.Name != nil {
		name, err := ValidateText(op, "name", *p.Name, tokenNameMax)
		if err != nil {
			return meta.Key{}, err
		}
		p.Name = &name
	}
	if p.Scopes != nil && *p.Scopes == nil {
		p.Scopes = &[]string{} // to UpdateToken, nil would mean no change
	}

	cmd := meta.UpdateToken{Number: number, Name: p.Name, Scopes: p.Scopes, RatePerMinute: p.RatePerMinute}
	if s.state.Applied.Level() >= meta.Level8 {
		cmd.IfScopes = p.IfScopes
	}
	k, err := state.Submit[meta.Key](ctx, s.state, c, cmd)
	if err != nil {
		return meta.Key{}, refineNotFoundCode(op, errcode.TokenNotFound, err)
	}
	return k, nil
}

// RevokeToken revokes a token. Revoking it again changes nothing. The operator and
// administrators may revoke any token. Others need a login session and may revoke tokens
// of their own account. RevokeToken returns KindForbidden (scope_missing) if the caller
// lacks the right, and KindNotFound (token_not_found) if there is no such token.
func (s *Service) RevokeToken(ctx context.Context, c Caller, number int64) (meta.Key, error) {
	const op = "accounts.RevokeToken"
	all, err := managesAllTokens(op, c, meta.TokenWrite)
	if err != nil {
		return meta.Key{}, err
	}
	cmd := meta.RevokeToken{Number: number, Account: c.Account}
	if all {
		cmd.Account = ""
	}
	k, err := state.Submit[meta.Key](ctx, s.state, c, cmd)
	if err != nil {
		return meta.Key{}, refineNotFoundCode(op, errcode.TokenNotFound, err)
	}
	return k, nil
}

// Creator returns the key with which a token was created, either in an API request or in a login session.
// The result `found` is false if the operator created the token, or if its creator is unknown.
func (s *Service) Creator(token meta.Key) (creator meta.Key, found bool, err error) {
	if token.CreatedWith == "" {
		return meta.Key{}, false, nil
	}
	return s.state.Applied.Key(token.CreatedWith)
}

// CreatedTokens returns the valid tokens that were created with the given token, in API requests or
// login sessions. The operator and administrators see such tokens of all accounts. Other callers
// see only those in the given token's account. The result has at most createdMax tokens.
func (s *Service) CreatedTokens(c Caller, token meta.Key) ([]meta.Key, error) {
	within := token.Account
	if c.administers() {
		within = ""
	}
	tokens, _, err := s.descendantKeys(token.ID, within, 0)
	return tokens, err
}

// Tokens lists tokens in the order of their numbers. The operator and administrators see
// the tokens of all accounts. Others need a login session and see the tokens of their
// own account. Tokens returns KindForbidden (scope_missing) if the caller lacks the
// right.
func (s *Service) Tokens(ctx context.Context, c Caller, q TokenQuery) (state.Page[meta.Key], error) {
	const op = "accounts.Tokens"
	q, err := q.limitTo(op, c)
	if err != nil {
		return state.Page[meta.Key]{}, err
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return state.Page[meta.Key]{}, err
	}
	after, err := s.parseTokenCursor(op, q.Cursor)
	if err != nil {
		return state.Page[meta.Key]{}, err
	}
	var more bool
	tokens, err := lists.Read(ctx, func() (tokens []meta.Key, err error) {
		tokens, more, err = s.state.Applied.Tokens(q.Account, q.Revoked, after, max(1, min(q.Limit, tokensPageMax)))
		return tokens, err
	}, func(k meta.Key) int { return len(k.Name) })
	if err != nil {
		return state.Page[meta.Key]{}, err
	}
	for i := range tokens {
		tokens[i].LastUsed = max(tokens[i].LastUsed, s.counts.LastUse(tokens[i].ID))
	}
	page := state.Page[meta.Key]{Items: tokens}
	if more {
		page.Next = strconv.FormatInt(tokens[len(tokens)-1].Number, 10)
	}
	return page, nil
}

// CountTokens returns the number of tokens on all pages of [Service.Tokens].
func (s *Service) CountTokens(c Caller, q TokenQuery) (int64, error) {
	q, err := q.limitTo("accounts.CountTokens", c)
	if err != nil {
		return 0, err
	}
	return s.state.Applied.CountTokens(q.Account, q.Revoked)
}

// limitTo narrows a query to the tokens that the caller may see, and refuses one for another account's.
func (q TokenQuery) limitTo(op string, c Caller) (TokenQuery, error) {
	all, err := managesAllTokens(op, c, meta.TokenRead)
	if err != nil || all {
		return q, err
	}
	if q.Account != "" && q.Account != c.Account {
		return q, TokenScopeError(op, meta.TokenAdmin)
	}

	q.Account = c.Account
	return q, nil
}

// parseTokenCursor parses a cursor, which is the number of the last token on the previous page. It
// returns KindInvalid (field cursor) if no token ever had that number.
func (s *Service) parseTokenCursor(op, cursor string) (after int64, err error) {
	if cursor == "" {
		return 0, nil
	}
	after, malformed := strconv.ParseInt(cursor, 10, 64)
	_, known, err := s.state.Applied.Token(after) // records of revoked tokens stay
	if err == nil && (malformed != nil || !known) {
		err = storage.Invalid(op, errcode.InvalidParameter, "cursor", "a value from an earlier response")
	}
	return after, err
}

// AccountByNumber returns the account with the given number in PasteWizard. It returns
// KindForbidden (scope_missing) unless the caller is the operator or an administrator.
// It returns KindNotFound (user_not_found) if there is no such account.
func (s *Service) AccountByNumber(ctx context.Context, c Caller, number int64) (meta.Account, error) {
	const op = "accounts.AccountByNumber"
	if !c.administers() {
		return meta.Account{}, TokenScopeError(op, meta.TokenAdmin)
	}
	none := &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.UserNotFound}
	return state.LookUpLatest(ctx, s.state, none, func() (meta.Account, bool, error) { return s.state.Applied.AccountByNumber(number) })
}

// PublicProfile returns what others may see of an account: its number and its name.
// found is false if this node has no such account.
func (s *Service) PublicProfile(account string) (number int64, name string, found bool) {
	a, found, err := s.state.Applied.Account(account)
	if err != nil || !found {
		return 0, "", false
	}
	return a.Number, a.Name, true
}
