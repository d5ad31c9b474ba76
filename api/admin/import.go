package admin

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"regexp"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/jsonbin/schema"
	"ringbin/api/web/fields"
	"ringbin/api/web/naming"
	"ringbin/api/web/rawjson"
	"ringbin/api/web/weburl"
	"ringbin/node/service/accounts"
	"ringbin/node/service/pastes"
	"ringbin/node/service/transfer"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Limits of imports.
const (
	itemLineMax = 64 << 10 // bytes of the description of an item
	itemNameMax = 255      // characters of the name of a note, bin, collection or schema doc
)

const opImport = "admin.importItem"

// languageName matches the syntax highlighting language of an imported note. It follows the rule of
// the PasteWizard API, which creates notes, but also accepts the empty string.
var languageName = regexp.MustCompile(`^[A-Za-z0-9+#._-]{0,32}$`)

// importItem imports an item (such as a paste, link or bin) and keeps the id that it had at its
// source. The body is the item's description in one line of JSON, followed by its content. The
// description is not in the URL, because it may contain a password hash.
func (d *dialect) importItem(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	ctx, body := r.Context(), bufio.NewReaderSize(r.Body, itemLineMax)
	in := transfer.Incoming{Account: p.ByName("id")}
	line, err := body.ReadSlice('\n')
	if err != nil && !errors.Is(err, io.EOF) || json.Unmarshal(line, &in.Item) != nil {
		return &storage.Error{Op: opImport, Kind: storage.KindInvalid, Code: errcode.InvalidJSON, Text: "The first line of the body must describe an item, in at most 64 KiB of JSON"}
	}
	sizeMax, err := d.s.Transfer.Check(ctx, c, in.Account, in.Item)
	if err == nil {
		err = validateImportedFields(&in.Item)
	}
	if err != nil {
		return err
	}
	if in.Kind.HasContent() {
		release, err := d.receiveItemContent(ctx, &in, body, sizeMax)
		defer release()
		if err != nil {
			return err
		}
	}
	created, err := d.s.Transfer.Import(ctx, c, in)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, map[string]bool{"created": created})
}

// validateImportedFields validates an imported item's language, name and target URL, and cleans a link's title.
// The rules are those of the API that normally creates such items.
func validateImportedFields(i *transfer.Item) error {
	switch {
	case !languageName.MatchString(i.Language):
		return storage.Invalid(opImport, errcode.InvalidParameter, "language", "at most 32 letters, digits and +#._-")
	case i.Kind == transfer.Link:
		i.Name = naming.CleanTitle(i.Name)
		if _, err := weburl.Parse(i.Destination); err != nil {
			return storage.Invalid(opImport, errcode.InvalidParameter, "target", "an absolute URL with http or https")
		}
	case len([]rune(i.Name)) > itemNameMax && i.Kind != transfer.Paste:
		return storage.Invalid(opImport, errcode.InvalidParameter, "name", "at most 255 characters")
	}
	return nil
}

// receiveItemContent reads the content of an item, and checks it against the item's CID and the rules of its kind.
// Pastes and extra-large (XL) bins are buffered on disk. release frees the content and is never nil.
func (d *dialect) receiveItemContent(ctx context.Context, in *transfer.Incoming, body io.Reader, sizeMax int64) (release func(), err error) {
	release = func() {}
	size, sent := in.CID.Size(), storage.NewHasher()
	if size == 0 {
		return release, storage.Invalid(opImport, errcode.InvalidParameter, "cid", "the CID of the content, which must not be empty")
	}
	if size > sizeMax {
		return release, &storage.Error{Op: opImport, Kind: storage.KindTooLarge, Code: errcode.PayloadTooLarge, Details: map[string]any{"max_bytes": sizeMax}}
	}
	var text naming.UTF8
	body = io.TeeReader(io.TeeReader(io.LimitReader(body, size+1), sent), textWriter{&text})
	if in.Kind == transfer.Bin || in.Kind == transfer.Schema {
		body = rawjson.NewReader(fields.JSONToUTF8(body, ""))
	}
	if in.Kind == transfer.Paste || in.XL && in.Kind == transfer.Bin {
		if in.Received, err = d.s.Content.Receive(ctx, body, size+1, -1, pastes.HeadBytes); err == nil {
			release = in.Received.Close
		}
	} else {
		free, busy := d.s.Content.ReserveMemory(ctx, opImport, size, sizeMax)
		if busy != nil {
			return release, busy
		}
		release = free
		in.Content, err = io.ReadAll(body)
	}
	switch {
	case errors.Is(err, rawjson.ErrInvalid), errors.Is(err, rawjson.ErrBlank), errors.Is(err, rawjson.ErrTooDeep), storage.CodeOf(err) == errcode.InvalidJSON:
		return release, storage.Invalid(opImport, errcode.InvalidParameter, "content", "a JSON object or list")
	case err != nil && storage.CodeOf(err) == "":
		return release, &storage.Error{Op: opImport, Kind: storage.KindInvalid, Code: errcode.IncompleteBody, Err: err}
	case err != nil:
		return release, err
	}
	if cid, err := sent.CID(); err != nil || cid != in.CID {
		return release, &storage.Error{Op: opImport, Kind: storage.KindInvalid, Code: errcode.HashMismatch, Text: "The content does not match the cid"}
	}
	return release, d.deriveContentFields(in, &text)
}

// deriveContentFields derives fields of an imported item from its content, such as the media type or
// the CID. It refuses content that the normal API for such items would not store.
func (d *dialect) deriveContentFields(in *transfer.Incoming, text *naming.UTF8) error {
	if in.Kind == transfer.Schema {
		if err := schema.Check(in.Content); err != nil {
			return storage.Invalid(opImport, errcode.InvalidParameter, "content", "a supported JSON Schema: "+err.Error())
		}
	}
	switch {
	case in.Kind == transfer.Note && !text.Valid():
		return storage.Invalid(opImport, errcode.InvalidParameter, "content", "text in UTF-8")
	case in.Kind == transfer.Paste:
		encoding := naming.DetectEncoding(text, in.Received.Head, in.Charset)
		in.UTF8, in.Charset = encoding.UTF8, encoding.Charset
		described := naming.DeriveNameAndType([]string{in.Name}, []string{in.Extension}, in.Received.Head, encoding)
		in.Name, in.Extension, in.MediaType = described.Name, described.Extension, described.MediaType
	case in.Received != nil:
		in.CID = in.Received.CID // JSON is stored without white space
	default:
		in.CID = storage.SumCID(in.Content)
	}
	return nil
}

// textWriter adapts the UTF-8 validator naming.UTF8 to io.Writer.
type textWriter struct{ text *naming.UTF8 }

// Write implements io.Writer.
func (w textWriter) Write(p []byte) (int, error) {
	w.text.Write(p)
	return len(p), nil
}
