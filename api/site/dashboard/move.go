package dashboard

import (
	"cmp"
	"net/url"
	"path"
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/site/internal/places"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// moveForm is a submitted form that moves or renames files and folders.
type moveForm struct {
	Names []string
	Field string // the name of the field with the destination
	base  string // the folder in which a path begins

	isRename bool // the form asks for a new name, and not for a destination
}

// destination is one meaning of what the user has typed.
type destination struct {
	Path     string // the folder into which the items move, or the new name of the only item
	IsName   bool
	IsNew    bool // the folder that gets the items does not exist yet
	IsMerger bool // a folder gets the name of an existing one
}

// FormValue identifies the destination among the choices for one text.
func (to destination) FormValue() string {
	if to.IsName {
		return "name:" + encodedName(to.Path)
	}
	return "folder:" + encodedName(to.Path)
}

// Folder returns the folder that gets the items.
func (to destination) Folder() string {
	if to.IsName {
		return parentFolder(to.Path)
	}
	return to.Path
}

func (to destination) renames(names []string) (all []meta.Rename) {
	for _, name := range names {
		r := meta.Rename{From: name, To: to.Path}
		if !to.IsName {
			r.To += baseName(name)
		}
		if r.To != r.From {
			all = append(all, r)
		}
	}
	return all
}

// moveQuestion is the page that asks what a destination means, or whether files may become public.
type moveQuestion struct {
	moveForm

	Bucket  string
	Choices []destination
	Plan    objects.Moved // of the only choice, if it publishes files
	Back    string
}

// Terms returns what the user agrees to by publishing the files.
func (q moveQuestion) Terms() forms.Terms { return publicationTerms(q.Plan) }

func publicationTerms(plan objects.Moved) forms.Terms {
	return forms.Terms{{Name: "published", Statement: "The move would make " + site.Pluralize(plan.Published, "file", "files") + " public"}}
}

// moveSelected moves the ticked files and folders to the destination in the form field "to".
func (d *Dashboard) moveSelected(v *forms.Visit) error {
	_, err := d.move(v, moveForm{Names: selectedNames(v), Field: "to", base: requestedFolder(v)})
	return err
}

// move carries out a form, or asks a question about it. It returns the renames that it has finished.
func (d *Dashboard) move(v *forms.Visit, f moveForm) ([]meta.Rename, error) {
	found, _, err := d.selectedFiles(v, f.Names, 1)
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, v.Unchanged("Nothing was moved. " + describeMissing(f.Names))
	}

	question := moveQuestion{moveForm: f, Bucket: v.Params.ByName("name"), Back: v.Next}
	choices, isCertain, err := d.readDestination(v, f)
	if err != nil {
		return nil, err
	}
	if !isCertain {
		question.Choices = choices
		return nil, v.Show("move", "Move or rename", question)
	}

	to := choices[0]
	m := objects.Move{Bucket: question.Bucket, Renames: to.renames(f.Names)}
	if len(m.Renames) == 0 {
		return nil, v.Unchanged("Nothing was moved, because the destination is the same as the present place")
	}
	plan, err := d.s.Objects.CheckMove(v.R.Context(), v.Caller, m) // a refused move must not revoke a share
	if err != nil {
		return nil, explainNameError(err)
	}
	if plan.Published > 0 && (v.Field("publish") == "" || v.Check(publicationTerms(plan)) != nil) {
		question.Choices, question.Plan = choices, plan
		return nil, v.Show("move", "Move to a public folder", question)
	}

	m.MayPublish = plan.Public > 0 // without the share of their old folder, files that were public count as published
	if err := d.runMove(v, m, to, plan.Missing); err != nil {
		return nil, err
	}
	return m.Renames, nil
}

// readDestination returns what the typed destination can mean. If isCertain is set, there is one choice, and no need to ask.
func (d *Dashboard) readDestination(v *forms.Visit, f moveForm) (choices []destination, isCertain bool, err error) {
	text := v.Field(f.Field)
	if text == "" {
		return nil, false, invalidFormError("Enter a folder or a new name. The top of the bucket is /", nil)
	}
	p, err := d.parsePlace(v, text, f.base)
	if err != nil {
		return nil, false, err
	}

	choices = []destination{{Path: p.Folder, IsNew: !p.Exists}}
	isCertain = p.Exists || p.IsAbsolute && p.Name == ""
	if len(f.Names) == 1 && p.Name != "" {
		rename, err := d.readNewName(v, f.Names[0], text, p)
		if err != nil {
			return nil, false, err
		}
		if !p.Exists && f.meansName(rename, p) {
			return []destination{rename}, true, nil
		}
		choices, isCertain = append(choices, rename), false
	}
	if !isCertain && !p.Exists {
		if top, err := d.parsePlace(v, text, ""); err == nil && top.Exists {
			choices = append(choices, destination{Path: top.Folder})
		}
	}

	for _, to := range choices {
		if to.FormValue() == v.Field("choice") {
			return []destination{to}, true, nil
		}
	}
	return choices, isCertain, nil
}

// readNewName reads a text as the new name of an item. Without a slash, the item stays in its folder, which in the results
// of a search is not that of the page.
func (d *Dashboard) readNewName(v *forms.Visit, item, text string, p places.Place) (to destination, err error) {
	if !strings.Contains(text, "/") {
		if p, err = d.parsePlace(v, text, parentFolder(item)); err != nil {
			return destination{}, err
		}
	}
	if strings.HasSuffix(item, "/") {
		return destination{Path: p.Folder, IsName: true, IsNew: !p.ParentExists, IsMerger: p.Exists}, nil
	}
	return destination{Path: p.Parent + p.Name, IsName: true, IsNew: !p.ParentExists}, nil
}

// meansName reports whether a text that matches no folder is a new name beyond doubt.
func (f moveForm) meansName(to destination, p places.Place) bool {
	looksLikeFile := !strings.HasSuffix(to.Path, "/") && path.Ext(p.Name) != ""
	return p.IsAbsolute || !to.IsNew && (f.isRename || looksLikeFile)
}

// runMove carries out a checked move, and sets the outcome.
func (d *Dashboard) runMove(v *forms.Visit, m objects.Move, to destination, missing []string) error {
	var names []string
	for _, r := range m.Renames {
		if !slices.Contains(missing, r.From) {
			names = append(names, r.From)
		}
	}
	b, err := d.enterBucket(v)
	if err != nil {
		return err
	}
	if err := d.unshareFolders(v, names); err != nil {
		return err
	}

	moved, err := d.s.Objects.Move(v.R.Context(), v.Caller, m)
	preserveErr := d.preserveEmptiedSharedFolders(v, names) // a partial failure can empty a folder too
	if err != nil || preserveErr != nil {
		return partialFailureError("moved", int(moved.Files), cmp.Or(err, preserveErr))
	}
	if moved.Files+moved.Folders == 0 {
		return v.Unchanged("Nothing was moved. " + describeMissing(moved.Missing))
	}

	sentences := append([]string{describeMove(m, to, moved)}, describeMoveEffects(moved)...)
	if hasSharedFolder(b.Bucket, names) {
		sentences = append(sentences, "Sharing has ended for the old name")
	}
	sentences = append(sentences, d.describeFolderMove(v, b, names)...)
	return v.Done(strings.Join(sentences, ". "))
}

func describeMove(m objects.Move, to destination, moved objects.Moved) string {
	items := describeCount(moved.Files, moved.Folders)
	if !to.IsName {
		return "Moved " + items + " to " + cmp.Or(to.Path, "the top of "+m.Bucket)
	}

	r := m.Renames[0]
	text := "Moved " + r.From + " to " + r.To
	if parentFolder(r.From) == parentFolder(r.To) {
		text = "Renamed " + baseName(r.From) + " to " + baseName(r.To)
	}
	if r.IsFolder() && moved.Files > 0 {
		text += " (" + items + ")"
	}
	return text
}

func describeMoveEffects(moved objects.Moved) (sentences []string) {
	files := func(n int64) string { return site.Pluralize(n, "file", "files") }
	if moved.Public > 0 {
		sentences = append(sentences, "Anyone can read "+files(moved.Public)+" there")
	}
	if moved.Expiring > 0 {
		sentences = append(sentences, "A lifecycle rule will expire "+files(moved.Expiring)+" there")
	}
	if moved.WithVersions > 0 {
		sentences = append(sentences, "The old versions of "+files(moved.WithVersions)+" stay under the earlier name")
	}
	if len(moved.Missing) > 0 {
		sentences = append(sentences, describeMissing(moved.Missing))
	}
	return sentences
}

// renameBucketFile renames the file of the page, and then opens it under its new name.
func (d *Dashboard) renameBucketFile(v *forms.Visit) error {
	o, err := d.findPageFile(v)
	if storage.KindOf(err) == storage.KindNotFound {
		return leaveMissingFile(v, "Nothing was renamed")
	}
	if err != nil {
		return err
	}
	if !v.Edits().Has("name", "The name", baseName(o.Key)) {
		return v.Unchanged("The name is unchanged")
	}

	done, err := d.move(v, moveForm{Names: []string{o.Key}, Field: "name", base: parentFolder(o.Key), isRename: true})
	if len(done) > 0 {
		v.Next = bucketFilePath(o.Bucket, done[0].To)
	}
	return err
}

// earlierVersionsPath returns the path of the versions that a move has left under an earlier name of o, or "".
func earlierVersionsPath(o objects.Object, earlier string) string {
	if earlier == "" || earlier == o.Key {
		return ""
	}
	return versionsPath(o.Bucket) + "?" + url.Values{"file": {earlier}}.Encode()
}

// EarlierPath is [earlierVersionsPath] for a row in the list of versions.
func (o version) EarlierPath() string { return earlierVersionsPath(o.Object, o.Earlier.Key) }
