package paste69

import (
	"net/http"

	"ringbin/api/paste69/pages"
	"ringbin/node"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// messages are the responses to a request for an API key, by the delivery mode that the operator has configured.
var messages = map[string]string{
	"email":    "Please check your email to verify your API key",
	"log":      "The verification link was written to the server log",
	"response": "API key created",
}

func (c *call) requestKey() error {
	name, email, err := readKeyRequest(c.r)
	if err != nil {
		return err
	}
	made, err := c.service().Accounts.RequestKey(c.r.Context(), name, email)
	if err != nil {
		return err
	}
	if isBrowser(c.r) && isFormPost(c.r) {
		if made.Secret != "" {
			return c.d.pages.Show(c.w, c.r, pages.Key{Site: c.site(), Key: made.Secret, Name: name, Email: email})
		}
		sent := messages[made.Delivery]
		if made.Delivery == "email" {
			sent += ". The mail can take some minutes. Only the link of your latest request works"
		}
		return c.d.pages.Show(c.w, c.r, pages.KeyRequest{Site: c.site(), Sent: sent})
	}
	u := c.union()
	u.put("email", email)
	u.put("delivery", made.Delivery)
	if made.Secret != "" {
		u.put("api_key", made.Secret)
	}
	return c.send(u, messages[made.Delivery])
}

// verifyKey answers GET /keys/verify. With a token from an e-mail it creates the API key. Without
// one it describes the API key of the request.
func (c *call) verifyKey() error {
	token := c.r.URL.Query().Get("token")
	switch {
	case token == "":
		return c.describeKey()
	case isBrowser(c.r) || c.r.Method == http.MethodHead:
		return c.askToRedeem(token) // mail scanners follow links, so this must not use up the token
	}
	return c.redeem(token)
}

func (c *call) askToRedeem(token string) error {
	name, email, err := c.service().Accounts.PendingKey(c.r.Context(), token)
	if err := c.countWrongSecret(c.withMessage(err, noToken)); err != nil {
		return err
	}
	if isBrowser(c.r) {
		return c.d.pages.Show(c.w, c.r, pages.Token{Site: c.site(), Token: token, Name: name, Email: email})
	}
	c.setSecretHeaders()
	c.w.Header().Set("Content-Type", "application/json")
	c.w.WriteHeader(http.StatusOK)
	return nil
}

// redeemToken creates the API key for a token. The button on the confirmation page sends this
// request.
func (c *call) redeemToken() error {
	token, err := readToken(c.r)
	if err != nil {
		return err
	}
	return c.redeem(token)
}

func (c *call) redeem(token string) error {
	secret, name, email, err := c.service().Accounts.RedeemToken(c.r.Context(), token)
	if err := c.countWrongSecret(c.withMessage(err, noToken)); err != nil {
		return err
	}
	if isBrowser(c.r) {
		return c.d.pages.Show(c.w, c.r, pages.Key{Site: c.site(), Key: secret, Name: name, Email: email})
	}
	u := c.union()
	u.put("api_key", secret)
	u.put("name", name)
	u.put("email", email)
	return c.send(u, "API key verified")
}

func (c *call) describeKey() error {
	if c.apiKey() == "" { // a login cookie is not enough: its key may belong to another API
		return &storage.Error{Op: "paste69.describeKey", Kind: storage.KindUnauthenticated, Code: "auth_missing"}
	}
	if err := c.identify(keyOnly); err != nil {
		if storage.CodeOf(err) == "auth_missing" {
			return err
		}
		return c.countWrongSecret(err)
	}
	k, err := c.service().Pastes.KeyInfo(c.r.Context(), c.caller)
	if err != nil {
		return err
	}
	u := c.union()
	u.put("valid", true)
	u.put("name", k.Name)
	u.put("email", k.Email)
	u.put("email_verified", k.EmailVerified)
	u.put("created_at", stamp(k.Created))
	u.put("max_upload_size", k.MaxUpload)
	u.put("retention_days", object{{"min", k.MinDays}, {"max", k.MaxDays}})
	return c.send(u, "")
}

// keysMode returns how new API keys are delivered, for the docs page.
func keysMode(cfg node.Config, settings meta.Settings) string {
	if cfg.SMTP.Host != "" {
		return "email"
	}
	return settings.Paste69.KeysMode
}
