package bins

import (
	"context"

	"ringbin/node/fairshare"
	"ringbin/node/internal/ids"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/lists"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// CollectionBins selects a page of the bins of a collection, newest first.
type CollectionBins struct {
	Collection string // empty: bins without a collection
	After      string // last bin of the page before, which may be deleted by now; empty: use Page
	Page       int    // from 1; 0 means 1
	Ascending  bool   // oldest first
}

// CreateCollection makes a collection in the caller's account.
func (s *Service) CreateCollection(ctx context.Context, c accounts.Caller, name string) (meta.Collection, error) {
	if err := accounts.RequireMasterKey("bins.CreateCollection", c); err != nil {
		return meta.Collection{}, err
	}
	return ids.CreateWithRandomBits(func(random meta.RandomID) (meta.Collection, error) {
		return accounts.SubmitWithKey[meta.Collection](ctx, s.state, c, meta.CreateCollection{Account: c.Account, Random: random, Name: name})
	})
}

// Collections returns all collections of the caller's account, oldest first.
func (s *Service) Collections(ctx context.Context, c accounts.Caller) ([]meta.Collection, error) {
	if err := accounts.RequireMasterKey("bins.Collections", c); err != nil {
		return nil, err
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return nil, err
	}
	return fairshare.Load(ctx, "bins.Collections", func(m *fairshare.Meter) ([]meta.Collection, error) {
		return s.state.Applied.CollectionsWithin(c.Account, lists.Budget(m))
	})
}

// Collection returns a collection of the caller's account. It returns KindNotFound
// (collection_not_found) if the account has no such collection.
func (s *Service) Collection(ctx context.Context, c accounts.Caller, id string) (meta.Collection, error) {
	const op = "bins.Collection"
	if err := accounts.RequireMasterKey(op, c); err != nil {
		return meta.Collection{}, err
	}
	missing := &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.CollectionNotFound}
	return state.LookUpLatest(ctx, s.state, missing, func() (meta.Collection, bool, error) {
		l, found, err := s.state.Applied.Collection(id)
		return l, found && l.Account == c.Account, err
	})
}

// RenameCollection renames a collection of the caller's account. It returns KindNotFound
// (collection_not_found) if the account has no such collection.
func (s *Service) RenameCollection(ctx context.Context, c accounts.Caller, id, name string) (meta.Collection, error) {
	return accounts.SubmitAsMaster[meta.Collection](ctx, s.state, "bins.RenameCollection", c, meta.RenameCollection{Account: c.Account, ID: id, Name: name})
}

// DeleteCollection deletes a collection of the caller's account and returns it as it
// was. Its bins stay, without a collection. DeleteCollection returns KindNotFound
// (collection_not_found) if the account has no such collection.
func (s *Service) DeleteCollection(ctx context.Context, c accounts.Caller, id string) (meta.Collection, error) {
	return accounts.SubmitAsMaster[meta.Collection](ctx, s.state, "bins.DeleteCollection", c, meta.DeleteCollection{Account: c.Account, ID: id})
}

// AttachSchema attaches a schema doc to a collection of the caller's account, in place
// of the old one if there is one. If doc is empty, it only detaches the old schema doc.
// It also returns the schema doc that was attached or detached. Error codes:
// collection_not_found, schema_not_found (also if no schema doc was attached that could
// be detached).
func (s *Service) AttachSchema(ctx context.Context, c accounts.Caller, collection, doc string) (meta.Collection, meta.SchemaDoc, error) {
	a, err := accounts.SubmitAsMaster[meta.Attached](ctx, s.state, "bins.AttachSchema", c, meta.AttachSchema{Account: c.Account, Collection: collection, SchemaDoc: doc})
	return a.Collection, a.SchemaDoc, err
}

// BinsOfCollection returns one page of the caller's bins in w.Collection, or in no collection if that
// is "". It returns KindNotFound (collection_not_found) if the account has no such collection. It
// returns KindInvalid (field "after") if w.After, the cursor, was never a bin of the account.
func (s *Service) BinsOfCollection(ctx context.Context, c accounts.Caller, w CollectionBins) ([]meta.Bin, error) {
	if err := s.checkCollection(ctx, c, w.Collection); err != nil {
		return nil, err
	}
	size := int(s.state.Settings().JSONBin.PageSize)
	return lists.Read(ctx, func() ([]meta.Bin, error) {
		return s.state.Applied.BinsOf(meta.BinList{
			Account: c.Account, Collection: w.Collection, Ascending: w.Ascending, After: w.After,
			Skip: size * max(0, w.Page-1), Limit: size,
		})
	}, func(b meta.Bin) int { return len(b.Name) })
}

// checkCollection brings this node up to date before a list of bins is read. It returns an
// error if the caller's account does not own the collection.
func (s *Service) checkCollection(ctx context.Context, c accounts.Caller, id string) error {
	if id == "" {
		if err := accounts.RequireMasterKey("bins.BinsOfCollection", c); err != nil {
			return err
		}
		return s.state.CatchUp(ctx)
	}
	_, err := s.Collection(ctx, c, id)
	return err
}

// CreateSchemaDoc stores a JSON Schema under a name in c's account. JSONBin calls that a schema doc.
// The schema must have been validated before.
func (s *Service) CreateSchemaDoc(ctx context.Context, c accounts.Caller, name string, schema []byte) (meta.SchemaDoc, error) {
	if err := accounts.RequireMasterKey("bins.CreateSchemaDoc", c); err != nil {
		return meta.SchemaDoc{}, err
	}
	cmd := meta.CreateSchemaDoc{Account: c.Account, Name: name}
	return ids.CreateWithRandomBits(func(random meta.RandomID) (meta.SchemaDoc, error) {
		return content.CommitRecord[meta.SchemaDoc](ctx, s.content, c, content.Claim{Account: c.Account}, schema, func(cid storage.CID, r []storage.Receipt) meta.Command {
			cmd.Random, cmd.CID, cmd.Receipts = random, cid, r
			return cmd
		})
	})
}

// SchemaDoc returns a schema doc of the caller's account. It returns KindNotFound
// (schema_not_found) if the account has no such schema doc.
func (s *Service) SchemaDoc(ctx context.Context, c accounts.Caller, id string) (meta.SchemaDoc, error) {
	const op = "bins.SchemaDoc"
	if err := accounts.RequireMasterKey(op, c); err != nil {
		return meta.SchemaDoc{}, err
	}
	missing := &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.SchemaNotFound}
	return state.LookUpLatest(ctx, s.state, missing, func() (meta.SchemaDoc, bool, error) {
		d, found, err := s.state.Applied.SchemaDoc(id)
		return d, found && d.Account == c.Account, err
	})
}

// Schema returns the stored bytes of a schema. It returns KindUnavailable if no copy can
// be read, or if the schema was taken down (content_blocked).
func (s *Service) Schema(ctx context.Context, d meta.SchemaDoc) ([]byte, error) {
	if d.TakenDown {
		return nil, &storage.Error{Op: "bins.Schema", Kind: storage.KindUnavailable, Code: errcode.ContentBlocked}
	}
	return s.content.ReadAll(ctx, d.CID)
}

// UpdateSchemaDoc replaces the schema in a schema doc of the caller's account. It also
// renames the schema doc unless name is nil. UpdateSchemaDoc returns KindNotFound
// (schema_not_found) if the account has no such schema doc.
func (s *Service) UpdateSchemaDoc(ctx context.Context, c accounts.Caller, id string, schema []byte, name *string) (meta.SchemaDoc, error) {
	d, err := s.SchemaDoc(ctx, c, id)
	if err != nil { // don't store a schema for a missing doc
		return meta.SchemaDoc{}, err
	}
	cmd := meta.UpdateSchemaDoc{Account: c.Account, ID: id, Name: name}
	claim := content.Claim{Account: c.Account, Replaces: &d.CID}
	return content.CommitRecord[meta.SchemaDoc](ctx, s.content, c, claim, schema, func(cid storage.CID, r []storage.Receipt) meta.Command {
		cmd.CID, cmd.Receipts = &cid, r
		return cmd
	})
}

// RenameSchemaDoc renames a schema doc of the caller's account. It returns KindNotFound
// (schema_not_found) if the account has no such schema doc.
func (s *Service) RenameSchemaDoc(ctx context.Context, c accounts.Caller, id, name string) (meta.SchemaDoc, error) {
	return accounts.SubmitAsMaster[meta.SchemaDoc](ctx, s.state, "bins.RenameSchemaDoc", c, meta.UpdateSchemaDoc{Account: c.Account, ID: id, Name: &name})
}

// SchemaFor returns the JSON schema that the bins of a collection must satisfy. found is false if
// collection is "", or if the collection was deleted or has no schema. If the schema exists but can't be
// read, SchemaFor returns KindUnavailable, so that callers never skip validation by mistake.
func (s *Service) SchemaFor(ctx context.Context, collection string) (doc meta.SchemaDoc, schema []byte, found bool, err error) {
	if collection == "" {
		return meta.SchemaDoc{}, nil, false, nil
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return meta.SchemaDoc{}, nil, false, err
	}
	l, found, err := s.state.Applied.Collection(collection)
	if err != nil || !found || l.SchemaDoc == "" {
		return meta.SchemaDoc{}, nil, false, err
	}
	if doc, found, err = s.state.Applied.SchemaDoc(l.SchemaDoc); err != nil || !found {
		return meta.SchemaDoc{}, nil, false, err
	}
	if schema, err = s.Schema(ctx, doc); err != nil {
		return meta.SchemaDoc{}, nil, false, err
	}
	return doc, schema, true, nil
}
