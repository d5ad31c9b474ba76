package datadir

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestChownAdviceFollowsLink(t *testing.T) {
	t.Parallel()
	volume, link := t.TempDir(), filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(volume, link); err != nil {
		t.Fatal(err)
	}
	err := ExplainAccessError(link, &fs.PathError{Op: "open", Path: filepath.Join(link, LockFile), Err: fs.ErrPermission})
	if !strings.Contains(err.Error(), volume+`"`) {
		t.Errorf("the command must name %s: %v", volume, err)
	}
}
