package move

import (
	"strings"
	"testing"
	"time"

	"ringbin/node/moving"
	"ringbin/storage"
)

// expiry is that of the files in a directory.
var expiry = time.Now().Add(100 * 24 * time.Hour)

// exportOf makes one pass over a source with some files, whose content is given by their names.
func exportOf(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	r := newRun(Options{Dir: dir})
	_, err := r.fill(header{}, true, func() (err error) {
		for name, content := range files {
			cid := storage.SumCID([]byte(content))
			e := entry{Item: moving.Item{Kind: kindFile, ID: cid.String(), Name: name, CID: cid, Expires: expiry}}
			if strings.HasSuffix(name, "/") {
				err = r.takeFolder(e)
			} else {
				err = r.dir.save(e, strings.NewReader(content), nil)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestLaterExportKeepsFiles: what only the disk still has is neither replaced nor in the way.
func TestLaterExportKeepsFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	exportOf(t, dir, map[string]string{"again": "old", "file": "old", "folder/a": "old", "empty/": ""})
	exportOf(t, dir, nil)
	exportOf(t, dir, map[string]string{"again": "new", "file/a": "new", "folder": "new", "empty": "new"})
	d, err := open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer d.close()
	for name, want := range map[string]string{
		"again": "old", "file": "old", "folder/a": "old", "again (2)": "new", "file (2)/a": "new", "folder (2)": "new", "empty (2)": "new",
	} {
		if got, err := d.root.ReadFile("files/" + name); string(got) != want {
			t.Errorf("%s has %q, want %q: %v", name, got, want, err)
		}
	}
}
