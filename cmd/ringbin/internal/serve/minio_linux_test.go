package serve

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/cmd/ringbin/internal/cli"
)

func TestWhenTheRootKeyIsCreated(t *testing.T) {
	t.Parallel()
	for key, want := range map[rootKeyState]bool{
		{}:                             true,
		{works: true}:                  false,
		{isDefault: true}:              false,
		{works: true, isDefault: true}: false,
	} {
		if got := key.needsCreation(); got != want {
			t.Errorf("%+v: got %t", key, got)
		}
	}
}

func TestDataDirInMinIOVolume(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ files, dir, refusal string }{
		{files: "", dir: ".ringbin"},
		{files: "logs/a spool/a", dir: ".ringbin"},
		{files: ".ringbin/node.json.tmp", dir: ".ringbin"},
		{files: ".ringbin/node.json mounted/a", dir: ".ringbin"},
		{files: ".ringbin/node.json .minio.sys/a", refusal: "also has a ringbin node"},
		{files: "node.json .minio.sys/a", refusal: "also has a ringbin node"},
		{files: "node.json", dir: "."},
		{files: ".minio.sys/a", refusal: "bucket import"},
		{files: "drive1/.minio.sys/a", refusal: "bucket import"},
		{files: ".ringbin/spool/a", refusal: "would overwrite"},
		{files: "mounted/a", refusal: "mounted as a bucket"},
	} {
		volume := t.TempDir()
		for name := range strings.FieldsSeq(row.files) {
			file := filepath.Join(volume, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600)); err != nil {
				t.Fatal(err)
			}
		}

		dir, err := dataDirInVolume(volume, []string{volume, filepath.Join(volume, "mounted")})
		switch {
		case row.refusal == "" && (err != nil || dir != filepath.Join(volume, row.dir)):
			t.Errorf("%q: got %s and %v, want %s", row.files, dir, err, row.dir)
		case row.refusal != "" && (err == nil || !strings.Contains(cli.ErrorLine(err), row.refusal)):
			t.Errorf("%q: got %v, want %q", row.files, err, row.refusal)
		}
	}
}
