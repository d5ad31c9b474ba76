package jsonbin

import (
	"fmt"
	"strings"

	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// requireMasterKey sets c.caller from a valid master key. Like all functions here that
// accept a key, it counts the request against the limits of the account.
func (c *call) requireMasterKey() error {
	if err := c.authenticate(c.header("X-Master-Key"), ""); err != nil {
		return err
	}
	return c.checkRateLimits()
}

// requireRight sets c.caller from a master key, or from an access key that has the given right.
func (c *call) requireRight(right string) error {
	if err := c.authenticate(c.header("X-Master-Key"), c.header("X-Access-Key")); err != nil {
		return err
	}
	if err := c.checkRateLimits(); err != nil {
		return err
	}
	return c.checkRight(right)
}

// requireBinRight requires a key of the bin's owner, and sets c.caller. It accepts the master key, or an
// access key that has the given right. If the argument `right` is "", it accepts only the master key.
func (c *call) requireBinRight(b meta.Bin, right string) error {
	access := ""
	if right != "" {
		access = c.header("X-Access-Key")
	}
	if err := c.authenticate(c.header("X-Master-Key"), access); err != nil {
		return err
	}
	if !c.caller.OwnsBin(b) {
		return c.notOwnerError()
	}
	if err := c.checkRateLimits(); err != nil {
		return err
	}
	if right == "" {
		return nil
	}
	return c.checkRight(right)
}

// authenticateIfKeySent sets c.caller for a public bin, which needs no key. The caller is anonymous unless the
// request has the owner's master key, or an access key of the owner with the given right.
func (c *call) authenticateIfKeySent(b meta.Bin, right string) error {
	master, access := c.header("X-Master-Key"), c.header("X-Access-Key")
	if right == "" {
		access = ""
	}
	if err := c.authenticate(master, access); err != nil {
		isUpdate := c.r.Method == put || c.r.Method == patch
		if isUpdate && storage.KindOf(err) != storage.KindUnauthenticated {
			return err // the key could not be checked, and the owner's update must not run as anonymous
		}
		return c.rateLimitAnonymous()
	}
	if !actsAsOwner(c.caller, b, right) {
		c.caller = accounts.Caller{}
		return c.rateLimitAnonymous()
	}
	return c.checkRateLimits()
}

// actsAsOwner reports whether a caller owns a bin and has the right, unless that is "".
func actsAsOwner(c accounts.Caller, b meta.Bin, right string) bool {
	return c.OwnsBin(b) && (right == "" || c.CanBins(right))
}

// authenticate sets c.caller from the keys of a request. An access key is ignored if there
// is a master key, even an invalid one.
func (c *call) authenticate(master, access string) (err error) {
	c.caller, err = c.s.Accounts.AuthenticateBin(c.r.Context(), master, access)
	return err
}

// rewordAuthError gives an authentication error the wording that JSONBin uses on this route. It
// returns other errors unchanged.
func (c *call) rewordAuthError(err error) error {
	if storage.KindOf(err) != storage.KindUnauthenticated || err == nil {
		return err
	}
	code := storage.CodeOf(err)
	text, advice := c.keys.messageFor(code), ""
	switch code {
	case errcode.MasterInvalid:
		advice = accounts.WrongKindAdvice(accounts.KindMasterKey, c.header("X-Master-Key"))
	case errcode.AccessInvalid:
		advice = accounts.WrongKindAdvice(accounts.KindAccessKey, c.header("X-Access-Key"))
	}
	if advice != "" {
		text += ": " + advice
	}
	return &storage.Error{Op: "jsonbin.rewordAuthError", Kind: storage.KindUnauthenticated, Text: text, Err: err}
}

// notOwnerError returns the authentication error for a request whose key is valid but is not a key of the bin's owner.
func (c *call) notOwnerError() error {
	code := errcode.AccessInvalid
	if c.caller.Master {
		code = errcode.MasterInvalid
	}
	return &storage.Error{Op: "jsonbin.notOwnerError", Kind: storage.KindUnauthenticated, Code: code}
}

// checkRateLimits counts a request against the limits of the caller's account. It can also return an
// authentication error, because the key may have been revoked since it was checked.
func (c *call) checkRateLimits() error {
	web.RecordOf(c.r).Counted = true
	return c.s.Limits.AdmitBins(c.r.Context(), c.caller)
}

// rateLimitAnonymous counts the request as anonymous, against the rate limit of the client's address.
func (c *call) rateLimitAnonymous() error {
	return web.RateLimitAnonymous(c.r, c.s.Limits, c.s.Config().TrustedProxies)
}

// checkRight returns an error if the caller's key lacks a right, or would create a bin outside its collection.
func (c *call) checkRight(right string) error {
	const op = "jsonbin.checkRight"
	if !c.caller.CanBins(right) {
		return &storage.Error{Op: op, Kind: storage.KindForbidden, Text: fmt.Sprintf(lacksPermission, right)}
	}

	if right == meta.ScopeCreate && !c.caller.ReachesCollection(strings.ToLower(c.header("X-Collection-Id"))) {
		return &storage.Error{
			Op: op, Kind: storage.KindForbidden,
			Text: "X-Access-Key can create bins only in its collection: send X-Collection-Id: " + c.caller.Collection(),
		}
	}
	return nil
}
