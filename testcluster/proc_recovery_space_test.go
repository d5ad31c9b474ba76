//go:build !quick

package testcluster_test

import (
	"encoding/hex"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// TestRecoveryFitsItsVolumes uses a backup with 60 MB of medium blobs and 1 MB of metadata.
func TestRecoveryFitsItsVolumes(t *testing.T) {
	testenv.Long(t)
	runBesideOthers(t)
	testenv.SmallDisk(t, 1<<20) // skips the test early
	bin := processes.Build(t)
	p := processes.Start(t, bin, 1, processes.Options{Args: func(int) []string { return []string{"--ballast-bytes=0"} }})
	s3 := p.CreateBucket("photos").Client(p, 0)
	for i := range uint64(150) {
		headers := map[string]string{"Content-Disposition": hex.EncodeToString(content(i, 2900))}
		if a, err := s3.Do(http.MethodPut, fmt.Sprint("/photos/", i), headers, strings.NewReader(string(content(i, 400_000)))); err != nil || a.Status != http.StatusOK {
			t.Fatal(err, string(a.Body))
		}
	}
	target, secret := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "secret")
	rewrite(t, secret, p.Secret())
	if status, out := runTool(t, bin, "backup", "create", target, "--url", "http://"+p.Addr(0), "--cluster-secret-file", secret); status != 0 {
		t.Fatal(out)
	}
	p.Stop(0)

	restore := func(t *testing.T, data string) {
		t.Helper()
		drive := t.TempDir()
		makeDrive(t, bin, drive)
		status, out := runTool(t, bin, "backup", "restore", target, "--data-dir", data, "--drive", drive, "--cluster-secret-file", secret)
		if files := len(matches(t, drive, driveFiles)); status != 0 || files != 150 {
			t.Fatalf("status %d, and %d files on the drive: %s", status, files, out)
		}
		if status, out := runTool(t, bin, "fsck", "--data-dir", data); status != 0 {
			t.Error(out)
		}
	}
	t.Run("a small data directory", func(t *testing.T) { restore(t, testenv.SmallDisk(t, 32<<20)) })
	t.Run("resumed with a drive", func(t *testing.T) {
		volume := testenv.SmallDisk(t, 128<<20)
		data := filepath.Join(volume, "data")
		interruptRestore(t, data, exec.Command(bin, "backup", "restore", target, "--data-dir", data, "--cluster-secret-file", secret))
		leaveFree(t, volume, 16<<20)
		restore(t, data)
	})
	t.Run("a full TMPDIR", func(t *testing.T) {
		failed := 0
		for size := int64(2 << 20); size <= 4<<20; size += 256 << 10 {
			work := testenv.SmallDisk(t, size)
			cmd := exec.Command(bin, "backup", "verify", target)
			cmd.Env = []string{"HOME=" + t.TempDir(), "TMPDIR=" + work}
			out, err := cmd.CombinedOutput()
			if left, _ := os.ReadDir(work); len(left) > 0 || crashed.Match(out) {
				t.Errorf("%d bytes: %v is left after: %s", size, left, out)
			}
			if err != nil {
				failed++
			}
		}
		if failed == 0 {
			t.Error("no run has failed")
		}
	})
}

// interruptRestore kills a restore once it has stored some content.
func interruptRestore(t *testing.T, data string, cmd *exec.Cmd) {
	t.Helper()
	cmd.Env = []string{"HOME=" + t.TempDir()}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	for len(matches(t, data, "blobs/db*/*.sst")) < 4 {
		if len(exited) > 0 {
			t.Fatalf("the restore has ended: %v", <-exited)
		}
	}
	_ = cmd.Process.Kill() // the check below notices a restore that has finished
	if err := <-exited; err == nil {
		t.Fatal("the restore has finished")
	}
}

// leaveFree fills a volume up to so many bytes.
func leaveFree(t *testing.T, volume string, bytes int64) {
	t.Helper()
	path := filepath.Join(volume, "another-program")
	_ = os.WriteFile(path, make([]byte, 128<<20), 0o600) // it fails when the volume is full
	info, err := os.Stat(path)
	if err == nil {
		err = os.Truncate(path, info.Size()-bytes)
	}
	if err != nil {
		t.Fatal(err)
	}
}
