package meta

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"ringbin/storage"
)

// The senders of commands in the tests of undo. Each has a full-access key.
var (
	asAnn = Header{Actor: Actor{Account: "ann", Key: "ann-login"}}
	asBob = Header{Actor: Actor{Account: "bob", Key: "bob-login"}}
)

// inOne selects all changes in the bucket of newUndoWorld.
var inOne = Selection{Kind: InBucket, Bucket: "one"}

// newUndoWorld returns a cluster with undo, in which ann owns the bucket "one".
func newUndoWorld(t *testing.T) *world {
	t.Helper()
	w := newCluster(t)
	w.setUpUndo()
	return w
}

func (w *world) setUpUndo() {
	w.t.Helper()
	w.must(w.raise(Level7))
	w.must(SetSettings{Patch: SettingsPatch{Undo: new(true)}})
	w.must(CreateAccount{ID: "bob", Email: "bob@example.org"})
	for _, h := range []Header{asAnn, asBob} {
		w.must(CreateKey{ID: h.Actor.Key, Account: h.Actor.Account, API: "hashbin", Name: "laptop", Hash: sha256.Sum256([]byte(h.Actor.Key))})
	}
	w.must(CreateBucket{Name: "one", Account: "ann"})
}

func inPerson(h Header) Client {
	c := clientOfActor(h.Actor)
	c.Rights, c.InPerson = OwnerRights, true
	return c
}

func (w *world) deleteAs(h Header, names ...string) {
	w.t.Helper()
	c := DeleteObjects{Bucket: "one"}
	for _, name := range names {
		c.Objects = append(c.Objects, ObjectDeletion{Key: name})
	}
	done := valueOf[ObjectsDeleted](w.t, w.mustAs(h, c))
	equal(w.t, "refused deletions", len(done.Refused), 0)
}

// current returns the current object of a name in the bucket "one", or the zero value.
func (w *world) current(name string) Object {
	w.t.Helper()
	s, err := w.f.Object("one", name, "", w.now)
	if err != nil {
		w.t.Fatal(err)
	}
	if !s.Found {
		return Object{}
	}
	return s.Object
}

func (w *world) changePage(h Header, q Selection, limit int) ChangePage {
	w.t.Helper()
	page, err := w.f.Changes(inPerson(h), q, limit)
	if err != nil {
		w.t.Fatal(err)
	}
	return page
}

// changes describes the list of changes, such as "2-1~ by ann-login" for two deletions and an overwrite.
func (w *world) changes(h Header, q Selection) string {
	w.t.Helper()
	var all []string
	for _, c := range w.changePage(h, q, 100).Changes {
		text := fmt.Sprintf("%d-%d~ by %s", c.Deleted, c.Overwritten, c.By.Key)
		if c.By.Undo {
			text += " undo"
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

// restorations reads all pages, which are small so that every test crosses their ends.
func (w *world) restorations(h Header, q Selection) (all []Restoration) {
	w.t.Helper()
	for after := ""; ; after = all[len(all)-1].Name {
		page, err := w.f.Restorations(inPerson(h), q, after, 2, w.now)
		if err != nil {
			w.t.Fatal(err)
		}
		all = append(all, page.Restorations...)
		if !page.More {
			return all
		}
	}
}

// prospects describes what an undo would do.
func (w *world) prospects(h Header, q Selection) string {
	w.t.Helper()
	var all []string
	for _, p := range w.restorations(h, q) {
		all = append(all, p.Name+" "+string(p.Prospect))
	}
	return strings.Join(all, ", ")
}

func (w *world) onlyRestoration(h Header, q Selection) Restoration {
	w.t.Helper()
	all := w.restorations(h, q)
	if len(all) != 1 {
		w.t.Fatalf("%d names to restore: %+v", len(all), all)
	}
	return all[0]
}

// restoration prepares a restoration as a node does, and returns its last command.
func (w *world) restoration(h Header, q Selection, p Restoration) Command {
	w.t.Helper()
	var parts []Part
	if p.Parts > 0 {
		var err error
		if parts, err = w.f.DisplacedParts(p.Record); err != nil {
			w.t.Fatal(err)
		}
	}

	if q.Kind != InBucket {
		for _, v := range parts {
			w.mustAs(h, RestoreBinVersion{Record: p.Record, Number: v.Number, Receipts: w.proof(v.CID)})
		}
		return RestoreItem{Record: p.Record, Receipts: w.proof(p.Content), Replaces: p.FilenameFrom}
	}

	c := RestoreObject{Record: p.Record, Bucket: q.Bucket, Match: p.Match, Receipts: w.proof(p.Content), Private: p.StaysPrivate}
	if p.Parts > 0 {
		c.Upload, c.Revision = fmt.Sprint("restored", w.ids), uint64(p.Parts)
	}
	for _, part := range parts {
		w.mustAs(h, RestorePart{Record: p.Record, Bucket: q.Bucket, Upload: c.Upload, Number: part.Number, Receipts: w.proof(part.CID), Private: p.StaysPrivate})
	}
	return c
}

// undo restores all that is restorable, and returns how many names that is.
func (w *world) undo(h Header, q Selection) (restored int) {
	w.t.Helper()
	for _, p := range w.restorations(h, q) {
		if p.Prospect == Restorable {
			w.mustAs(h, w.restoration(h, q, p))
			restored++
		}
	}
	return restored
}

// undoRows returns the number of rows in all tables of undo.
func (w *world) undoRows() int {
	w.t.Helper()
	return w.rows(tableDisplaced) + w.rows(tableUndoLogs) + w.rows(tablePartLists) + w.rows(tableKeptParts)
}

func (w *world) partCIDs(name string) []storage.CID {
	w.t.Helper()
	s, err := w.f.ObjectParts("one", name, "", w.now)
	if err != nil {
		w.t.Fatal(err)
	}
	return s.Parts
}

func goldenUndoCommands() []Command {
	id, receipts := RecordID{Owner: "acc_1", Row: []byte{1, 2}}, goldenLateReceipts()
	return []Command{
		RestoreObject{
			Record: id, Bucket: "photos", Match: ObjectMatch{Absent: true, ETag: "e", If: goldenConditions()}, Receipts: receipts, Upload: "upload1", Revision: 300, Overhead: 32,
		},
		RestorePart{Record: id, Bucket: "photos", Upload: "upload1", Number: 300, Receipts: receipts},
		RestoreBucket{Record: id, Name: "photos"},
		RestoreItem{Record: id, Receipts: receipts, Replaces: new(sized(5, 'x'))},
		RestoreBinVersion{Record: id, Number: 300, Receipts: receipts},
		ForgetDisplaced{
			Kind: InBucket, Bucket: "photos", Prefix: "2026/", Exact: true, Since: testStart, Until: testStart + 1, By: &Author{"acc_1", "key_1", true}, Resume: []byte{1}, After: "2026/a",
			Erased: true,
		},
		SetBucketUndo{Name: "photos", Off: true},
	}
}
