package transfer

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/explain"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

const opImport = "transfer.Import"

// The formats of imported ids. They allow more than ringbin generates, so that ids from other hosts are accepted.
var (
	pasteID = idForm{regexp.MustCompile(`^[A-Za-z0-9_-]{3,64}$`), "3 to 64 letters, digits, hyphens and underscores"}
	noteID  = idForm{regexp.MustCompile(`^[A-Za-z0-9]{4,32}$`), "4 to 32 letters and digits"}
	binID   = idForm{regexp.MustCompile(`^[0-9a-f]{24}$`), "24 hexadecimal digits in lower case"}

	idForms = map[Kind]idForm{Paste: pasteID, Link: pasteID, Note: noteID, Schema: binID, Collection: binID, Bin: binID}
)

type idForm struct {
	*regexp.Regexp

	words string
}

// Incoming is a paste, note or other item that is being imported into an account. The HTTP layer has already validated
// its text fields and content, by the rules of the API that will serve the item.
type Incoming struct {
	Item

	Account   string
	Received  *content.Received // the content of a paste or XL bin
	Content   []byte            // the content of other items
	MediaType string            // of a paste
	UTF8      bool              // a paste is text
}

// Check validates an import before its content is read, and returns the maximum size of the content in bytes. It
// returns KindInvalid with the name of the invalid field, or KindNotFound if there is no such account.
func (s *Service) Check(ctx context.Context, c accounts.Caller, account string, i Item) (sizeMax int64, err error) {
	if err := accounts.RequireOperator(opImport, c); err != nil {
		return 0, err
	}
	if _, err := s.accounts.Account(ctx, accounts.Caller{Account: account}); err != nil {
		return 0, err
	}
	if err := s.checkImportedID(i); err != nil {
		return 0, err
	}
	settings := s.state.Settings()
	switch {
	case i.Privacy != "" && !slices.Contains(notePrivacies, i.Privacy):
		return 0, invalidParameterError(opImport, "privacy", "public, unlisted or private")
	case !i.Expires.IsZero() && i.Expires.UnixMilli() <= s.state.Now():
		return 0, invalidParameterError(opImport, "expires", "a time in the future")
	case i.Version < 0, i.Version > 0 && (i.Kind != Bin || i.XL):
		return 0, invalidParameterError(opImport, "version", "from 0, and only for a bin that is not XL")
	case i.Version > 0 && (!settings.JSONBin.Versioning || i.Version > settings.JSONBin.VersionsMax):
		return 0, invalidParameterError(opImport, "version", "more versions than the settings jsonbin.versioning and jsonbin.versions_max allow")
	case i.Kind == Bin && i.XL:
		return settings.JSONBin.XLMaxBytes, nil
	}
	return map[Kind]int64{
		Paste: settings.Paste69.MaxUploadKey, Note: settings.PasteWizard.ContentMaxBytes,
		Schema: settings.JSONBin.SchemaMaxBytes, Bin: settings.JSONBin.RecordMaxBytes,
	}[i.Kind], nil
}

// checkImportedID refuses an imported id that is malformed or collides with a URL route, since no client could read the
// item.
func (s *Service) checkImportedID(i Item) error {
	form, known := idForms[i.Kind]
	switch {
	case !known:
		return unknownKindError(opImport)
	case !form.MatchString(i.ID):
		return invalidParameterError(opImport, "id", form.words)
	case i.Code != "" && !noteID.MatchString(i.Code):
		return invalidParameterError(opImport, "code", noteID.words)
	case i.Collection != "" && !binID.MatchString(i.Collection):
		return invalidParameterError(opImport, "collection", binID.words)
	case i.Schema != "" && !binID.MatchString(i.Schema):
		return invalidParameterError(opImport, "schema", binID.words)
	case i.ID == "list", i.Kind == Paste && s.reserved(i.ID): // /p/list and /u/list are routes
		return invalidParameterError(opImport, "id", "not a path that ringbin uses itself")
	}
	return nil
}

// Import creates a paste, note or other item with the id in.ID, and reports whether it was new. It never
// overwrites an existing item, so a request can be repeated. It returns KindConflict (id_taken) if a
// different item has or ever had the id.
func (s *Service) Import(ctx context.Context, c accounts.Caller, in Incoming) (created bool, err error) {
	if _, err := s.Check(ctx, c, in.Account, in.Item); err != nil {
		return false, err
	}
	if in.Created.Unix() <= 0 || in.Created.UnixMilli() > s.state.Now() {
		in.Created = timeFromMillis(state.TruncateToSecond(s.state.Now()))
	}
	had, found, err := s.findItem(in.Account, in.Kind, in.ID, in.Version)
	switch {
	case err != nil:
		return false, err
	case !found:
		err = s.createItem(ctx, c, in)
	case !had.Same(in.Item):
		return false, conflictError("The account already has different content under this id, which was kept")
	}
	if err == nil && in.Kind == Collection && in.Schema != "" && had.Schema == "" {
		err = s.state.RunCommandFor(ctx, c, meta.AttachSchema{Account: in.Account, Collection: in.ID, SchemaDoc: in.Schema})
	}
	return !found, explainImportError(err)
}

func conflictError(text string) error {
	return &storage.Error{Op: opImport, Kind: storage.KindConflict, Code: errcode.IDTaken, Text: text}
}

// explainImportError adds a message for the client to an error from the replicated state machine, whose errors have no
// text.
func explainImportError(err error) error {
	switch storage.CodeOf(err) {
	case errcode.IDTaken:
		return conflictError("This id is or was in use on this cluster, and ids are never reused")
	case errcode.RevisionMismatch, errcode.SchemaChanged:
		return conflictError("The bin or its collection changed during the import: repeat it")
	case errcode.CollectionNotFound:
		return invalidParameterError(opImport, "collection", "a collection of the account: import it first")
	case errcode.SchemaNotFound:
		return invalidParameterError(opImport, "schema", "a schema doc of the account: import it first")
	case errcode.OwnedLimitReached:
		refusal, _ := errors.AsType[*storage.Error](err)
		return invalidParameterError(opImport, "kind", explain.Limit(refusal))
	}
	return content.ExplainQuotaError(err)
}

func (s *Service) createItem(ctx context.Context, c accounts.Caller, in Incoming) error {
	created, expires := timeToMillis(in.Created), timeToMillis(in.Expires)
	origin := &meta.Origin{ID: in.ID, Created: created}
	// If the import has no delete key, the stored hash stays all zeros, which no key matches.
	var deleteKey [32]byte
	hash, err := hex.DecodeString(in.DeleteKey)
	if err != nil || len(hash) != 0 && len(hash) != len(deleteKey) {
		return invalidParameterError(opImport, "delete_key_sha256", "64 hexadecimal digits")
	}
	copy(deleteKey[:], hash)
	switch in.Kind {
	case Paste:
		return storeAndCommit[meta.Paste](ctx, s, c, in, func(cid storage.CID, r []storage.Receipt) meta.Command {
			return meta.CreatePaste{
				ID: in.ID, Account: in.Account, CID: cid, Filename: in.Name, Extension: in.Extension, MediaType: in.MediaType, UTF8: in.UTF8, Charset: in.Charset,
				Private: in.Privacy != Public, Created: created, Expires: expires, DeleteKey: deleteKey, Receipts: r, Imported: true,
			}
		})
	case Link:
		return s.state.RunCommandFor(ctx, c, meta.CreateLink{
			ID: in.ID, Account: in.Account, Destination: in.Destination, Title: in.Name, Created: created, Expires: expires, DeleteKey: deleteKey, Imported: true,
		})
	case Note:
		privacy := meta.PrivacyPrivate
		if at := slices.Index(notePrivacies, in.Privacy); at >= 0 {
			privacy = meta.Privacy(at)
		}
		return s.notes.ImportNote(ctx, c, meta.CreateNote{
			Hash: in.ID, Code: in.Code, Account: in.Account, Title: in.Name, Language: in.Language, Privacy: privacy, Burn: in.Burn,
			Password: in.Password, Created: created, Expires: expires,
		}, in.Content)
	case Schema:
		return storeAndCommit[meta.SchemaDoc](ctx, s, c, in, func(cid storage.CID, r []storage.Receipt) meta.Command {
			return meta.CreateSchemaDoc{Account: in.Account, Name: in.Name, CID: cid, Receipts: r, Imported: origin}
		})
	case Collection:
		return s.state.RunCommandFor(ctx, c, meta.CreateCollection{Account: in.Account, Name: in.Name, Imported: origin})
	case Bin:
	}
	if in.Version > 0 {
		return s.importBinVersion(ctx, c, in)
	}
	schema, err := s.collectionSchema(in.Collection)
	if err != nil {
		return err
	}
	return storeAndCommit[meta.Bin](ctx, s, c, in, func(cid storage.CID, r []storage.Receipt) meta.Command {
		return meta.CreateBin{
			Account: in.Account, CID: cid, Name: in.Name, Private: in.Privacy != Public, Collection: in.Collection, XL: in.XL,
			SchemaDoc: schema.ID, SchemaRevision: schema.Revision, Receipts: r, Imported: origin,
		}
	})
}

// importBinVersion imports one more version of an existing JSON bin. Versions must be imported in order.
func (s *Service) importBinVersion(ctx context.Context, c accounts.Caller, in Incoming) error {
	b, found, err := s.state.Applied.Bin(in.ID)
	if err != nil {
		return err
	}
	if !found || b.Account != in.Account || b.XL || b.Versions != in.Version-1 {
		return conflictError(fmt.Sprintf("The account has no bin with this id whose latest version is %d", in.Version-1))
	}
	schema, err := s.collectionSchema(b.Collection)
	if err != nil {
		return err
	}
	return storeAndCommit[meta.BinUpdate](ctx, s, c, in, func(cid storage.CID, r []storage.Receipt) meta.Command {
		return meta.UpdateBin{
			ID: in.ID, CID: cid, Versioning: new(true), Master: true, SchemaDoc: schema.ID, SchemaRevision: schema.Revision,
			IfMatch: &meta.Match{Revisions: []uint64{b.Revision}}, Receipts: r,
		}
	})
}

// collectionSchema returns the JSON schema of a collection of bins. Every command that writes one of these bins must
// name the schema. Imported bins are not validated against it, because a bin may be older than the schema.
func (s *Service) collectionSchema(collection string) (meta.SchemaDoc, error) {
	l, _, err := s.state.Applied.Collection(collection)
	if err != nil || l.SchemaDoc == "" {
		return meta.SchemaDoc{}, err
	}
	d, _, err := s.state.Applied.SchemaDoc(l.SchemaDoc)
	return d, err
}

// storeAndCommit stores the content of an imported item, and then proposes the Raft command that creates its record.
// The callback `with` builds that command. T is the type of the command's result.
func storeAndCommit[T any](ctx context.Context, s *Service, c accounts.Caller, in Incoming, with func(storage.CID, []storage.Receipt) meta.Command) error {
	var body content.Body = content.Bytes(in.Content)
	if in.Received != nil {
		body = in.Received
	}
	_, err := content.Commit[T](ctx, s.content, c, content.Claim{Account: in.Account}, body, with)
	return err
}
