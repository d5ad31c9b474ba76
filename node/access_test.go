package node

import (
	"context"
	"errors"
	"io"
	iofs "io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
	"ringbin/node/internal/viewtest"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// barredFS refuses to create directories and files.
type barredFS struct {
	vfs.FS

	mkdir, lock error
}

func (f barredFS) MkdirAll(dir string, perm os.FileMode) error {
	if f.mkdir != nil {
		return &iofs.PathError{Op: "mkdir", Path: dir, Err: f.mkdir}
	}
	return f.FS.MkdirAll(dir, perm)
}

func (f barredFS) Lock(name string) (io.Closer, error) {
	if f.lock != nil {
		return nil, &iofs.PathError{Op: "open", Path: name, Err: f.lock}
	}
	return f.FS.Lock(name)
}

// TestBarredDataDirectories checks that the error for an unwritable directory names
// it and the next step.
func TestBarredDataDirectories(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name string
		fs   barredFS
		want string
	}{
		{"of another user", barredFS{lock: syscall.EACCES}, "chown -R"},
		{"of another user, by its flags", barredFS{lock: syscall.EPERM}, "chown -R"},
		{"read-only", barredFS{lock: syscall.EROFS}, "read-only file system"},
		{"can't be made", barredFS{mkdir: syscall.EACCES}, "install -d"},
		{"can't be made on a read-only disk", barredFS{mkdir: syscall.EROFS}, "read-only file system"},
		{"broken", barredFS{lock: syscall.EIO}, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			tt.fs.FS = vfs.NewMem()
			_, err := datadir.Open(tt.fs, "/srv/data")
			e, ok := errors.AsType[*storage.Error](err)
			if !ok || !strings.Contains(e.Text, tt.want) || (e.Text == "") != (tt.want == "") {
				t.Errorf("%v: %q, want %q", err, e.Text, tt.want)
			}
			if strings.Contains(err.Error(), "another process") {
				t.Errorf("it is not in use: %v", err)
			}
		})
	}
}

func TestAccessElsewhereIsNotExplained(t *testing.T) {
	t.Parallel()
	err := &iofs.PathError{Op: "open", Path: "/etc/secret", Err: syscall.EACCES}
	if got := datadir.ExplainAccessError("/srv/data", err); !errors.Is(got, err) || storage.CodeOf(got) != "" {
		t.Errorf("%v", got)
	}
}

// openAlone starts a node that forms a cluster by itself.
func openAlone(t *testing.T, dir string, drives ...string) (*Node, error) {
	t.Helper()
	return Open(t.Context(), Config{
		DataDir: dir, Name: "alone", HTTP: "127.0.0.1:0", RPC: "127.0.0.1:0", Gossip: "127.0.0.1:0", FreeFloorBytes: -1, Logger: slog.New(slog.DiscardHandler),
		RaftMultiplier: testenv.RaftMultiplierFor(1), Drives: drives,
	}, func(*Service) Handlers { return Handlers{Public: http.NotFoundHandler()} })
}

// openReady returns a single node that is ready, and closes it when the test ends.
func openReady(t *testing.T, drives ...string) *Node {
	t.Helper()
	n, err := openAlone(t, t.TempDir(), drives...)
	viewtest.Must(t, err)
	t.Cleanup(func() { closeSoon(t, n) })
	viewtest.Must(t, n.WaitReady(t.Context()))
	return n
}

func closeSoon(t *testing.T, n *Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Scale(30*time.Second))
	defer cancel()
	if err := n.Close(ctx); err != nil {
		t.Fatal(err)
	}
}

// TestDamagedMetadataNamesTheNextStep checks that the error for damaged metadata
// has the command to type. A node with peers joins them again. A lone node rebuilds
// the metadata from its own log.
func TestDamagedMetadataNamesTheNextStep(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n, err := openAlone(t, dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := n.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	operator, err := n.Service().Accounts.AuthenticateOperator(t.Context(), n.AdminToken())
	if err != nil {
		t.Fatal(err)
	}
	account, _, err := n.Service().Accounts.CreateAccount(t.Context(), operator, accounts.NewAccount{Email: "a@example.com", Name: "A", BalanceCents: 7}, nil)
	if err != nil {
		t.Fatal(err)
	}
	closeSoon(t, n)

	manifests, err := filepath.Glob(filepath.Join(dir, datadir.Meta, "*", "MANIFEST-*"))
	if err != nil || len(manifests) == 0 {
		t.Fatal("no manifest", err)
	}
	for _, path := range manifests {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		b[len(b)/2] ^= 0x10
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	fails := func(want ...string) {
		t.Helper()
		_, err := openAlone(t, dir)
		e, ok := errors.AsType[*storage.Error](err)
		if !ok {
			t.Fatalf("opens: %v", err)
		}
		for _, w := range want {
			if !strings.Contains(e.Text, w) {
				t.Errorf("no %q in %q (%v)", w, e.Text, err)
			}
		}
	}
	peers := func(p map[storage.NodeID]string) {
		t.Helper()
		d, err := datadir.Open(vfs.Default, dir)
		if err == nil {
			err = errors.Join(d.UpdateIdentity(func(id *datadir.Identity) { id.Peers = p }), d.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	peers(map[storage.NodeID]string{"other": "10.0.0.2:8081", "third": "10.0.0.3:8081"})
	fails("ringbin cluster rejoin --data-dir "+dir+" --yes", "--join 10.0.0.2:8081")
	peers(nil)
	fails("move that directory away")

	if err := os.Rename(filepath.Join(dir, datadir.Meta), filepath.Join(dir, "damaged")); err != nil {
		t.Fatal(err)
	}
	if n, err = openAlone(t, dir); err != nil {
		t.Fatal(err)
	}
	defer closeSoon(t, n)
	if err := n.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	found, err := n.Service().Accounts.Accounts(t.Context(), operator, account.Email, 1, "")
	if err != nil || len(found.Items) != 1 || found.Items[0].ID != account.ID {
		t.Errorf("after the step that was named: %+v %v", found, err)
	}
}
