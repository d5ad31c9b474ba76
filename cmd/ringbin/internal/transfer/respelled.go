package transfer

import (
	"errors"
	"io/fs"
	"slices"

	"golang.org/x/text/unicode/norm"

	"ringbin/api/web/portable"
)

// locateRespelledFiles updates the paths of entries whose files exist only under another spelling. A copy by way of macOS
// or an archive may compose or decompose the accented letters in any part of a path, and one by way of a file system that
// ignores case may change the case.
func (d *directory) locateRespelledFiles() {
	var missing []entry
	for _, e := range d.entries {
		if _, err := d.root.Lstat(e.Path); e.Path != "" && errors.Is(err, fs.ErrNotExist) {
			missing = append(missing, e)
		}
	}
	if len(missing) == 0 {
		return
	}
	unlisted := d.listUnindexedFiles()
	for _, e := range missing {
		key := portable.Fold(e.Path)
		if i := d.chooseFile(e, unlisted[key]); i >= 0 {
			e.Path = unlisted[key][i]
			d.entries[e.identity()], unlisted[key] = e, slices.Delete(unlisted[key], i, i+1)
		}
	}
}

// listUnindexedFiles returns the paths of the files that no entry names, by their folded path.
func (d *directory) listUnindexedFiles() map[string][]string {
	indexed, unlisted := map[string]bool{}, map[string][]string{}
	for _, e := range d.entries {
		indexed[e.Path] = true
	}
	_ = fs.WalkDir(d.root.FS(), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && !indexed[name] {
			key := portable.Fold(name)
			unlisted[key] = append(unlisted[key], name)
		}
		return nil // the files in a folder that can't be read are reported as missing
	})
	return unlisted
}

// chooseFile returns the index of e's file among other spellings of its path, or -1. A single file whose name looks the
// same is e's even if it was edited, which verifyFile reports. Any other file must have e's CID.
func (d *directory) chooseFile(e entry, spellings []string) int {
	if len(spellings) == 1 && norm.NFC.String(spellings[0]) == norm.NFC.String(e.Path) {
		return 0
	}
	return slices.IndexFunc(spellings, func(name string) bool {
		cid, err := d.hashFile(name)
		return err == nil && cid == e.CID
	})
}
