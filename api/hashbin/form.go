package hashbin

import (
	"errors"
	"io"
	"net/http"
	"strings"

	"ringbin/api/web"
	"ringbin/api/web/fields"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

const formType = "multipart/form-data"

// formBody streams the content in a multipart form, which is the part named content. There must be
// exactly one such part. Other fields may come before and after it.
type formBody struct {
	parts   *fields.Parts
	keep    *retentionChoice // the retention that the fields ask for
	costMax *int64           // the lowest limit in the fields; nil: none
	content *fields.Field    // nil until it is found
	ended   bool             // the content was read to its end
}

// newFormReader returns a reader for the multipart form in a request's body. It does not read the body
// yet.
func newFormReader(r *http.Request, keep *retentionChoice) (*formBody, error) {
	parts, err := fields.NewMultipartReader(r.Body, r.Header.Get("Content-Type"))
	if err != nil {
		return nil, storage.Invalid("hashbin.newFormReader", errcode.InvalidHeader, "Content-Type", "a multipart form needs a boundary")
	}
	return &formBody{parts: parts, keep: keep}, nil
}

// missingContentError returns an error with code missing_content. The argument `want` describes the expected part.
func missingContentError(want string) error {
	return storage.Invalid("hashbin.missingContentError", "missing_content", "content", want)
}

// Read reads the content. All errors except io.EOF are faults of the client:
// KindInvalid or KindTooLarge.
func (f *formBody) Read(p []byte) (int, error) {
	if f.content == nil {
		if err := f.advanceToContent(); err != nil {
			return 0, err
		}
	}
	n, err := f.content.Value.Read(p)
	switch {
	case errors.Is(err, io.EOF):
		f.ended = true
		return n, io.EOF
	case err != nil:
		return n, malformedFormError(err)
	}
	return n, nil
}

// advanceToContent reads the fields before the content and stops at the content.
func (f *formBody) advanceToContent() error {
	for {
		part, err := f.nextPart()
		switch {
		case err != nil:
			return err
		case part == nil:
			return missingContentError("required: one part with this name")
		case part.Name == "content":
			f.content = part
			return nil
		}
		if err := f.readField(part); err != nil {
			return err
		}
	}
}

// nextPart returns the next part, or nil after the last one.
func (f *formBody) nextPart() (*fields.Field, error) {
	part, err := f.parts.Next()
	if err == io.EOF { //nolint:errorlint // never wrapped
		return nil, nil // nil is the end of the form
	}
	if err != nil {
		return nil, malformedFormError(err)
	}
	return part, nil
}

// readField reads a form part other than the content. It records the retention and the cost limit, rejects protections,
// and ignores all other fields.
func (f *formBody) readField(part *fields.Field) error {
	b, err := io.ReadAll(io.LimitReader(part.Value, fields.ValueMax+1))
	switch {
	case err != nil:
		return malformedFormError(err)
	case len(b) > fields.ValueMax:
		details := map[string]any{part.Name: "at most 64 KiB"} // the next line wins if the part is named max_bytes
		details["max_bytes"] = fields.ValueMax
		tooLarge := &storage.Error{Op: "hashbin.readField", Kind: storage.KindTooLarge, Code: errcode.PayloadTooLarge, Field: part.Name, Details: details}
		if part.HoldsFile() && f.content == nil {
			tooLarge.Text = "The file must be in the form's part named content; other parts may have at most 64 KiB"
		}
		return tooLarge
	case part.Name == "retention_months":
		return f.keep.addMonths(string(b))
	case (part.Name == "retention_days" || part.Name == "days") && len(b) > 0:
		f.keep.inDays = string(b)
	case part.Name == costMaxName && len(b) > 0:
		var faults headerFaults
		f.costMax = content.LowerLimit(f.costMax, parseCostMax([]string{string(b)}, &faults))
		return faults.err()
	case fields.RequestsProtection(part.Name, string(b)):
		return fields.UnsupportedProtectionError(part.Name)
	}
	return nil
}

// uploadFromForm stores the content of a form. It commits the upload after the last field,
// since fields after the content may set its retention.
func (d *dialect) uploadFromForm(h http.Header, r *http.Request, c accounts.Caller, u content.Upload, keep *retentionChoice) (got meta.UploadResult, again bool, err error) {
	form, err := newFormReader(r, keep)
	if err != nil {
		return got, false, err
	}
	u.ContentLength = -1
	in, err := d.s.Content.Begin(r.Context(), c, u)
	if err != nil {
		return got, false, err
	}
	defer in.Close()
	if err := in.Read(r.Context(), form); err != nil {
		return got, false, err
	}
	if err := form.readTrailingFields(); err != nil {
		return got, false, err
	}
	form.parts.ReportIgnoredFiles(h, form.content)
	in.LimitCost(form.costMax)

	contentType := web.UploadType(form.content.ContentType)
	if u.Idem != nil {
		mediaType, _, _ := strings.Cut(contentType, ";") // a retry may reach a node of a version that drops the charset
		u.Idem.Request += " " + mediaType
	}
	days, err := keep.days()
	if err != nil {
		return got, false, err
	}
	return in.Commit(r.Context(), days, contentType)
}

// readTrailingFields reads the fields after the content. A second part named content is an error.
func (f *formBody) readTrailingFields() error {
	if f.content == nil || !f.ended {
		return missingContentError("required: one part with this name")
	}
	for {
		part, err := f.nextPart()
		if err != nil || part == nil {
			return err
		}
		if part.Name == "content" {
			return missingContentError("only one part with this name is allowed")
		}
		if err := f.readField(part); err != nil {
			return err
		}
	}
}

// malformedFormError returns the error for a form that is malformed or truncated. It copies the text of err instead
// of wrapping it, because callers would mistake a wrapped io.EOF for the normal end of the content.
func malformedFormError(err error) error {
	if e, ok := errors.AsType[*fields.HeaderError](err); ok {
		return storage.Invalid("hashbin.malformedFormError", errcode.InvalidHeader, e.Header, e.Want)
	}
	if fields.ExceedsLimit(err) {
		return err
	}
	return &storage.Error{Op: "hashbin.malformedFormError", Kind: storage.KindInvalid, Code: errcode.IncompleteBody, Err: errors.New(err.Error())}
}
