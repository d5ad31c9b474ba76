// Package deletion words what a deletion does. Every delete form shows a [Promise], and its handler either keeps that
// promise or refuses.
package deletion

import (
	"cmp"
	"strconv"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/undo"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Promise is what a delete form tells the user. Without an Outlook, the deletion is final.
type Promise struct {
	undo.Outlook

	Subject string // what is deleted, such as Quote(name) or "the selected files"
	Basis   string // identifies what Subject stands for, if that can change; see [forms.Term]
	Changed string // what to say if Basis has changed; "": name the present Subject
	List    string // the name of the page that undoes it

	History *History // of files in a bucket; nil for other items
}

// History is what a permanent deletion of files removes besides their present content.
type History struct {
	meta.HistoryCount

	IsCut    bool // there may be more
	IsFolder bool // the selection has a folder
}

func (h *History) describeVersions() string {
	text := site.Pluralize(h.OldVersions, "old version", "old versions")
	if h.IsCut {
		text = "at least " + text
	}
	if h.Earlier > 0 {
		text += " (" + site.FormatCount(h.Earlier) + " under an earlier name)"
	}
	return text
}

func (h *History) terms() forms.Terms {
	if h == nil {
		return nil
	}
	return forms.Terms{{Name: "deleted_versions", Statement: "A permanent deletion would now include " + h.describeVersions()}}
}

// note says where a permanent deletion ends.
func (h *History) note(list string) string {
	switch {
	case h == nil:
		return ""
	case h.IsFolder:
		return "That includes the earlier contents of these files. Files that were deleted or moved away earlier keep theirs, under " + Quote(list)
	}
	return "That includes earlier contents, but not those of another file that had the same name"
}

// The values of the field with which the user asks for a permanent deletion. Erasing versions has a value of its own,
// so that only a form that has announced it can ask for it.
const (
	permanentField = "permanently"
	withoutUndo    = "1"
	withVersions   = "versions"
)

// Quote returns the subject for an item with a name.
func Quote(name string) string { return "“" + name + "”" }

// ForItem returns the promise for an upload, a paste, a note or a bin.
func ForItem(name string, o undo.Outlook) Promise {
	p := Promise{Outlook: o, Subject: Quote(name), List: "Recently deleted"}
	if o.Filenames > 1 {
		p.Subject += ", and the same content under " + site.Pluralize(int64(o.Filenames-1), "other filename", "other filenames")
	}
	if o.Filenames > 0 {
		p.Basis = strconv.Itoa(o.Filenames)
	}
	return p
}

// FinalForm returns the form for a deletion that is final in any case, and whose handler checks no terms.
func FinalForm(subject, action string) *site.DeleteForm {
	p := Promise{Subject: subject}
	return &site.DeleteForm{Action: action, Do: "delete", Subject: subject, Statement: p.statement(), IsFinal: true}
}

// Form returns the form that shows the promise. `do` names its handler.
func (p Promise) Form(v *forms.Visit, do string) *site.DeleteForm {
	f := &site.DeleteForm{
		Do: do, Subject: p.Subject, Statement: p.statement(), Terms: append(p.terms(), p.History.terms()...).Fields(), IsFinal: p.IsFinal(),
		IsOpen: v.FieldOr(do, "do", "") != "",
	}
	if !p.MayErase || p.IsFinal() {
		return f
	}

	f.Option = site.DeleteOption{Value: p.permanentValue(), Label: "Delete permanently instead, without undo", Note: p.History.note(p.List)}
	if p.History != nil && p.History.OldVersions > 0 {
		f.Option.Label = "Delete permanently instead, with " + p.History.describeVersions()
	}
	f.Option.IsChosen = v.FieldOr(do, permanentField, "") == f.Option.Value
	return f
}

func (p Promise) permanentValue() string {
	if p.Versioning != meta.VersionsNever {
		return withVersions
	}
	return withoutUndo
}

func (p Promise) terms() forms.Terms {
	terms := forms.Terms{{Name: "deletion", Statement: p.statement()}}
	if p.Basis != "" {
		terms = append(terms, forms.Term{Name: "deleted", Statement: cmp.Or(p.Changed, "You would now delete "+p.Subject), Basis: p.Basis})
	}
	return terms
}

func (p Promise) statement() string {
	switch {
	case p.IsFinal():
		return "This cannot be undone"
	case p.Versioning == meta.VersionsEnabled:
		return "Deleted files are kept as old versions, which can be restored. They count toward the owner’s quota until they are deleted permanently"
	case p.Versioning == meta.VersionsSuspended && p.Period == 0:
		return "Files that were written while versioning was enabled are kept as old versions. For all others, this cannot be undone"
	case p.Versioning == meta.VersionsSuspended:
		return "Files that were written while versioning was enabled are kept as old versions. " + p.undoSentence("for "+p.span())
	case p.Expires != 0:
		return p.undoSentence("until it expires on "+site.FormatDate(p.Expires)) + p.losses()
	}
	return p.undoSentence("for "+p.span()) + p.losses()
}

func (p Promise) span() string { return site.FormatDuration(p.Period.Milliseconds()) }

func (p Promise) undoSentence(when string) string {
	if !p.MayUndo {
		return "The owner can undo this " + when + ", after logging in with full access"
	}
	return "You can undo this " + when + ", under " + Quote(p.List)
}

// losses returns the sentences about what would not return with an upload.
func (p Promise) losses() (text string) {
	if p.MoreFilenames {
		text += ". Only its first " + site.FormatCount(int64(p.Filenames)) + " filenames would return"
	}
	if p.Renews {
		text += ". Its automatic renewal would not return"
	}
	return text
}

// Accept checks a submitted form against the present promise, before anything is deleted.
func (p Promise) Accept(v *forms.Visit) (Accepted, error) {
	const op = "deletion.Accept"
	if err := v.Check(p.terms()); err != nil {
		return Accepted{}, err
	}

	asked := v.Field(permanentField)
	switch {
	case asked == "" || p.IsFinal():
		return Accepted{promise: p, MustErase: p.IsFinal() && p.MayErase}, nil
	case p.HasLock:
		return Accepted{}, &storage.Error{
			Op: op, Kind: storage.KindForbidden,
			Text: "Nothing was deleted, because this bucket has object lock. Delete the file as usual, then its unlocked versions under " + Quote(p.List),
		}
	case !p.MayErase:
		return Accepted{}, &storage.Error{Op: op, Kind: storage.KindForbidden, Text: "You may not delete this permanently, so nothing was deleted"}
	case asked != p.permanentValue():
		return Accepted{}, &storage.Error{Op: op, Kind: storage.KindConflict, Text: "The bucket’s versioning has changed, so nothing was deleted. Review the form, and submit it again"}
	}

	if err := v.Check(p.History.terms()); err != nil {
		return Accepted{}, err
	}
	return Accepted{promise: p, MustErase: true}, nil
}

// Accepted is a promise that a handler has to keep.
type Accepted struct {
	// MustErase is set if the handler must leave nothing to restore. A final deletion needs that too, because undo may have
	// an earlier record of the item.
	MustErase bool

	promise Promise
}

// Subject returns what the promise is about.
func (a Accepted) Subject() string { return a.promise.Subject }

// Outcome returns the message for a deletion of `deleted`, such as "3 files", that has erased `versions` old versions.
// `now` is in Unix milliseconds.
func (a Accepted) Outcome(deleted string, versions, now int64) string {
	p, done := a.promise, "Deleted "+deleted
	switch {
	case versions > 0:
		return done + " permanently, with " + site.Pluralize(versions, "old version", "old versions")
	case a.MustErase || p.IsFinal():
		return done + " permanently"
	case p.Versioning != meta.VersionsNever:
		return done + ". " + p.statement()
	case p.Expires != 0:
		return done + ". " + p.undoSentence("until "+site.FormatDate(p.Expires))
	}
	return done + ". " + p.undoSentence("until "+site.FormatDate(now+p.Period.Milliseconds()))
}
