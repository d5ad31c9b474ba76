package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/testcluster/testenv"
)

// TestUnmountedDiskStaysEmpty runs commands in a mount namespace whose /etc/fstab lists the directory "disk".
func TestUnmountedDiskStaysEmpty(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	dir := t.TempDir()
	inNamespace := func(script string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "unshare", "--map-root-user", "--mount", "sh", "-ec", "mount --bind fstab /etc/fstab; "+script)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	prepare := exec.CommandContext(t.Context(), "sh", "-ec", `mkdir disk; echo "LABEL=disk $PWD/disk ext4 nofail 0 2" >fstab
		printf 'data-dir = "data"\nbackup-to = "%s"\n' "$PWD/disk/backup" >node.toml`)
	prepare.Dir = dir
	if err := prepare.Run(); err != nil {
		t.Fatal(err)
	}
	if out, err := inNamespace("true"); err != nil {
		t.Skipf("left out: this machine cannot replace /etc/fstab in a namespace: %s", out)
	}

	const program = "timeout 60 ringbin "
	const local = " --http 127.0.0.1:0 --rpc 127.0.0.1:0 --gossip 127.0.0.1:0 --admin= --free-floor-bytes=-1 --ballast-bytes=0"
	const noNode = " --url http://127.0.0.1:1"
	for _, line := range []string{
		"serve --data-dir disk/data" + local,
		"serve --data-dir data --drive $PWD/disk" + local,
		"standby follow --data-dir disk/data" + noNode,
		"standby follow --data-dir data --drive $PWD/disk" + noNode,
		"backup create disk/backup" + noNode,
		"backup restore saved --data-dir disk/data",
		"backup restore saved --data-dir data --drive $PWD/disk",
		"backup restore disk/backup --data-dir data",
		"account export disk/ada" + noNode,
		"account fetch jsonbin disk/ada",
		"get notes.txt -o disk/notes.txt" + noNode,
		"secret -o disk/secret",
		"backup key -o disk/key",
		"drive add disk --same-volume",
		"config check node.toml",
	} {
		if out, err := inNamespace(program + line); err == nil || !strings.Contains(out, "mount it, or remove that entry") {
			t.Errorf("%s: %v: %s", line, err, out)
		}
	}

	// A node serves its users while its scheduled snapshots wait.
	script := program + "serve --data-dir data --backup-to $PWD/disk/backup --backup-every 1s" + local + ` 2>log &
		until grep -E 'backup (failed|finished)' log || ! kill -0 $!; do sleep 0.1; done; kill $!; wait`
	if out, err := inNamespace(script); err != nil || !strings.Contains(out, "nothing is mounted there") {
		t.Errorf("scheduled snapshots: %v: %s", err, out)
	}
	if written, err := os.ReadDir(filepath.Join(dir, "disk")); err != nil || len(written) > 0 {
		t.Errorf("underneath the disk: %v, %v", written, err)
	}

	if out, err := inNamespace("mount -t tmpfs none disk; " + program + "secret -o disk/secret"); err != nil {
		t.Errorf("on the mounted disk: %v: %s", err, out)
	}
}
