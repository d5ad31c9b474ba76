package forms

import (
	"net/url"
	"slices"
	"strings"
	"testing"

	"ringbin/api/site"
	"ringbin/storage"
)

func editsOf(shown, typed string) *Edits {
	return NewEdits(url.Values{"name": {typed}, "was_name": {site.Fingerprint(shown)}})
}

func TestEditsOfText(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		shown, typed, current string
		applied, conflict     bool
		refilled              string
	}{
		{"a", "a", "a", false, false, "a"},
		{"a", "a", "theirs", false, false, "theirs"},
		{"a", "mine", "a", true, false, "mine"},
		{"a", "", "a", true, false, ""},
		{"a", "same", "same", false, false, "same"},
		{"a", "mine", "theirs", true, true, "mine"},
		{"a\nb\x00\xff", "a\r\nb\uFFFD\uFFFD", "theirs", false, false, "theirs"},
	} {
		edits := editsOf(tt.shown, tt.typed)
		applied := edits.Has("name", "The name", tt.current)
		isConflict := edits.Err() != nil && storage.KindOf(edits.Err()) == storage.KindConflict
		if applied != tt.applied || isConflict != tt.conflict || edits.Text("name", tt.current) != tt.refilled {
			t.Errorf("%+v: applied %t, error %v, refilled %q", tt, applied, edits.Err(), edits.Text("name", tt.current))
		}
	}
}

func TestOnlyAReportedConflictMayBeOverwritten(t *testing.T) {
	t.Parallel()
	edits := editsOf("a", "mine")
	if got := edits.Shown("name", "theirs"); got != site.ShownText("name", "a") {
		t.Errorf("after a refusal for another reason: %s", got)
	}

	edits.Has("name", "The name", "theirs")
	if _, message := ExplainError(edits.Err()); !strings.Contains(message, "The name was changed to “theirs”") {
		t.Errorf("message: %s", message)
	}
	if got := edits.Shown("name", "theirs"); got != site.ShownText("name", "theirs") {
		t.Errorf("after the conflict: %s", got)
	}
}

func TestEditsOfCheckboxes(t *testing.T) {
	t.Parallel()
	edits := NewEdits(url.Values{
		"kept": {"1"}, "was_kept": {"1"}, "was_cleared": {"1"},
		"scope": {"read", "write", "list"}, "was_scope": {"", "read", "write", "delete"},
	})
	if edits.HasTick("kept", false) || edits.Tick("kept", false) {
		t.Error("an unedited checkbox reverts a later change")
	}
	if !edits.HasTick("cleared", true) || edits.HasTick("cleared", false) {
		t.Error("a cleared checkbox is not applied exactly where it makes a difference")
	}

	// Another request has removed "write" and added "admin".
	if got := edits.Ticks("scope", []string{"read", "delete", "admin"}); !slices.Equal(got, []string{"read", "admin", "list"}) {
		t.Errorf("scopes: %q", got)
	}
}

func TestTerms(t *testing.T) {
	t.Parallel()
	shown := Terms{{Name: "account", Statement: "You are Ann", Basis: "1"}, {Name: "price", Statement: "It costs $3"}}
	sent := url.Values{"term_account": {shown[0].Fingerprint()}, "term_price": {shown[1].Fingerprint()}}
	if err := shown.Check(sent); err != nil {
		t.Fatal(err)
	}

	_, message := ExplainError(Terms{shown[0], {Name: "price", Statement: "It costs $30"}}.Check(sent))
	if !strings.Contains(message, "It costs $30") || strings.Contains(message, "Ann") {
		t.Errorf("message: %s", message)
	}
	if (Terms{{Name: "account", Statement: "You are Ann", Basis: "2"}}).Check(sent) == nil {
		t.Error("another account of the same name was accepted")
	}
}

func TestPagesOfAList(t *testing.T) {
	t.Parallel()
	all := []int{1, 2, 3, 4, 5}
	var seen []int
	for link := "/bins?q=a&page=7"; link != ""; {
		u, err := url.Parse(link)
		if err != nil || u.Query().Get("q") != "a" || u.Query().Get("page") != "7" {
			t.Fatalf("%s has lost another parameter: %v", link, err)
		}

		list := PageOf(PositionAt(u.Path, u.Query(), "keys", 2), all)
		if list.Pager.Total != 5 || !list.Pager.IsPart() {
			t.Errorf("%s: %+v", link, list.Pager)
		}
		seen = append(seen, list.Items...)
		link = list.Pager.Next
	}
	if !slices.Equal(seen, all) {
		t.Errorf("the pages have %v", seen)
	}
}
