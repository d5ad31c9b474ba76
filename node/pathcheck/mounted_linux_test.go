package pathcheck

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestWhichPathsAreBelowAnUnmountedVolume(t *testing.T) {
	t.Parallel()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	inDir := strings.NewReplacer("@", dir).Replace
	for _, name := range []string{"@/disk", "@/my disk"} {
		if err := os.Mkdir(inDir(name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for link, target := range map[string]string{"@/link": "@/disk", "@/dangling": "disk/data", "@/loop": "loop/loop"} {
		if err := os.Symlink(inDir(target), inDir(link)); err != nil {
			t.Fatal(err)
		}
	}

	const (
		entry = "LABEL=d @/disk ext4 nofail 0 2"
		bind  = "/data @/disk none bind,nofail 0 0"
		root  = "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n"
		bound = root + "2 1 8:1 /data @/disk rw - ext4 /dev/sda1 rw\n"
	)
	for name, c := range map[string]struct{ fstab, mounts, path, want string }{
		"the mount point":         {entry, root, "@/disk", "@/disk"},
		"a new directory":         {entry, root, "@/disk/a/b", "@/disk"},
		"a similar name":          {entry, root, "@/disk2", ""},
		"the parent":              {entry, root, "@", ""},
		"a comment":               {"#" + entry, root, "@/disk", ""},
		"no options":              {"LABEL=d @/disk/ ext4", root, "@/disk", "@/disk"},
		"a space":                 {`LABEL=d @/my\040disk ext4 nofail`, root, "@/my disk/a", "@/my disk"},
		"a missing mount point":   {"LABEL=d @/absent ext4 nofail", root, "@/absent/a", "@/absent"},
		"through a link":          {entry, root, "@/link/a/b", "@/disk"},
		"through a dangling link": {entry, root, "@/dangling/a", "@/disk"},
		"a loop of links":         {entry, root, "@/loop/a", ""},
		"the entry is a link":     {"LABEL=d @/link ext4 nofail", root, "@/disk/a", "@/disk"},
		"bound by systemd":        {entry, bound, "@/disk/a", "@/disk"},
		"a missing bind mount":    {bind, root, "@/disk/a", "@/disk"},
		"a bind mount":            {bind, bound, "@/disk/a", ""},
		"mounts are unknown":      {bind, "", "@/disk/a", ""},
		"a mounted volume":        {"proc /proc proc defaults", root, "/proc/a/b", ""},
		"the root":                {"/dev/sda1 / ext4 defaults", root, "@/disk", ""},
		"swap":                    {"/swapfile @/disk swap sw", root, "@/disk", ""},
	} {
		if got := findUnmounted(inDir(c.fstab), inDir(c.mounts), inDir(c.path)); got != inDir(c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
