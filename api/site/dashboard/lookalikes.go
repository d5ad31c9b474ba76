package dashboard

import (
	"strings"

	"golang.org/x/text/unicode/norm"

	"ringbin/api/site/forms"
	"ringbin/node/service/objects"
	"ringbin/storage"
)

// lookAlikes has the names that differ from another one only in their Unicode normalization, each with a word for its
// form. S3 compares names by their bytes, so these are separate files or folders, which a browser shows identically.
type lookAlikes map[string]string

func findLookAlikes(names []string) lookAlikes {
	found, firstSpelling := lookAlikes{}, map[string]string{}
	for _, name := range names {
		composed := norm.NFC.String(name)
		first, isKnown := firstSpelling[composed]
		if !isKnown {
			firstSpelling[composed] = name
		} else if first != name {
			found[first] = unicodeForm(first)
			found[name] = unicodeForm(name)
		}
	}
	return found
}

func unicodeForm(name string) string {
	switch {
	case norm.NFC.IsNormalString(name):
		return "composed"
	case norm.NFD.IsNormalString(name):
		return "decomposed"
	}
	return "mixed"
}

// findFolderLookAlikes returns the look-alikes among a page's rows. Two spellings may sort far apart, so a page that
// shows only a part of its folder also looks up the other spelling of each name.
func (d *Dashboard) findFolderLookAlikes(v *forms.Visit, page *folderPage) (lookAlikes, error) {
	var names []string
	for _, r := range page.Items {
		names = append(names, r.Name)

		other := otherSpelling(r.Name)
		if other == r.Name || !page.Pager.IsPart() {
			continue
		}
		exists, err := d.isListed(v, page.Name, page.Folder+other)
		if err != nil {
			return nil, err
		}
		if exists {
			names = append(names, other)
		}
	}
	return findLookAlikes(names), nil
}

// otherSpelling decomposes a composed name, and composes any other.
func otherSpelling(name string) string {
	if norm.NFC.IsNormalString(name) {
		return norm.NFD.String(name)
	}
	return norm.NFC.String(name)
}

// isListed reports whether the visitor can list a file, or a folder if the key ends with a slash.
func (d *Dashboard) isListed(v *forms.Visit, bucket, key string) (bool, error) {
	found, err := d.s.Objects.List(v.R.Context(), v.Caller, objects.List{Bucket: bucket, Prefix: key, Limit: 1, Brief: true})
	isUnlistable := storage.KindOf(err) == storage.KindForbidden || storage.KindOf(err) == storage.KindInvalid // too long, once decomposed
	switch {
	case isUnlistable:
		return false, nil
	case err != nil || len(found.Objects) == 0:
		return false, err
	}
	return strings.HasSuffix(key, "/") || found.Objects[0].Key == key, nil
}

func (p *versionsPage) findLookAlikes() lookAlikes {
	var names []string
	for _, f := range p.Folders {
		names = append(names, f.Name)
	}
	for _, o := range p.Items {
		names = append(names, o.Name)
	}
	return findLookAlikes(names)
}
