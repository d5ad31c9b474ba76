package api

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/node/service/notes"
	"ringbin/testcluster/testenv"
)

// newNote creates a PasteWizard paste, and returns the paths of its page and of its editor.
func (d *desk) newNote(fields map[string]string) (page, editor string) {
	d.t.Helper()
	body, err := json.Marshal(fields)
	if err != nil {
		d.t.Fatal(err)
	}
	a := request(d.t, http.MethodPost, d.base+"/api/v1/paste_create.php", string(body), "Content-Type", "application/json", "Authorization", "Bearer "+d.keys["writer"])
	hash := d.find(a, `"hash":"(\w+)"`)
	return "/p/" + hash, "/dashboard/files/note/" + hash + "/edit"
}

func TestOwnerEditsAPaste(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	formOf := func(editor string) []string {
		return slices.Clip(append(b.hiddenOf(b.get(editor, b.cookie), `value="save"`), "do", "save"))
	}

	for _, tt := range []struct{ stored, typed, want string }{
		{"a\nb", "a\r\nc", "a\nc"},
		{"a\r\nb", "a\r\nc", "a\r\nc"},
		{"a\r\nb\nc\r", "a\r\nb\r\nc\r\n", "a\r\nb\nc\r"},
	} {
		page, editor := b.newNote(map[string]string{"content": tt.stored})
		b.fill(http.StatusSeeOther, editor, append(formOf(editor), "title", "new", "content", tt.typed)...)
		if got := b.get(page+"?raw=1", "").body; got != tt.want {
			t.Errorf("%q became %q, want %q", tt.stored, got, tt.want)
		}
	}

	page, editor := b.newNote(map[string]string{"content": "first", "password": "open sesame", "expiry": "1d"})
	read := func() (expires int64, password string) {
		n, err := b.n.Service().Notes.CheckNote(t.Context(), notes.NoteReader{Caller: b.caller(b.cookie)}, strings.TrimPrefix(page, "/p/"))
		if err != nil {
			t.Fatal(err)
		}
		return n.Expires, n.Password
	}
	expires, password := read()
	old := formOf(editor)
	b.wantText(b.fill(http.StatusBadRequest, editor, append(old, "title", strings.Repeat("x", 256), "content", "typed")...), "too long", "typed")
	b.fill(http.StatusBadRequest, editor, append(old, "content", "")...)
	b.fill(http.StatusSeeOther, editor, append(old, "content", "second")...)
	b.wantText(b.fill(http.StatusConflict, editor, append(old, "content", "third")...), "The text was changed to", "second", "third")
	b.shows(page, "second", "Views 1")
	if e, p := read(); e != expires || p != password || e == 0 {
		t.Errorf("the edit changed the expiry from %d to %d, or the password", expires, e)
	}
}

func TestWhoEditsAPaste(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	stranger, _ := b.asGuest()
	for _, tt := range []struct {
		name, cookie string
		fields       map[string]string
		status       int
	}{
		{"the owner", b.cookie, map[string]string{"content": "classified"}, http.StatusOK},
		{"a stranger", stranger.cookie, map[string]string{"content": "classified"}, http.StatusNotFound},
		{"a key that only reads", b.login("reader"), map[string]string{"content": "classified"}, http.StatusForbidden},
		{"burn after reading", b.cookie, map[string]string{"content": "classified", "burn_after_read": "1"}, http.StatusConflict},
		{"encrypted", b.cookie, map[string]string{"content": sealed}, http.StatusConflict},
	} {
		page, editor := b.newNote(tt.fields)
		mayEdit := tt.status == http.StatusOK
		if strings.Contains(b.get(page, tt.cookie).body, `href="`+editor+`"`) != mayEdit {
			t.Errorf("%s: the paste's page must link to the editor: %t", tt.name, mayEdit)
		}
		if a := b.get(editor, tt.cookie); a.status != tt.status || strings.Contains(a.body, "classified") != mayEdit {
			t.Errorf("%s: the editor is %d %s", tt.name, a.status, a.body)
		}
		if a := b.post(editor, "do=save&content=changed", tt.cookie); (a.status == http.StatusSeeOther) != mayEdit {
			t.Errorf("%s: saving gives %d", tt.name, a.status)
		}
	}
}

func TestPasteIsEditedInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newReader(t)
	const text = "\n</textarea> &amp;\n"
	page, _ := r.newNote(map[string]string{"content": text, "title": "plan"})
	r.logIn()

	r.open(page)
	r.step("paste-editor", chromedp.Click(`[href$="/edit"]`), chromedp.WaitVisible("#content"))
	r.eval(`document.getElementById("content").value += "more"`)
	r.do("save", chromedp.Click("[value=save]"), chromedp.WaitVisible("#outcome"))
	if got := r.get(page+"?raw=1", "").body; got != text+"more" {
		t.Errorf("the paste is %q", got)
	}
}
