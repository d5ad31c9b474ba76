package jsonbin

import (
	"context"
	"errors"
	"strings"
	"time"

	"ringbin/api/jsonbin/schema"
	"ringbin/api/web/rawjson"
	"ringbin/node/fairshare"
	"ringbin/node/service/bins"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

type schemaDocMeta struct {
	ID        string `json:"id"`
	Name      string `json:"name"`
	CreatedAt string `json:"createdAt"`
}

type schemaDocRenamed struct {
	Metadata idAndName `json:"metadata"`
}

// respondWithSchemaDoc responds with a schema and its metadata. If err is not nil, it only returns err.
func (c *call) respondWithSchemaDoc(d meta.SchemaDoc, text []byte, err error) error {
	if err != nil {
		return err
	}
	return c.respondWithRecord(text, schemaDocMeta{d.ID, d.Name, formatTime(d.Created)})
}

// validateTimeMax is how long the validation of one record may take.
const validateTimeMax = 10 * time.Second

// parseSchemaName checks the name of a schema doc.
func (c *call) parseSchemaName(name string) error {
	return c.checkName(name, needSchemaName, "Schema Doc")
}

// compactSchema returns a body without insignificant white space, if it is a valid schema.
func (c *call) compactSchema(body []byte) ([]byte, error) {
	text, err := compactRecord(body, blankSchema, false)
	if err != nil {
		return nil, err
	}
	release, err := fairshare.Reserve(c.r.Context(), "jsonbin.compactSchema", schema.Memory(text))
	if err != nil {
		return nil, err
	}
	defer release()
	switch err := schema.Check(text); {
	case errors.Is(err, schema.ErrRemoteRef):
		return nil, explainedError(remoteRef, err.Error())
	case err != nil:
		return nil, explainedError(invalidSchema, err.Error())
	}
	return text, nil
}

func (c *call) createSchemaDoc() error {
	if err := c.requireMasterKey(); err != nil {
		return err
	}
	name, _ := c.nameFromHeader("X-Schema-Doc-Name")
	if err := c.parseSchemaName(name); err != nil {
		return err
	}
	if err := c.requireJSONContentType(); err != nil {
		return err
	}
	body, release, err := c.readBody("Schema Doc", c.settings.SchemaMaxBytes)
	defer release()
	if err != nil {
		return err
	}
	text, err := c.compactSchema(body)
	if err != nil {
		return err
	}

	var d meta.SchemaDoc
	first, err := c.once(text, func() (err error) {
		d, err = c.s.Bins.CreateSchemaDoc(c.r.Context(), c.caller, name, text)
		return err
	})
	if first != nil {
		d = meta.SchemaDoc{ID: first.BinID(), Name: name, Created: first.Created}
	}
	return c.respondWithSchemaDoc(d, text, err)
}

// findOwnSchemaDoc returns the schema doc whose id is in the URL path. The request must carry the owner's master key.
func (c *call) findOwnSchemaDoc() (meta.SchemaDoc, error) {
	return findOwnedByPathID(c, invalidSchemaID, c.s.Bins.SchemaDoc)
}

func (c *call) readSchemaDoc() error {
	d, err := c.findOwnSchemaDoc()
	if err != nil {
		return err
	}
	if _, err := fairshare.Reserve(c.r.Context(), "jsonbin.readSchemaDoc", d.CID.Size()); err != nil {
		return err
	}
	text, err := c.s.Bins.Schema(c.r.Context(), d)
	return c.respondWithSchemaDoc(d, text, err)
}

// updateSchemaDoc replaces a schema. It also renames the schema doc if the request has a name. If
// the body is empty, it only renames, and the Content-Type does not matter.
func (c *call) updateSchemaDoc() error {
	d, err := c.findOwnSchemaDoc()
	if err != nil {
		return err
	}
	var rename *string
	if name, sent := c.nameFromHeader("X-Schema-Doc-Name"); sent {
		if err := c.parseSchemaName(name); err != nil {
			return err
		}
		rename = &name
	}
	body, release, tooLarge := c.readBody("Schema Doc", c.settings.SchemaMaxBytes)
	defer release()
	if rename != nil && tooLarge == nil && isEmptySchema(body) {
		return c.renameOnly(d, *rename)
	}
	if err := c.requireJSONContentType(); err != nil {
		return err
	}
	if tooLarge != nil {
		return tooLarge
	}
	text, err := c.compactSchema(body)
	if err != nil {
		return err
	}
	d, err = c.changeSchemaDocOnce(d, text, func() (meta.SchemaDoc, error) {
		return c.s.Bins.UpdateSchemaDoc(c.r.Context(), c.caller, d.ID, text, rename)
	})
	return c.respondWithSchemaDoc(d, text, err)
}

// changeSchemaDocOnce is [call.once] for the change of a schema doc. For a retry, it returns the doc as it is now.
func (c *call) changeSchemaDocOnce(d meta.SchemaDoc, text []byte, change func() (meta.SchemaDoc, error)) (after meta.SchemaDoc, err error) {
	first, err := c.once(text, func() (err error) {
		after, err = change()
		return err
	})
	if first != nil {
		return c.s.Bins.SchemaDoc(c.r.Context(), c.caller, d.ID)
	}
	return after, err
}

func (c *call) renameSchemaDocOnce(d meta.SchemaDoc, name string) (meta.SchemaDoc, error) {
	return c.changeSchemaDocOnce(d, nil, func() (meta.SchemaDoc, error) {
		return c.s.Bins.RenameSchemaDoc(c.r.Context(), c.caller, d.ID, name)
	})
}

// isEmptySchema reports whether a body is blank or an empty object.
func isEmptySchema(body []byte) bool {
	text, ok := rawjson.Compact(body)
	return isBlank(body) || ok && string(text) == "{}"
}

func (c *call) renameOnly(d meta.SchemaDoc, name string) error {
	if _, err := fairshare.Reserve(c.r.Context(), "jsonbin.renameOnly", d.CID.Size()); err != nil {
		return err
	}
	d, err := c.renameSchemaDocOnce(d, name)
	if err != nil {
		return err
	}
	text, err := c.s.Bins.Schema(c.r.Context(), d)
	return c.respondWithSchemaDoc(d, text, err)
}

func (c *call) renameSchemaDoc() error {
	d, err := c.findOwnSchemaDoc()
	if err != nil {
		return err
	}
	name, _ := c.nameFromHeader("X-Schema-Doc-Name")
	if err := c.parseSchemaName(name); err != nil {
		return err
	}
	d, err = c.renameSchemaDocOnce(d, name)
	return c.respond(schemaDocRenamed{idAndName{d.ID, d.Name}}, err)
}

func (c *call) attachSchema() error {
	l, err := c.findOwnCollection()
	if err != nil {
		return err
	}
	if len(c.r.Header.Values("X-Schema-Doc-Id")) == 0 {
		return badRequestError(needSchemaDocID)
	}
	doc := strings.ToLower(c.header("X-Schema-Doc-Id"))
	if !isID(doc) {
		return badRequestError(invalidSchemaID)
	}
	return c.setCollectionSchema(l, doc)
}

func (c *call) detachSchema() error {
	l, err := c.findOwnCollection()
	if err != nil {
		return err
	}
	return c.setCollectionSchema(l, "")
}

type attached struct {
	CollectionName string `json:"collectionName"`
	SchemaDocID    string `json:"schemaDocId"`
	Metadata       struct {
		ID        string `json:"id"`
		CreatedAt string `json:"createdAt"`
	} `json:"metadata"`
}

// setCollectionSchema sets the schema doc of a collection. If doc is "", it removes the schema doc.
func (c *call) setCollectionSchema(l meta.Collection, doc string) error {
	var d meta.SchemaDoc
	first, err := c.once(nil, func() (err error) {
		_, d, err = c.s.Bins.AttachSchema(c.r.Context(), c.caller, l.ID, doc)
		return err
	})
	if first != nil {
		d.ID = first.SchemaDoc
	}
	a := attached{CollectionName: l.Name, SchemaDocID: d.ID}
	a.Metadata.ID, a.Metadata.CreatedAt = l.ID, formatTime(l.Created)
	return c.respond(a, err)
}

// schemaTries is how often validateAndWrite tries to store a record while the schema keeps changing.
const schemaTries = 5

// validateAndWrite validates a record against the schema of its collection, and then calls `propose` to
// store it, passing the schema's id and revision. If the schema has changed in between, propose
// fails with schema_changed, and validateAndWrite retries both steps.
func validateAndWrite[T any](c *call, collection, account string, record []byte, propose func(*bins.SchemaUsed) (T, error)) (T, error) {
	var none T
	for range schemaTries {
		used, err := c.validateRecord(collection, account, record)
		if err != nil {
			return none, err
		}
		v, err := propose(used)
		if storage.CodeOf(err) != errcode.SchemaChanged {
			return v, err
		}
	}
	return none, &storage.Error{Op: "jsonbin.validateAndWrite", Kind: storage.KindUnavailable, Code: errcode.SchemaChanged}
}

// validateRecord checks a record against the JSON Schema attached to a collection, and returns the
// schema's id and revision, or nil if there is no schema. If another account owns the schema, it
// also owns the collection, so validateRecord returns collection_not_found.
func (c *call) validateRecord(collection, account string, record []byte) (*bins.SchemaUsed, error) {
	const op = "jsonbin.validateRecord"
	doc, text, found, err := c.s.Bins.SchemaFor(c.r.Context(), collection)
	if err != nil || !found {
		return nil, err
	}
	if doc.Account != account {
		return nil, &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.CollectionNotFound}
	}
	s, release, err := compileSchema(c.r.Context(), text, 0)
	if err != nil {
		return nil, err
	}
	defer release()
	ctx, cancel := context.WithTimeout(c.r.Context(), validateTimeMax)
	defer cancel()
	m, err := s.Validate(ctx, record)
	if err != nil {
		return nil, &storage.Error{Op: op, Kind: storage.KindUnavailable, Code: codeTooCostly, Text: schema.TimeLimit(), Err: err}
	}
	if m != nil {
		return nil, &storage.Error{
			Op: op, Kind: storage.KindInvalid, Code: codeMismatch, Text: mismatch + m.String(),
			Details: map[string]any{"schemaDocID": doc.ID, "schemaDocName": doc.Name},
		}
	}
	return &bins.SchemaUsed{Doc: doc.ID, Revision: doc.Revision}, nil
}

// compileSchema compiles a stored schema within the request's memory. Only compiling shows what its patterns take. If that
// is more than patternMemory, it starts again, because requests that wait while they hold memory block each other.
func compileSchema(ctx context.Context, text []byte, patternMemory int64) (s *schema.Schema, release func(), err error) {
	const op = "jsonbin.compileSchema"
	if release, err = fairshare.Reserve(ctx, op, schema.Memory(text)+patternMemory); err != nil {
		return nil, nil, err
	}
	if s, err = schema.Compile(text); err == nil && s.PatternMemory <= patternMemory+fairshare.Allowance {
		return s, release, nil
	}
	release()
	if err != nil {
		return nil, nil, storage.E(op, storage.KindInternal, err) // it compiled when it was stored
	}
	return compileSchema(ctx, text, s.PatternMemory)
}
