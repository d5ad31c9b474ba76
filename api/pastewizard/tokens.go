package pastewizard

import (
	"context"

	"ringbin/api/web"
	"ringbin/node/service/accounts"
)

// tokenBody describes a token in lists. The secret is not in it: only the response
// to token_create.php has that.
type tokenBody struct {
	TokenID            int64     `json:"token_id"`
	Name               string    `json:"name"`
	User               *userBody `json:"user"`
	Scopes             []string  `json:"scopes"`
	RateLimitPerMinute int64     `json:"rate_limit_per_minute"`
	CreatedAt          string    `json:"created_at"`
	RevokedAt          *string   `json:"revoked_at"`
}

type tokenList struct {
	OK         bool        `json:"ok"`
	Tokens     []tokenBody `json:"tokens"`
	NextCursor *string     `json:"next_cursor"`
}

type tokenMade struct {
	OK      bool   `json:"ok"`
	Token   string `json:"token"`
	TokenID int64  `json:"token_id"`
}

type tokenEdited struct {
	OK      bool  `json:"ok"`
	TokenID int64 `json:"token_id"`
}

type tokenRevoked struct {
	OK      bool `json:"ok"`
	Revoked bool `json:"revoked"`
}

// publicIdentity returns an account's public id and name. It returns nil (JSON null) if the account no longer exists.
func (c *call) publicIdentity(account string) *userBody {
	number, name, found := c.service().Accounts.PublicProfile(account)
	if !found {
		return nil
	}
	return &userBody{number, name}
}

// resolveUserID looks up the account with the public number in the field user_id, and returns its internal id. It
// returns "" if the field was not sent, or if any field read so far was invalid.
func (d *Dialect) resolveUserID(ctx context.Context, caller accounts.Caller, in *input) string {
	number := in.parseNumber("user_id", 1, numberMax)
	if number == nil || in.err != nil {
		return ""
	}
	account, err := d.s.Accounts.AccountByNumber(ctx, caller, *number)
	in.fail(err)
	return account.ID
}

func (c *call) listTokens() error {
	in := c.fields.newParser()
	var q accounts.TokenQuery
	q.Limit, q.Cursor = in.parsePaging()
	q.Revoked = in.parseBool("revoked", false)
	if q.Account = c.d.resolveUserID(c.r.Context(), c.caller, in); in.err != nil {
		return in.err
	}
	page, err := c.service().Accounts.Tokens(c.r.Context(), c.caller, q)
	if err != nil {
		return err
	}
	list := tokenList{OK: true, Tokens: []tokenBody{}, NextCursor: web.OrNull(page.Next)}
	for _, k := range page.Items {
		list.Tokens = append(list.Tokens, tokenBody{
			TokenID: k.Number, Name: k.Name, User: c.publicIdentity(k.Account), Scopes: k.Scopes, RateLimitPerMinute: k.RatePerMinute,
			CreatedAt: formatTime(k.Created), RevokedAt: formatTimeOrNull(k.Revoked),
		})
	}
	return c.respond(list, nil)
}

func (c *call) createToken() error {
	in := c.fields.newParser()
	t := accounts.NewToken{Name: in.parseName(), Scopes: in.parseScopes(), RatePerMinute: in.parseNumber("rate_limit_per_minute", 0, rateMax)}
	if t.Account = c.d.resolveUserID(c.r.Context(), c.caller, in); in.err != nil {
		return in.err
	}
	key, token, err := c.service().Accounts.CreateToken(c.r.Context(), c.caller, t)
	return c.respond(tokenMade{true, token, key.Number}, err)
}

func (c *call) editToken() error {
	in := c.fields.newParser()
	number := in.parseTokenID()
	p := accounts.TokenPatch{
		Name: parseIfSent(in, "name", in.parseName), Scopes: parseIfSent(in, "scopes", in.parseScopes), RatePerMinute: in.parseNumber("rate_limit_per_minute", 0, rateMax),
	}
	if in.err != nil {
		return in.err
	}
	key, err := c.service().Accounts.EditToken(c.r.Context(), c.caller, number, p)
	return c.respond(tokenEdited{true, key.Number}, err)
}

func (c *call) revokeToken() error {
	in := c.fields.newParser()
	number := in.parseTokenID()
	if in.err != nil {
		return in.err
	}
	_, err := c.service().Accounts.RevokeToken(c.r.Context(), c.caller, number)
	return c.respond(tokenRevoked{true, true}, err)
}
