package accounts

import (
	"context"
	"errors"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// A restricted key may be known to strangers: an upload-only key, or a JSONBin access key for one collection. Three
// checks refuse it everything that they do not list: authentication, [Caller.May], and Apply.

// APIJSONBinCollection is the value of [NewKey.API] for a JSONBin access key with a collection. A node of 1.4.0 refuses it,
// whereas it would ignore the collection of [APIJSONBinAccess] and create a key for all bins.
const APIJSONBinCollection = "jsonbin-collection"

// AllowsRestrictedKeys reports whether all members know restricted keys.
func (s *Service) AllowsRestrictedKeys() bool { return s.state.Applied.Level() >= meta.Level8 }

// IsRestricted reports whether the caller has an upload-only key, or an access key for one collection.
func (c Caller) IsRestricted() bool { return c.uploadsOnly || c.collection != "" }

// UploadsOnly reports whether the caller has an upload-only key.
func (c Caller) UploadsOnly() bool { return c.uploadsOnly }

// Collection returns the id of the only collection that the caller's key reaches, or "" if the key has no such limit.
func (c Caller) Collection() string { return c.collection }

// ReachesCollection reports whether the caller's key covers a collection of its account. The id "" stands for the bins
// without a collection, which include those of a deleted one.
func (c Caller) ReachesCollection(id string) bool { return c.collection == "" || c.collection == id }

// AuthenticateUploader is [Service.Authenticate] for a full-access or an upload-only key. Nothing else accepts the latter.
func (s *Service) AuthenticateUploader(ctx context.Context, secret string) (Caller, error) {
	if secretForms[meta.APIUpload].matches(secret) {
		return s.Authenticate(ctx, meta.APIUpload, secret)
	}
	return s.Authenticate(ctx, APIHashBin, secret)
}

// HideAccount removes the account's balance, usage and payment link from an error for an upload-only key. Clients
// expect a balance, so it is 0, as in the result of an upload.
func (c Caller) HideAccount(err error) error {
	e, ok := errors.AsType[*storage.Error](err)
	if !ok || !c.uploadsOnly {
		return err
	}

	hidden := *e
	switch {
	case e.Kind == storage.KindPayment:
		cost := e.Details["required_cents"]
		hidden.Details = map[string]any{"required_cents": cost, "balance_cents": int64(0), "shortfall_cents": cost}
		hidden.Text = "The account's balance does not cover the upload: ask its owner for a deposit"
	case e.Kind == storage.KindFull && e.Details["reason"] != nil:
		hidden.Details = map[string]any{"reason": e.Details["reason"]}
		hidden.Text = `The account's quota does not allow the upload: ask its owner to delete something, or to run "ringbin rm --unfinished ."`
	default:
		return err
	}
	return &hidden
}
