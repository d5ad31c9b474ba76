package standby

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/backup"
	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/blob"
)

// refillOpensMax limits how often in a row a refill opens a store that a running standby has changed.
const refillOpensMax = 5

// Refiller copies blobs from a standby's directory and drives into a running cluster. It takes no lock and writes nothing,
// so the standby may be running. That is safe because every blob is verified against its CID.
type Refiller struct {
	o     Options
	id    datadir.Identity
	files *unlockedFS
	store *blob.Store // nil while it is closed
}

// OpenRefiller opens the content of the standby with this identity. The caller must close the result.
func OpenRefiller(o Options, id datadir.Identity) (*Refiller, error) {
	r := &Refiller{o: o.withDefaults(), id: id}
	if err := r.reopen(); err != nil {
		return nil, err
	}
	return r, nil
}

func (r *Refiller) reopen() (err error) {
	for range refillOpensMax {
		r.Close()
		r.files = &unlockedFS{FS: r.o.FS}

		// The store would log replaced files as corrupt.
		quiet := Options{DataDir: r.o.DataDir, FS: r.files, Logger: slog.New(slog.DiscardHandler)}
		r.store, err = openStoreReadOnly(quiet, r.id.Node, r.id.Standby.Link.Drives, -1)
		if err == nil && !slices.ContainsFunc(r.store.Drives(), hasNewerStamp) {
			break
		}
	}
	if err != nil {
		return refusal("the content in %s cannot be opened (%s): if the standby is running, stop it and try again",
			r.o.DataDir, err)
	}
	return nil
}

// hasNewerStamp reports whether a running standby may have stamped a drive while its store was being opened.
func hasNewerStamp(d storage.DriveStatus) bool { return d.Conflict == storage.ConflictDataDirCopy }

// UnreadDrives returns the drives that may have content which the refill has not found.
func (r *Refiller) UnreadDrives() []storage.DriveStatus {
	if r.store == nil {
		return nil
	}
	return slices.DeleteFunc(r.store.Drives(), func(d storage.DriveStatus) bool { return !d.Out() })
}

// Close closes the store.
func (r *Refiller) Close() {
	if r.store != nil {
		_ = r.store.Close() // it was only read
		r.store = nil
	}
}

// Refill is like [backup.Refiller.Refill]. It must not be called again after an error.
func (r *Refiller) Refill(
	ctx context.Context, cids []storage.CID, upload backup.Upload,
) (map[storage.CID]backup.Outcome, error) {
	outcomes := map[storage.CID]backup.Outcome{}
	for range refillOpensMax {
		some, err := backup.RefillFromStore(ctx, r.store, cids, upload)
		maps.Copy(outcomes, some)
		cids = slices.DeleteFunc(slices.Clone(cids), func(cid storage.CID) bool { return outcomes[cid] == backup.Refilled })

		mayFindMore := len(cids) > 0 && r.files.outdated.Load()
		if !mayFindMore || ctx.Err() != nil {
			return outcomes, err
		}

		if err := r.reopen(); err != nil {
			return outcomes, err
		}
	}
	return outcomes, refusal("the files in %s keep changing: stop the standby, and run the command again", r.o.DataDir)
}

// unlockedFS reads a database that another process may have open.
type unlockedFS struct {
	vfs.FS

	outdated atomic.Bool // a table is gone, as it is after a compaction
}

// Lock implements vfs.FS.
func (*unlockedFS) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }

// Open implements vfs.FS.
func (u *unlockedFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := u.FS.Open(name, options...)
	if errors.Is(err, fs.ErrNotExist) && strings.HasSuffix(name, ".sst") {
		u.outdated.Store(true)
	}
	return f, err
}

// Unwrap implements vfs.FS.
func (u *unlockedFS) Unwrap() vfs.FS { return u.FS }
