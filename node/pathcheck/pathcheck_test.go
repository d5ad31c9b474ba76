package pathcheck

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

const serviceMounts = `1 0 8:1 / / ro,relatime shared:1 - ext4 /dev/sda1 rw
2 1 8:1 /var/lib/ringbin /var/lib/ringbin rw,relatime - ext4 /dev/sda1 rw
3 1 0:5 / /tmp rw - tmpfs tmpfs rw
4 3 0:5 /systemd-private-1-ringbin.service-a/tmp /tmp rw - tmpfs tmpfs rw
5 1 0:6 /systemd/inaccessible/dir /home ro,nosuid - tmpfs tmpfs rw
6 1 8:2 / /mnt/old\040disk ro - ext4 /dev/sdb1 ro
`

func TestOnlyTheUnitsFaultsAreBlamedOnIt(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		path string
		err  error
		want string
	}{
		{"/data/ringbin", syscall.EROFS, "ReadWritePaths=-/data/ringbin "},
		{"/my data", syscall.EROFS, `ReadWritePaths="-/my data" `},
		{"/var/lib/ringbin2", syscall.EROFS, "ReadWritePaths="},
		{"/var/lib/ringbin/a", fs.ErrPermission, "<nil>"},
		{"/mnt/old disk/a", syscall.EROFS, "<nil>"},
		{"/home/ada/key.pem", fs.ErrPermission, "hides /home"},
		{"/tmp/key.pem", fs.ErrNotExist, "hides /tmp"},
	} {
		if got := fmt.Sprint(findMount(serviceMounts, c.path).explain(c.path, c.err)); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", c.path, got, c.want)
		}
	}
}

func TestOwnerIsNamed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	missing := filepath.Join(dir, "a", "b")
	if err := Writable(missing); err != nil {
		t.Error(err)
	}
	for path, want := range map[string]string{dir: `run "chown -R `, missing: "create " + missing} {
		if got := explain(path, dir, fs.ErrPermission).Error(); !strings.Contains(got, dir+", which belongs to ") || !strings.Contains(got, want) {
			t.Errorf("%s: %s", path, got)
		}
	}
}

func TestDisposableMountsOfAContainer(t *testing.T) {
	t.Parallel()
	mounts := `1 0 0:9 / / rw - overlay overlay rw
2 1 8:1 /var/lib/docker/volumes/ringbin/_data /data rw - ext4 /dev/sda1 rw
3 1 8:1 /var/lib/docker/volumes/` + strings.Repeat("0f", 32) + `/_data /unnamed rw - ext4 /dev/sda1 rw
4 1 8:2 / /disk rw - ext4 /dev/sdb1 rw
5 1 0:5 / /tmp rw - tmpfs tmpfs rw
6 1 8:1 /var/lib/kubelet/pods/1/volumes/kubernetes.io~empty-dir/a /pod rw - ext4 /dev/sda1 rw
`
	for path, want := range map[string]string{
		"/data/backup": "",
		"/disk":        "",
		"/data2":       "the container's writable layer",
		"/unnamed":     "an anonymous volume",
		"/tmp/backup":  "memory (tmpfs)",
		"/pod":         "an emptyDir volume",
	} {
		if got := findMount(mounts, path).disposablePlace(); got != want {
			t.Errorf("%s: %q, want %q", path, got, want)
		}
	}
}

func TestAdviceInContainerIsForTheHost(t *testing.T) {
	t.Setenv(ImageVolumeVariable, "/data")
	dir := t.TempDir()
	want := fmt.Sprintf(`run "docker exec -u 0 CONTAINER chown -R %d:%d %s"`, os.Geteuid(), os.Getegid(), dir)
	if got := explain(dir, dir, fs.ErrPermission); !strings.Contains(got.Error(), want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
