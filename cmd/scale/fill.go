package main

import (
	"context"
	"crypto/md5"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sync/errgroup"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/meta"
)

// Uploading ten million objects would take hours. So they are written into the databases of one stopped node, and the
// others get hard links to its files. Every node then has a snapshot and an empty log, as if it had just compacted it.
const (
	objectBytes       = 100
	modelKey          = "model"
	fillBundle        = 5000
	fillMemTableBytes = 64 << 20
)

func keyOf(i int) string { return fmt.Sprintf("%06d/%09d", i/1000, i) }

func contentOf(seed uint64) []byte {
	random := rand.NewPCG(seed, 1)
	content := make([]byte, 0, objectBytes+8)
	for len(content) < objectBytes {
		content = binary.BigEndian.AppendUint64(content, random.Uint64())
	}
	return content[:objectBytes]
}

// filler is the content of one object.
type filler struct {
	cid  storage.CID
	md5  [md5.Size]byte
	seed uint64
}

func sortedFillers(count int) []filler {
	all := make([]filler, count)
	for i := range all {
		content := contentOf(uint64(i))
		all[i] = filler{cid: storage.SumCID(content), md5: md5.Sum(content), seed: uint64(i)}
	}
	slices.SortFunc(all, func(a, b filler) int { return a.cid.Compare(b.cid) })
	return all
}

// fill adds objects to the data directories of a stopped cluster, and returns the size of its snapshot.
func fill(ctx context.Context, dirs []string, bucket string, count int) (snapshotBytes int64, err error) {
	f, err := meta.Open(filepath.Join(dirs[0], datadir.Meta), meta.Options{MemTableBytes: fillMemTableBytes, CacheBytes: 4 * fillMemTableBytes})
	if err != nil {
		return 0, err
	}

	all := sortedFillers(count)
	mark := blob.Mark{Generation: f.AppliedIndex(), Time: f.Times().Running}
	var g errgroup.Group
	g.Go(func() error { return fillStore(ctx, dirs[0], all, mark) })
	g.Go(func() error { return fillMetadata(ctx, f, dirs[0], bucket, all) })
	err = g.Wait()
	if err := errors.Join(err, f.Close()); err != nil {
		return 0, err
	}

	for _, dir := range dirs[1:] {
		for _, name := range []string{datadir.Meta, datadir.Blobs, datadir.Raft} {
			if err := replaceByClone(filepath.Join(dirs[0], name), filepath.Join(dir, name)); err != nil {
				return 0, err
			}
		}
	}

	snapshots, _ := filepath.Glob(filepath.Join(dirs[0], datadir.Raft, "snapshots", "*", "state.bin"))
	if len(snapshots) != 1 {
		return 0, fmt.Errorf("expected one snapshot in %s, and found %d", dirs[0], len(snapshots))
	}
	info, err := os.Stat(snapshots[0])
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func fillStore(ctx context.Context, dir string, all []filler, mark blob.Mark) (err error) {
	s, err := blob.Open(filepath.Join(dir, datadir.Blobs), blob.Options{
		DataDir:       dir,
		MemTableBytes: fillMemTableBytes,
		CacheBytes:    16 * fillMemTableBytes,
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()

	for some := range slices.Chunk(all, fillBundle) {
		blobs := make([]storage.VerifiedBlob, len(some))
		for i := range some {
			if blobs[i], err = storage.VerifyBlob(some[i].cid, contentOf(some[i].seed)); err != nil {
				return err
			}
		}

		for _, result := range s.PutAll(ctx, blobs, mark) {
			if err := errors.Join(result.Err, ctx.Err()); err != nil {
				return err
			}
		}
	}
	return nil
}

func fillMetadata(ctx context.Context, f *meta.FSM, dir, bucket string, all []filler) error {
	err := f.Fill(bucket, modelKey, func(yield func(meta.FillObject) bool) {
		for i := range all {
			if ctx.Err() != nil {
				return
			}
			object := meta.FillObject{Key: keyOf(i), CID: all[i].cid, ETag: hex.EncodeToString(all[i].md5[:])}
			if !yield(object) {
				return
			}
		}
	})

	log := cluster.LogOptions{Dir: filepath.Join(dir, datadir.Raft), Logger: slog.New(slog.DiscardHandler)}
	if err := errors.Join(err, ctx.Err(), os.RemoveAll(log.Dir)); err != nil {
		return err
	}

	var voters []storage.NodeID
	for _, n := range f.Nodes() {
		voters = append(voters, n.ID)
	}
	state, err := f.Snapshot()
	if err != nil {
		return err
	}
	return cluster.BootstrapFromState(log, voters, f.AppliedIndex(), f.AppliedTerm(), state)
}

// replaceByClone copies a directory, with hard links for the files that never change.
func replaceByClone(from, to string) error {
	if err := os.RemoveAll(to); err != nil {
		return err
	}

	return fs.WalkDir(os.DirFS(from), ".", func(name string, entry fs.DirEntry, err error) error {
		source, target := filepath.Join(from, name), filepath.Join(to, name)
		switch {
		case err != nil:
			return err
		case entry.IsDir():
			return os.Mkdir(target, 0o700)
		case filepath.Ext(name) == ".sst" || entry.Name() == "state.bin":
			return os.Link(source, target)
		}
		return vfs.Copy(vfs.Default, source, target)
	})
}
