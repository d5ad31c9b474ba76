package jsonbin

import (
	"errors"
	"fmt"
	"io"
	"net/http"

	"ringbin/api/web"
	"ringbin/api/web/fields"
	"ringbin/api/web/rawjson"
	"ringbin/node/service/bins"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

const (
	// xlField is the name of the form field that holds the record of an extra-large (XL) bin.
	xlField = "xlbin"
	// xlFormMax is how many bytes a form may have in addition to the record.
	xlFormMax = 1 << 20
)

type xlCreated struct {
	Metadata binCreated `json:"metadata"`
}

type onlyID struct {
	ID string `json:"id"`
}

func (c *call) createXLBin() error {
	c.setCacheHeaders()
	if t, _ := web.MediaType(c.r.Header.Get("Content-Type")); t != "multipart/form-data" {
		return badRequestError(needMultipart)
	}
	if err := c.requireMasterKey(); err != nil {
		return err
	}
	if err := fields.RejectProtections(c.r, "X-Bin-Private"); err != nil {
		return err
	}
	name, sent := c.nameFromHeader("X-Bin-Name")
	if sent && (isBlankName(name) || isLongerThan(name, c.settings.BinNameMax)) {
		return c.binNameError()
	}
	if err := c.acceptIdempotencyKey(); err != nil {
		return err
	}
	in, err := c.s.Bins.BeginXL(c.r.Context(), c.caller)
	if err != nil {
		return err
	}
	defer in.Close()
	if err := c.readXLForm(in); err != nil {
		return err
	}
	private := c.parseBoolHeader("X-Bin-Private")

	var b meta.Bin
	first, err := c.once([]byte(in.CID().String()), func() (err error) {
		b, err = in.Commit(c.r.Context(), name, private == nil || *private)
		return err
	})
	if err != nil {
		return err
	}
	if first != nil {
		b = c.replayedBin(first, name, "")
	}
	c.bin = b
	c.setETag(b)
	return c.respond(xlCreated{binCreated{ID: b.ID, CreatedAt: formatTime(b.Created), Private: b.Private, Name: b.Name}}, nil)
}

// readXLForm reads the record from the field "xlbin" of a form. If there is no such field, the record is the first
// file.
func (c *call) readXLForm(in *bins.IncomingXL) error {
	limit := c.settings.XLMaxBytes
	if c.r.ContentLength > limit+xlFormMax {
		return recordTooLargeError(limit)
	}
	body, _, err := web.Decompress(c.r, limit+xlFormMax)
	if err != nil {
		return err
	}
	form, err := fields.NewMultipartReader(web.LimitReader(body, limit+xlFormMax, recordTooLargeError(limit)), c.r.Header.Get("Content-Type"))
	if err != nil {
		return badRequestError(fields.WithAdvice(invalidForm, err))
	}

	var record *fields.Field
	defer func() { form.ReportIgnoredFiles(c.w.Header(), record) }()

	result := badRequestError(blankBin)
	for {
		f, err := form.Next()
		switch {
		case errors.Is(err, io.EOF):
			return result
		case storage.KindOf(err) == storage.KindTooLarge:
			return err
		case err != nil:
			return &storage.Error{Op: "jsonbin.readXLForm", Kind: storage.KindInvalid, Text: fields.WithAdvice(invalidForm, err), Err: err}
		case f.Name == xlField:
			record = f
			if err := c.readXLRecord(in, f); err != nil {
				return err
			}
			return fields.RejectFieldProtections(form)
		case f.IsFile && record == nil:
			record = f
			result = c.readXLRecord(in, f)
		default:
			if err := f.RejectProtection(); err != nil {
				return err
			}
		}
	}
}

// readXLRecord streams the record of an extra-large (XL) bin into `in`. It refuses blank, invalid
// and too deeply nested JSON with the same messages as for ordinary bins.
func (c *call) readXLRecord(in *bins.IncomingXL, f *fields.Field) error {
	limit := c.settings.XLMaxBytes
	text := fields.JSONToUTF8(web.LimitReader(f.Value, limit, recordTooLargeError(limit)), f.ContentType)
	record := rawjson.NewReader(text)
	err := in.Read(c.r.Context(), record, limit)
	switch {
	case errors.Is(err, rawjson.ErrBlank), err == nil && in.Size() == int64(len("{}")) && !c.settings.AllowBlank:
		return badRequestError(blankBin)
	case errors.Is(err, rawjson.ErrTooDeep):
		return badRequestError(fmt.Sprintf(tooDeep, rawjson.DepthMax))
	case errors.Is(err, rawjson.ErrInvalid) && storage.CodeOf(err) != errcode.InvalidJSON: // that error names the charset
		return explainedError(invalidJSON, record.Explain())
	}
	return rewordBodyError(err, "Record")
}

// recordTooLargeError returns the error for a record of more than limit bytes.
func recordTooLargeError(limit int64) error {
	return &storage.Error{
		Op: "jsonbin.readXLForm", Kind: storage.KindTooLarge, Field: "Record", Details: map[string]any{"max_bytes": limit},
	}
}

func (c *call) readXLBin() error {
	c.setCacheHeaders()
	id, err := c.parsePathID(invalidXLBinID)
	if err != nil {
		return err
	}
	v, err := c.s.Bins.XLBin(c.r.Context(), id)
	if err != nil {
		return err
	}
	c.bin = v.Bin
	if err := c.authorizeOwnerRead(v.Bin); err != nil {
		return err
	}
	if v.Hidden && !c.caller.OwnsBin(v.Bin) {
		return badRequestError(noXLBin)
	}
	c.setVariantETag(v, "")
	if c.respondIfNotModified() {
		return nil
	}
	return c.streamXLRecord(v)
}

// streamXLRecord responds with the record of an extra-large (XL) bin. It adds the bin's metadata unless
// the client declined it.
func (c *call) streamXLRecord(v bins.BinVersion) error {
	record, err := c.s.Bins.XLRecord(c.r.Context(), v)
	if err != nil {
		return err
	}
	defer func() { _ = record.Close() }() // it was only read
	if err := record.Prepare(); err != nil {
		return err
	}
	var before, after []byte
	if !c.omitsMetadata() {
		known := web.EncodeJSON(binMeta{ID: v.Bin.ID, Private: v.Bin.Private, CreatedAt: formatTime(v.Bin.Created), Name: v.Bin.Name})
		before, after = []byte(`{"record":`), fmt.Appendf(nil, `,"metadata":%s}`, known)
	}
	writeJSONHeader(c.w, http.StatusOK, int64(len(before))+record.Size()+int64(len(after)))
	if c.r.Method == http.MethodHead {
		return nil
	}
	if _, err := c.w.Write(before); err != nil || !web.CopyBody(c.w, c.r, record) {
		return nil
	}
	_, _ = c.w.Write(after) // fails only if the client is gone
	return nil
}

func (c *call) deleteXLBin() error {
	c.setCacheHeaders()
	id, err := c.parsePathID(invalidXLBinID)
	if err != nil {
		return err
	}
	if err := c.requireMasterKey(); err != nil {
		return err
	}
	b, err := c.s.Bins.DeleteXL(c.r.Context(), c.caller, id)
	if err != nil {
		return err
	}
	c.bin = b
	return c.respond(gone{onlyID{b.ID}, binDeleted}, nil)
}
