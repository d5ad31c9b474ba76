package paste69

import (
	"net/http"

	"ringbin/api/paste69/pages"
	"ringbin/api/web"
	"ringbin/node/mailbox"
	"ringbin/storage"
	"ringbin/storage/errcode"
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
	client := web.ClientAddr(c.r, c.service().Config().TrustedProxies)
	made, err := c.service().Accounts.RequestKey(c.r.Context(), client, name, email)
	if err != nil {
		return err
	}

	email = mailbox.Address(email)
	if isBrowser(c.r) && isFormPost(c.r) {
		if made.Secret != "" {
			return c.d.pages.Show(c.w, c.r, pages.Key{Site: c.siteData(), Key: made.Secret, Name: name, Email: email})
		}
		sent := messages[made.Delivery]
		if made.Delivery == "email" {
			sent += ". The email may take a few minutes to arrive. Only the most recent link is valid"
		}
		return c.d.pages.Show(c.w, c.r, pages.KeyRequest{Site: c.siteData(), Sent: sent})
	}
	u := c.newResponse()
	u.add("email", email)
	u.add("delivery", made.Delivery)
	if made.Secret != "" {
		u.add("api_key", made.Secret)
	}
	return c.sendSuccess(u, messages[made.Delivery])
}

const textNotRedeemed = "A GET request does not use this link. Open it in a browser, or send POST to it: curl -X POST LINK"

// serveKeyVerification answers GET /keys/verify. With the token of a link it asks for confirmation. Without
// one it describes the API key of the request.
func (c *call) serveKeyVerification() error {
	token := c.r.URL.Query().Get("token")
	if token == "" {
		return c.serveKeyInfo()
	}
	return c.showRedeemPage(token)
}

// showRedeemPage never uses up the token, because mail scanners follow links with any Accept header.
func (c *call) showRedeemPage(token string) error {
	name, email, err := c.service().Accounts.PendingKey(c.r.Context(), token)
	if err := c.countWrongSecret(c.withNotFoundMessage(err, noToken)); err != nil {
		return err
	}
	if isBrowser(c.r) {
		return c.d.pages.Show(c.w, c.r, pages.Token{Site: c.siteData(), Token: token, Name: name, Email: email})
	}
	if c.r.Method != http.MethodHead {
		c.w.Header().Set("Allow", "POST")
		return &storage.Error{Op: "paste69.showRedeemPage", Kind: storage.KindInvalid, Text: textNotRedeemed, Err: web.ErrMethodNotAllowed}
	}
	c.setPrivateHeaders()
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

	secret, name, email, err := c.service().Accounts.RedeemToken(c.r.Context(), token)
	if err := c.countWrongSecret(c.withNotFoundMessage(err, noToken)); err != nil {
		return err
	}
	if isBrowser(c.r) {
		return c.d.pages.Show(c.w, c.r, pages.Key{Site: c.siteData(), Key: secret, Name: name, Email: email})
	}
	u := c.newResponse()
	u.add("api_key", secret)
	u.add("name", name)
	u.add("email", email)
	return c.sendSuccess(u, "API key verified")
}

func (c *call) serveKeyInfo() error {
	if c.apiKey() == "" { // only a key can be described, so a login is not enough
		return &storage.Error{Op: "paste69.serveKeyInfo", Kind: storage.KindUnauthenticated, Code: errcode.AuthMissing}
	}
	if err := c.authenticate(keyOnly); err != nil {
		if storage.CodeOf(err) == errcode.AuthMissing {
			return err
		}
		return c.countWrongSecret(err)
	}
	k, err := c.service().Pastes.KeyInfo(c.r.Context(), c.caller)
	if err != nil {
		return err
	}
	u := c.newResponse()
	u.add("valid", true)
	u.add("name", k.Name)
	u.add("email", k.Email)
	u.add("email_verified", k.EmailVerified)
	u.add("created_at", formatTime(k.Created))
	u.add("max_upload_size", k.MaxUpload)
	u.add("retention_days", object{{"min", k.MinDays}, {"max", k.MaxDays}})
	return c.sendSuccess(u, "")
}
