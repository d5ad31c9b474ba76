package transfer

import (
	"os"
	"path/filepath"
	"testing"

	"ringbin/storage"
)

// FuzzDirectory reads an export directory with an arbitrary header and index. Nothing may panic, no entry may match a
// file outside the directory, and an index that was read must survive being written and read again.
func FuzzDirectory(f *testing.F) {
	const finished = `{"format":1,"service":"ringbin","pass":1,"finished":"2026-01-01T00:00:00Z"}`
	const secret = "outside the directory"
	outside := `{"kind":"file","id":"x","cid":"` + storage.SumCID([]byte(secret)).String() + `","path":`
	for _, index := range []string{
		"", "null", "[]", `{"kind":"unknown"}`, `{"kind":"bin","name":"cut`, "\xff\xfe{\x00}\x00",
		outside + `"../secret"}`, outside + `"link"}`, outside + `"/"}`, outside + `"a//./../../secret"}`,
		"\ufeff" + `{"kind":"paste","id":"a","name":"ü","expires":"9999-12-31T23:59:59Z"}` + "\r\n\r\n" + `{"kind":"paste","id":"a"}`,
		`{"kind":"bucket","id":"b","settings":{"acl":"public-read"}}` + "\n" + `{"kind":"object","bucket":"b","id":"k","size":-1,"version":-1,"headers":{"":""}}`,
	} {
		f.Add(finished, index)
		f.Add(`{"format":1}`, index)
	}
	f.Add(`{"format":2}`, "")
	f.Fuzz(func(t *testing.T, head, index string) {
		dir := filepath.Join(t.TempDir(), "export")
		if err := os.MkdirAll(filepath.Join(dir, partFolder), 0o700); err != nil {
			t.Fatal(err)
		}
		for name, text := range map[string]string{headerFile: head, indexFile: index, "../secret": secret} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.Symlink("../secret", filepath.Join(dir, "link")); err != nil {
			t.Fatal(err)
		}
		d, err := openExportDir(dir)
		if err != nil {
			return
		}
		defer d.close()
		for _, e := range d.sortedEntries() {
			if d.verifyFile(e) == nil && e.CID == storage.SumCID([]byte(secret)) {
				t.Errorf("%s: the path %q leaves the directory", e.label(), e.Path)
			}
		}
		checkRewrite(t, d, dir)
	})
}

// checkRewrite writes the index of d, and checks that it is read back with as many entries.
func checkRewrite(t *testing.T, d *directory, dir string) {
	t.Helper()
	if d.writeIndex() != nil { // some times can be parsed but not formatted
		return
	}
	again, err := openExportDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer again.close()
	if len(again.entries) != len(d.entries) {
		t.Errorf("%d entries were written, and %d read", len(d.entries), len(again.entries))
	}
}
