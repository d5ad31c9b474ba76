package jsonbin

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"

	"ringbin/api/jsonbin/internal/jsonpath"
	"ringbin/api/web"
	"ringbin/api/web/fields"
	"ringbin/node/fairshare"
	"ringbin/node/service/bins"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// binCreated is the metadata of a new bin. It differs from binMeta only in the order of the JSON
// members, on which clients may depend.
type binCreated struct {
	ID           string `json:"id"`
	CreatedAt    string `json:"createdAt"`
	Private      bool   `json:"private"`
	Name         string `json:"name,omitempty"`
	CollectionID string `json:"collectionId,omitempty"`
}

// binMeta is the metadata in the response to a read.
type binMeta struct {
	ID           string `json:"id"`
	Private      bool   `json:"private"`
	CreatedAt    string `json:"createdAt"`
	CollectionID string `json:"collectionId,omitempty"`
	Name         string `json:"name,omitempty"`
}

// binUpdated is the metadata in the response to an update.
type binUpdated struct {
	ParentID string `json:"parentId"`
	Private  bool   `json:"private"`
	Version  int64  `json:"version,omitempty"`
}

// gone is the response to a deletion.
type gone struct {
	Metadata any    `json:"metadata"`
	Message  string `json:"message"`
}

// changed is the response of routes that change one property of a bin or a collection.
type changed struct {
	Record   string `json:"record"`
	Metadata any    `json:"metadata"`
}

type onlyName struct {
	Name string `json:"name"`
}

type idAndName struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}

type onlyPrivate struct {
	Private bool `json:"private"`
}

// setCacheHeaders sets the cache headers of answers about bins. Clients may cache a response, but must
// revalidate it before each use. Answers depend on the headers in Vary.
func (c *call) setCacheHeaders() {
	h := c.w.Header()
	h.Set("Cache-Control", "private, no-cache")
	h.Set("Vary", "X-Bin-Meta, X-JSON-Path, X-Master-Key, X-Access-Key")
}

func (c *call) createBin() error {
	c.setCacheHeaders()
	if err := c.requireJSONContentType(); err != nil {
		return err
	}
	if err := c.requireRight(meta.ScopeCreate); err != nil {
		return err
	}
	if err := fields.RejectProtections(c.r, "X-Bin-Private"); err != nil {
		return err
	}
	record, release, err := c.readRecord("Record", c.settings.RecordMaxBytes, blankBin, c.settings.AllowBlank)
	defer release()
	if err != nil {
		return err
	}
	b := bins.NewBin{Record: record, Private: true, Collection: strings.ToLower(c.header("X-Collection-Id"))}
	if private := c.parseBoolHeader("X-Bin-Private"); private != nil {
		b.Private = *private
	}
	name, sent := c.nameFromHeader("X-Bin-Name")
	switch {
	case sent && (isBlankName(name) || isLongerThan(name, c.settings.BinNameMax)):
		return c.binNameError()
	case b.Collection != "" && !isID(b.Collection):
		return badRequestError(invalidCollectionHeader)
	}
	b.Name = name

	var made meta.Bin
	first, err := c.once(record, func() (err error) {
		made, err = validateAndWrite(c, b.Collection, c.caller.Account, record, func(used *bins.SchemaUsed) (meta.Bin, error) {
			b.Schema = used
			return c.s.Bins.CreateBin(c.r.Context(), c.caller, b)
		})
		return err
	})
	if first != nil {
		made = c.replayedBin(first, b.Name, b.Collection)
	}
	if storage.CodeOf(err) == errcode.CollectionNotFound {
		return &storage.Error{Op: "jsonbin.createBin", Kind: storage.KindInvalid, Text: noCollectionForBin, Err: err}
	}
	if err != nil {
		return err
	}
	c.bin = made
	c.setETag(made)
	return c.respondWithRecord(record, binCreated{made.ID, formatTime(made.Created), made.Private, made.Name, made.Collection})
}

func (c *call) binNameError() error {
	return badRequestError(fmt.Sprintf("X-Bin-Name cannot be blank or over %d characters", c.settings.BinNameMax))
}

// readBin responds with the version of a bin that the URL path names. If the path has no version
// number, it responds with the bin's base record: the unnumbered record that precedes version 1.
func (c *call) readBin() error {
	c.setCacheHeaders()
	id, err := c.parsePathID(invalidBinID)
	if err != nil {
		return err
	}
	version := bins.BinBase
	if text := c.params.ByName("version"); text != "" {
		if version, err = parseVersion(text); err != nil {
			return err
		}
	}
	return c.respondWithVersion(id, version)
}

func (c *call) readLatest() error {
	c.setCacheHeaders()
	id, err := c.parsePathID(invalidBinID)
	if err != nil {
		return err
	}
	return c.respondWithVersion(id, meta.Latest)
}

// versionMax is higher than the number of any version.
const versionMax = 1 << 62

// parseVersion parses a version number, which may have leading zeros. It caps huge numbers at
// versionMax, so that they lead to "not found" rather than to a syntax error.
func parseVersion(text string) (int64, error) {
	if strings.Trim(text, "0123456789") != "" {
		return 0, badRequestError(invalidVersion)
	}
	if n, ok := web.ParseUint(text, versionMax); ok {
		return n, nil
	}
	return versionMax, nil
}

// respondWithVersion responds with one version of a bin.
func (c *call) respondWithVersion(id string, version int64) error {
	v, err := c.s.Bins.BinVersion(c.r.Context(), id, version)
	if err != nil {
		return err
	}
	c.bin = v.Bin
	err = c.authorizeRead(v.Bin)
	if v.Hidden && !c.caller.OwnsBin(v.Bin) {
		err = &storage.Error{Op: "jsonbin.respondWithVersion", Kind: storage.KindNotFound, Code: errcode.BinNotFound}
	}
	if err != nil {
		return err
	}
	c.setETag(v.Bin)
	if !v.Found {
		return &storage.Error{Op: "jsonbin.respondWithVersion", Kind: storage.KindNotFound, Text: noVersion}
	}
	var path *jsonpath.Path
	if text := web.HeaderToUTF8(c.header("X-JSON-Path")); text != "" {
		if path, err = jsonpath.Parse(text); err != nil {
			return explainedError(invalidPath, err.Error())
		}
	}
	c.setVariantETag(v, c.header("X-JSON-Path"))
	if c.respondIfNotModified() {
		return nil
	}
	release, err := c.s.Content.ReserveRecordMemory(c.r.Context(), v.Size())
	if err != nil {
		return err
	}
	defer release()
	record, err := c.s.Bins.BinRecord(c.r.Context(), v)
	if err != nil {
		return err
	}
	return c.respondWithRecordOrMatches(v.Bin, record, path)
}

// authorizeRead checks that the caller may read a bin. Public bins need no key.
func (c *call) authorizeRead(b meta.Bin) error {
	if b.Private {
		return c.requireBinRight(b, meta.ScopeRead)
	}
	return c.authenticateIfKeySent(b, meta.ScopeRead)
}

// authorizeOwnerRead checks that the caller may read a bin, for routes that do not accept access keys.
// A private bin requires its owner's master key. A public bin needs no key.
func (c *call) authorizeOwnerRead(b meta.Bin) error {
	if b.Private {
		return c.requireBinRight(b, "")
	}
	return c.authenticateIfKeySent(b, "")
}

// respondWithRecordOrMatches responds with a record. If path is not nil, it responds with the list of JSONPath matches
// instead. It adds the bin's metadata unless the client declined it. With metadata, the list appears
// twice, as "record" and as "records", because some clients read one name and some the other.
func (c *call) respondWithRecordOrMatches(b meta.Bin, record []byte, path *jsonpath.Path) error {
	body := partsSeq(record)
	if path != nil {
		values, err := c.findPathMatches(path, record)
		if err != nil {
			return err
		}
		body = jsonArrayParts(values)
	}
	if c.omitsMetadata() {
		return c.respondWithJSONChunks(body)
	}
	parts := []iter.Seq[[]byte]{partsSeq([]byte(`{"record":`)), body}
	if path != nil {
		parts = append(parts, partsSeq([]byte(`,"records":`)), body)
	}
	known := web.EncodeJSON(binMeta{b.ID, b.Private, formatTime(b.Created), b.Collection, b.Name})
	return c.respondWithJSONChunks(append(parts, partsSeq([]byte(`,"metadata":`), known, []byte("}")))...)
}

// findPathMatches returns the matches of a path in a record, and reserves their memory.
func (c *call) findPathMatches(path *jsonpath.Path, record []byte) ([][]byte, error) {
	values, err := fairshare.Load(c.r.Context(), "jsonbin.findPathMatches", func(m *fairshare.Meter) ([][]byte, error) {
		if !m.Add(path.PatternMemory) {
			return nil, jsonpath.ErrPath // Load discards it
		}
		ctx, cancel := context.WithTimeout(c.r.Context(), jsonpath.TimeMax)
		defer cancel()
		return path.Find(ctx, record, func(size int64) error {
			if !m.Add(size) {
				return jsonpath.ErrPath // Load discards it
			}
			return nil
		})
	})
	if errors.Is(err, jsonpath.ErrPath) {
		err = explainedError(invalidPath, err.Error())
	}
	return values, err
}

// jsonArrayParts yields the parts of a JSON list that has values as its items.
func jsonArrayParts(values [][]byte) iter.Seq[[]byte] {
	comma := []byte(",")
	return func(yield func([]byte) bool) {
		if !yield([]byte("[")) {
			return
		}
		for i, v := range values {
			if i > 0 && !yield(comma) || !yield(v) {
				return
			}
		}
		yield([]byte("]"))
	}
}

func (c *call) updateBin() error {
	c.setCacheHeaders()
	id, err := c.parsePathID(invalidBinID)
	if err != nil {
		return err
	}
	if err := c.requireJSONContentType(); err != nil {
		return err
	}
	b, refused := c.binToUpdate(id)
	if size := c.r.ContentLength; refused != nil && (size < 0 || size > web.BodyStep) {
		return refused // there is no need to read a large body first
	}
	record, release, err := c.readRecord("Record", c.settings.RecordMaxBytes, blankBin, c.settings.AllowBlank)
	defer release()
	if err != nil {
		return err // JSONBin reports errors in the body before errors about the bin
	}
	if refused != nil {
		return refused
	}
	if err := c.rejectProtectionsOnUpdate(b); err != nil {
		return err
	}
	c.setETag(b)

	u := bins.BinUpdate{Record: record, Versioning: c.parseBoolHeader("X-Bin-Versioning"), IfMatch: c.parseIfMatch()}
	var made meta.BinUpdate
	first, err := c.once(record, func() (err error) {
		made, err = validateAndWrite(c, b.Collection, b.Account, record, func(used *bins.SchemaUsed) (meta.BinUpdate, error) {
			u.Schema = used
			return c.s.Bins.UpdateBin(c.r.Context(), c.caller, id, u)
		})
		return err
	})
	if first != nil {
		made = replayedUpdate(id, first)
	}
	return c.respondToUpdate(record, made, err)
}

// rejectProtectionsOnUpdate returns an error if an update asks for a protection that the bin lacks.
func (c *call) rejectProtectionsOnUpdate(b meta.Bin) error {
	if b.Private { // an update does not change a bin's privacy, but clients send the same headers as for a new bin
		return fields.RejectProtections(c.r, "X-Bin-Private")
	}
	return fields.RejectProtections(c.r)
}

// respondToUpdate responds with a bin's new record. If err is not nil, it only returns err in JSONBin's words.
func (c *call) respondToUpdate(record []byte, made meta.BinUpdate, err error) error {
	if storage.CodeOf(err) == errcode.NotAuthorized { // the bin became private after binToUpdate
		err = &storage.Error{Op: "jsonbin.updateBin", Kind: storage.KindUnauthenticated, Code: errcode.AuthMissing, Err: err}
	}
	if err != nil {
		return c.shortenNotFoundMessage(err)
	}
	c.setETag(made.Bin)
	return c.respondWithRecord(record, binUpdated{made.Bin.ID, made.Bin.Private, made.Version})
}

// binToUpdate returns the bin with the given id if the request may update it. It also sets
// c.caller.
func (c *call) binToUpdate(id string) (meta.Bin, error) {
	b, err := c.s.Bins.Bin(c.r.Context(), id)
	c.bin = b
	switch {
	case err != nil:
		return b, c.shortenNotFoundMessage(err)
	case b.Private || !c.settings.PublicUpdate:
		return b, c.requireBinRight(b, meta.ScopeUpdate)
	}
	return b, c.authenticateIfKeySent(b, meta.ScopeUpdate)
}

// shortenNotFoundMessage replaces the message of bin_not_found by the shorter one that JSONBin has for
// updates.
func (c *call) shortenNotFoundMessage(err error) error {
	if storage.CodeOf(err) != errcode.BinNotFound {
		return err
	}
	return &storage.Error{Op: "jsonbin.updateBin", Kind: storage.KindNotFound, Text: noBin, Err: err}
}

func (c *call) deleteBin() error {
	c.setCacheHeaders()
	id, err := c.parsePathID(invalidBinID)
	if err != nil {
		return err
	}
	if err := c.requireRight(meta.ScopeDelete); err != nil {
		return err
	}
	b, err := c.s.Bins.Bin(c.r.Context(), id)
	if err != nil {
		return err
	}
	c.bin = b
	if !c.caller.OwnsBin(b) {
		return c.notOwnerError()
	}
	b, err = c.s.Bins.DeleteBin(c.r.Context(), c.caller, id, c.parseIfMatch())
	return c.respond(gone{versionsGone{b.ID, b.Versions}, binDeleted}, err)
}

// findOwnBin returns the bin whose id is in the URL path. The request must carry the owner's master
// key. A bin of another account gives the same error as a bin that does not exist.
func (c *call) findOwnBin() (meta.Bin, error) {
	c.setCacheHeaders()
	id, err := c.parsePathID(invalidBinID)
	if err != nil {
		return meta.Bin{}, err
	}
	if err := c.requireMasterKey(); err != nil {
		return meta.Bin{}, err
	}
	b, err := c.s.Bins.Bin(c.r.Context(), id)
	c.bin = b
	if err == nil && !c.caller.OwnsBin(b) {
		err = &storage.Error{Op: "jsonbin.findOwnBin", Kind: storage.KindNotFound, Code: errcode.BinNotFound}
	}
	if err == nil {
		c.setETag(b)
	}
	return b, err
}

func (c *call) setPrivacy() error {
	b, err := c.findOwnBin()
	if err != nil {
		return err
	}
	private := c.parseBoolHeader("X-Bin-Private")
	if private == nil {
		return badRequestError(needPrivacy)
	}
	err = c.changeBinOnce(func() (meta.Bin, error) {
		return c.s.Bins.SetBinPrivacy(c.r.Context(), c.caller, b.ID, *private, c.parseIfMatch())
	})
	return c.respond(changed{b.ID, onlyPrivate{*private}}, err)
}

// changeBinOnce is [call.once] for the change of a bin's property. It sets the ETag that resulted.
func (c *call) changeBinOnce(change func() (meta.Bin, error)) error {
	var b meta.Bin
	first, err := c.once(nil, func() (err error) {
		b, err = change()
		return err
	})
	if err != nil {
		return err
	}
	if first != nil {
		b.Revision = first.Revision
	}
	c.setETag(b)
	return nil
}

func (c *call) renameBin() error {
	b, err := c.findOwnBin()
	if err != nil {
		return err
	}
	name, sent := c.nameFromHeader("X-Bin-Name")
	switch {
	case !sent:
		return badRequestError(needBinName)
	case isBlankName(name) || isLongerThan(name, c.settings.BinNameMax):
		return c.binNameError()
	}
	err = c.changeBinOnce(func() (meta.Bin, error) {
		return c.s.Bins.RenameBin(c.r.Context(), c.caller, b.ID, name, c.parseIfMatch())
	})
	return c.respond(changed{b.ID, onlyName{name}}, err)
}
