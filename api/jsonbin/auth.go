package jsonbin

import (
	"fmt"

	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Error codes of the node's services for missing and invalid keys.
const (
	codeMissing = "auth_missing"
	codeMaster  = "master_invalid"
	codeAccess  = "access_invalid"
)

// requireMaster sets c.caller from a valid master key. Like all functions here that
// accept a key, it counts the request against the limits of the account.
func (c *call) requireMaster() error {
	if err := c.identify(c.header("X-Master-Key"), ""); err != nil {
		return err
	}
	return c.admit()
}

// requireRight sets c.caller from a master key, or from an access key that has the given right.
func (c *call) requireRight(right string) error {
	if err := c.identify(c.header("X-Master-Key"), c.header("X-Access-Key")); err != nil {
		return err
	}
	if err := c.admit(); err != nil {
		return err
	}
	return c.needRight(right)
}

// requireBinRight requires a key of the bin's owner, and sets c.caller. It accepts the master key, or an
// access key that has the given right. If the argument `right` is "", it accepts only the master key.
func (c *call) requireBinRight(b meta.Bin, right string) error {
	access := ""
	if right != "" {
		access = c.header("X-Access-Key")
	}
	if err := c.identify(c.header("X-Master-Key"), access); err != nil {
		return err
	}
	if !c.caller.OwnsBin(b) {
		return c.notOwner()
	}
	if err := c.admit(); err != nil {
		return err
	}
	if right == "" {
		return nil
	}
	return c.needRight(right)
}

// identifyOptional sets c.caller for a public bin, which needs no key. The caller is anonymous unless the
// request has the owner's master key, or an access key of the owner with the given right.
func (c *call) identifyOptional(b meta.Bin, right string) error {
	master, access := c.header("X-Master-Key"), c.header("X-Access-Key")
	if right == "" {
		access = ""
	}
	if err := c.identify(master, access); err != nil {
		if c.r.Method == put && storage.KindOf(err) != storage.KindUnauthenticated {
			return err // the key could not be checked, and the owner's update must not run as anonymous
		}
		return c.countAnonymous()
	}
	if !c.caller.OwnsBin(b) || right != "" && !c.caller.CanBins(right) {
		c.caller = accounts.Caller{}
		return c.countAnonymous()
	}
	return c.admit()
}

// identify sets c.caller from the keys of a request. An access key is ignored if there
// is a master key, even an invalid one.
func (c *call) identify(master, access string) (err error) {
	c.caller, err = c.s.Accounts.AuthenticateBin(c.r.Context(), master, access)
	return err
}

// withKeyMessage gives an authentication error the wording that JSONBin uses on this route. It
// returns other errors unchanged.
func (c *call) withKeyMessage(err error) error {
	if storage.KindOf(err) != storage.KindUnauthenticated || err == nil {
		return err
	}
	return &storage.Error{Op: "jsonbin.withKeyMessage", Kind: storage.KindUnauthenticated, Text: c.keys.forCode(storage.CodeOf(err)), Err: err}
}

// notOwner returns the authentication error for a request whose key is valid but is not a key of the bin's owner.
func (c *call) notOwner() error {
	code := codeAccess
	if c.caller.Master {
		code = codeMaster
	}
	return &storage.Error{Op: "jsonbin.notOwner", Kind: storage.KindUnauthenticated, Code: code}
}

// admit counts a request against the limits of the caller's account. It can also return an
// authentication error, because the key may have been revoked since it was checked.
func (c *call) admit() error {
	web.RecordOf(c.r).Counted = true
	return c.s.Limits.AdmitBins(c.r.Context(), c.caller)
}

// countAnonymous counts the request as anonymous, against the rate limit of the client's address.
func (c *call) countAnonymous() error {
	return web.CountAnonymous(c.r, c.s.Limits, c.s.Config().TrustedProxies)
}

// needRight returns an error if the caller's key lacks a right.
func (c *call) needRight(right string) error {
	if c.caller.CanBins(right) {
		return nil
	}
	return &storage.Error{Op: "jsonbin.needRight", Kind: storage.KindForbidden, Text: fmt.Sprintf(lacksPermission, right)}
}
