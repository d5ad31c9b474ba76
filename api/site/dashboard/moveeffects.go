package dashboard

import (
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/deletion"
	"ringbin/api/site/forms"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// strandedKeysNamedMax is how many keys the outcome of a move names.
const strandedKeysNamedMax = 3

// describeFolderMove says what stays behind under the old names of moved folders.
func (d *Dashboard) describeFolderMove(v *forms.Visit, b objects.Reached, moved []string) (sentences []string) {
	folders := slices.DeleteFunc(slices.Clone(moved), func(name string) bool { return !strings.HasSuffix(name, "/") })
	if len(folders) == 0 {
		return nil
	}

	if b.Versioning != meta.VersionsNever && b.Versions > 0 {
		sentences = append(sentences, "Any deleted files stay under the folder’s earlier name in “Deleted files”")
	}
	if text := d.describeStrandedKeys(v, b.Name, folders); text != "" {
		sentences = append(sentences, text)
	}
	return sentences
}

// describeStrandedKeys names the user's keys that are limited to something in the folders, or returns "". A limit does not
// follow a move, because that would give a key access that the owner has not chosen.
func (d *Dashboard) describeStrandedKeys(v *forms.Visit, bucket string, folders []string) string {
	isInFolders := func(limit string) bool {
		return slices.ContainsFunc(folders, func(folder string) bool { return strings.HasPrefix(limit, bucket+"/"+folder) })
	}

	var names []string
	var count int64
	err := d.forEachCredential(v, func(c accounts.Credential) {
		if !isKey(c) || !slices.ContainsFunc(c.Buckets, isInFolders) {
			return
		}
		count++
		if len(names) < strandedKeysNamedMax {
			names = append(names, deletion.Quote(c.Name))
		}
	})
	if err != nil { // the move is done, and this login may not be allowed to list keys
		return "Any key that is limited to the old name cannot reach the new one"
	}
	if count == 0 {
		return ""
	}

	if count > strandedKeysNamedMax {
		names = append(names, "…")
	}
	return site.Pluralize(count, "key is", "keys are") + " still limited to the old name, and cannot reach the moved files: " +
		strings.Join(names, ", ") + ". Create a replacement under “Keys”, or uploads will recreate the old folder"
}
