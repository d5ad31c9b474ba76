package pastewizard

import (
	"net/http"
	"slices"
	"strconv"

	"ringbin/api/web"
	formfields "ringbin/api/web/fields"
	"ringbin/node/service/notes"
	"ringbin/storage/meta"
)

// userBody is the public part of an account.
type userBody struct {
	ID          int64  `json:"id"`
	DisplayName string `json:"display_name"`
}

// pasteHead and pasteTail are the JSON members that a response has before and after a paste's "content".
type pasteHead struct {
	Hash  string  `json:"hash"`
	Title *string `json:"title"`
}

type pasteTail struct {
	Language      string    `json:"language"`
	Privacy       string    `json:"privacy"`
	BurnAfterRead int       `json:"burn_after_read"`
	ShortURL      string    `json:"short_url"`
	CreatedAt     string    `json:"created_at"`
	ExpireAt      *string   `json:"expire_at"`
	ViewCount     int64     `json:"view_count"`
	Owner         *userBody `json:"owner"`
}

// pasteMade is the response to paste_create.php.
type pasteMade struct {
	OK       bool   `json:"ok"`
	Hash     string `json:"hash"`
	URL      string `json:"url"`
	ShortURL string `json:"short_url"`
}

// pasteEdited is the response to paste_edit.php.
type pasteEdited struct {
	OK   bool   `json:"ok"`
	Hash string `json:"hash"`
	URL  string `json:"url"`
}

type pasteDeleted struct {
	OK      bool `json:"ok"`
	Deleted bool `json:"deleted"`
}

func (c *call) noteURL(hash string) string { return c.baseURL() + "/p/" + hash }

func (c *call) shortURL(code string) string { return c.baseURL() + "/s/" + code }

// boolToInt returns a boolean in the form that the API's answers use: 1 or 0.
func boolToInt(v bool) int {
	if v {
		return 1
	}
	return 0
}

// parseReadRequest returns the id of the requested note, and a NoteReader with the caller and the password that was
// sent.
func (c *call) parseReadRequest() (hash string, r notes.NoteReader, err error) {
	in := c.fields.newParser()
	r.Caller, hash = c.caller, in.parseNoteID()
	if r.Password = web.HeaderToUTF8(c.r.Header.Get("X-Paste-Password")); r.Password == "" {
		r.Password = in.text("password")
	}
	return hash, r, in.err
}

// readAndCountView reads a paste. That increments its view count, and deletes it if it is burn-after-reading. For a
// HEAD request, readAndCountView only checks access, sends the response itself, and returns nil.
func (c *call) readAndCountView(contentType string) (*notes.NoteView, error) {
	hash, r, err := c.parseReadRequest()
	if err != nil {
		return nil, err
	}
	if !c.isHead() {
		return c.service().Notes.ReadNote(c.r.Context(), r, hash)
	}
	if _, err := c.service().Notes.CheckNote(c.r.Context(), r, hash); err != nil {
		return nil, err
	}
	c.respondHead(contentType)
	return nil, nil // HEAD is answered
}

func (c *call) readPaste() error {
	v, err := c.readAndCountView(jsonType)
	if v == nil {
		return err
	}
	defer v.Close()
	n := v.Note
	head, tail := pasteHead{n.Hash, web.OrNull(n.Title)}, pasteTail{
		Language: n.Language, Privacy: privacyName(n.Privacy), BurnAfterRead: boolToInt(n.Burn), ShortURL: c.shortURL(n.Code),
		CreatedAt: formatTime(n.Created), ExpireAt: formatTimeOrNull(n.Expires), ViewCount: v.Views,
	}
	if v.Owner != nil {
		tail.Owner = &userBody{v.Owner.Number, v.Owner.Name}
	}
	before, after := string(web.EncodeJSON(head)), string(web.EncodeJSON(tail))
	return c.respondWithStreamedContent(`{"ok":true,"paste":`+before[:len(before)-1]+`,"content":`, v.Content, ","+after[1:]+"}")
}

// textType is the Content-Type with which the endpoint raw.php sends a paste.
const textType = "text/plain; charset=utf-8"

// serveRawPaste responds with nothing but the content. It ignores Range and conditional headers, because a client
// that got only part of a burn-after-reading note could not ask for the rest.
func (c *call) serveRawPaste() error {
	v, err := c.readAndCountView(textType)
	if v == nil {
		return err
	}
	defer v.Close()
	h := c.w.Header()
	h.Set("Content-Type", textType)
	h.Set("Content-Length", strconv.Itoa(len(v.Content)))
	c.w.WriteHeader(http.StatusOK)
	_, _ = c.w.Write(v.Content) // fails only if the connection is broken
	return nil
}

func (c *call) createPaste() error {
	in := c.fields.newParser()
	n := in.parseNewNote(c.settings.ContentMaxBytes)
	in.fail(c.rejectProtections())
	if in.err != nil {
		return in.err
	}

	var made meta.Note
	first, err := c.once(n.Content, func() (err error) {
		made, err = c.service().Notes.CreateNote(c.r.Context(), c.caller, n)
		return err
	})
	if first != nil {
		made = meta.Note{Hash: first.ID, Code: first.Code}
	}
	return c.respond(pasteMade{true, made.Hash, c.noteURL(made.Hash), c.shortURL(made.Code)}, err)
}

func (c *call) editPaste() error {
	in := c.fields.newParser()
	hash, e := in.parseNoteEdit(c.settings.ContentMaxBytes)
	in.fail(c.rejectProtections())
	if in.err != nil {
		return in.err
	}

	var content []byte
	if e.Content != nil {
		content = *e.Content
	}
	first, err := c.once(content, func() error {
		if err := c.rejectBurnOnEdit(hash); err != nil {
			return err
		}
		_, err := c.service().Notes.EditNote(c.r.Context(), c.caller, hash, e)
		return err
	})
	if first != nil { // an administrator may have lost the role since
		err = c.service().Notes.CheckManaged(c.r.Context(), c.caller, hash)
	}
	return c.respond(pasteEdited{true, hash, c.noteURL(hash)}, err)
}

// rejectProtections returns an error if a write requests a protection under another API's name, or outside the body.
func (c *call) rejectProtections() error {
	applied := []string{"password", "burn_after_read", "privacy", "expiry"}
	inBody := slices.DeleteFunc(slices.Clone(applied), func(name string) bool {
		v := c.fields[fieldName(name)]
		return !formfields.RequestsProtection(name, v.text+string(v.raw))
	})
	// A client may edit a paste by sending back its response, in which expire_at only describes the paste.
	if c.fields.hasValue("hash") && c.fields.hasValue("created_at") {
		applied = append(applied, "expire_at")
	}
	if err := rejectBodyProtections(c.r.Header.Get("Content-Type"), c.raw, applied); err != nil {
		return err
	}
	// X-Paste-Password opens an existing paste, and clients may send it with every request.
	if c.fields.hasValue("hash") || c.fields.hasValue("password") {
		inBody = append(inBody, "X-Paste-Password")
	}
	return formfields.RejectProtections(c.r, inBody...)
}

// rejectBurnOnEdit returns an error if an edit turns on burn_after_read, which only a new paste can have.
func (c *call) rejectBurnOnEdit(hash string) error {
	if !c.fields.newParser().parseBool("burn_after_read", false) {
		return nil
	}
	n, err := c.service().Notes.CheckNote(c.r.Context(), notes.NoteReader{Caller: c.caller}, hash)
	if err == nil && !n.Burn {
		return formfields.UnsupportedProtectionError("burn_after_read")
	}
	return err
}

func (c *call) deletePaste() error {
	in := c.fields.newParser()
	hash := in.parseNoteID()
	if in.err != nil {
		return in.err
	}
	err := c.service().Notes.DeleteNote(c.r.Context(), c.caller, hash)
	return c.respond(pasteDeleted{true, true}, err)
}
