package blob

import (
	"context"
	"errors"
	"slices"

	"ringbin/storage"
	"ringbin/storage/drive"
)

// Each chunk has its own checksum, so the rest of a damaged blob is still worth reading when no good copy is left.
// The functions in this file ignore quarantines, and their callers must verify the result against the content's CID.

// Remnants returns every blob that the store has of each content, in any form and any state, up to
// storage.RemnantsMax each.
func (s *Store) Remnants(ctx context.Context, contents []storage.CID) ([][]storage.Remnant, error) {
	files, err := s.findRemnantFiles(ctx, contents)
	if err != nil {
		return nil, err
	}
	all := make([][]storage.Remnant, len(contents))
	for i, content := range contents {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if all[i], err = s.indexedRemnants(content); err != nil {
			return nil, err
		}
		replaced, err := s.NamesInReplacedDatabase(content)
		if err != nil {
			return nil, err
		}
		for _, name := range append(files[i], replaced...) {
			if !slices.ContainsFunc(all[i], func(r storage.Remnant) bool { return r.Name == name }) {
				all[i] = append(all[i], storage.Remnant{Name: name, Suspect: true})
			}
		}
		all[i] = all[i][:min(len(all[i]), storage.RemnantsMax)]
	}
	return all, nil
}

// candidateNames returns the content's own name, and those of its shards that the database lists. After an error it
// returns the first alone.
func (s *Store) candidateNames(content storage.CID) ([]storage.CID, error) {
	names := []storage.CID{content}
	if content.Size() < storage.CodedMin {
		return names, nil
	}
	before := content.Shard(storage.Scheme33, 0, make([]byte, storage.ShardHashBytes))
	page, err := s.listPage(&before, storage.RemnantsMax, func(listed) bool { return true })
	for _, l := range page {
		if l.CID.IsShardOf(content) {
			names = append(names, l.CID)
		}
	}
	return names, err
}

// indexedRemnants returns the blobs of some content that are in the database, or indexed and on a drive in service.
func (s *Store) indexedRemnants(content storage.CID) (found []storage.Remnant, err error) {
	names, err := s.candidateNames(content)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		info, held, err := s.CheckCopy(name)
		if err != nil {
			return nil, err
		}
		if good := held && !info.Corrupt; good || s.mayHaveGoodChunks(name, held) {
			found = append(found, storage.Remnant{Name: name, Suspect: !good})
		}
	}
	return found, nil
}

// mayHaveGoodChunks reports whether anything is left of a blob without a good copy. Its file may be on another drive
// than the index says, because a scan does not adopt a damaged file in place of a known one.
func (s *Store) mayHaveGoodChunks(name storage.CID, held bool) bool {
	if s.DriveIDOf(name) == inDatabase {
		return held && s.lay.chunkCount(name.Size()) > 1
	}
	return slices.ContainsFunc(s.drives.activeDrivesMatching(anySlot), func(d *drive.Drive) bool { return d.CheckBlobFileSize(name, 1) == nil })
}

// NamesInReplacedDatabase returns the blobs of some content in the database that is being replaced, as far as
// its corruption still lets it list them.
func (s *Store) NamesInReplacedDatabase(content storage.CID) (names []storage.CID, _ error) {
	old, done := s.acquireReplacedStore()
	if old == nil {
		return nil, nil
	}
	defer done()

	candidates, err := old.candidateNames(content)
	if err != nil && !ProvesNoGoodCopy(err) {
		return nil, err
	}
	for _, name := range candidates {
		c, held, err := old.readCopyState(name)
		if err != nil {
			return nil, err
		}
		if held && c.place == inDatabase {
			names = append(names, name)
		}
	}
	return names, nil
}

// partlyIndexedDrives returns the readable drives that may have files without an index row: those out of service, those
// that wait for a scan, and those on which an erasure keeps the file.
func (s *Store) partlyIndexedDrives() []*drive.Drive {
	unscanned := s.drives.activeDrivesMatching(needsScan)
	drives := slices.DeleteFunc(s.drives.activeDrivesMatching(anySlot), func(d *drive.Drive) bool {
		return s.drives.mayDeleteFilesOn(d) && len(s.drives.keptFiles(d)) == 0 && !slices.Contains(unscanned, d)
	})
	return append(drives, s.drives.spareDrives()...)
}

// findRemnantFiles returns the files of each content on the drives that the index does not describe completely.
func (s *Store) findRemnantFiles(ctx context.Context, contents []storage.CID) ([][]storage.CID, error) {
	byDirectory := map[int][]int{}
	for i, content := range contents {
		if s.lay.mayBeOnDrive(content) {
			directory := int(content.Digest()[0])
			byDirectory[directory] = append(byDirectory[directory], i)
		}
	}
	found := make([][]storage.CID, len(contents))
	for _, d := range s.partlyIndexedDrives() {
		for directory, wanted := range byDirectory {
			if ctx.Err() != nil {
				return nil, context.Cause(ctx)
			}
			names, _ := d.ListShard(directory) // the drive reports a directory that it cannot read
			for _, name := range names {
				for _, i := range wanted {
					if name.IsPartOf(contents[i]) {
						found[i] = append(found[i], name)
					}
				}
			}
		}
	}
	return found, nil
}

// OpenRemnant is like [Store.Open], but also reads blobs that are in quarantine or not indexed. It uses the first of the
// blob's copies in which the range's first chunk passes its checksum, and has loaded that chunk when it returns.
func (s *Store) OpenRemnant(ctx context.Context, cid storage.CID, offset, length int64) (*Reader, error) {
	r, err := loadFirstChunk(s.Open(ctx, cid, offset, length))
	if err == nil || storage.KindOf(err) == storage.KindRange {
		return r, err
	}
	var places []*drive.Drive
	if s.lay.mayBeOnDrive(cid) {
		places = slices.Concat([]*drive.Drive{nil}, s.drives.activeDrivesMatching(anySlot), s.drives.spareDrives())
	}
	for _, d := range places {
		if r, err := s.openSuspect(ctx, d, cid, offset, length); err == nil {
			return r, nil
		}
	}
	if old, done := s.acquireReplacedStore(); old != nil {
		r, oldErr := old.openSuspect(ctx, nil, cid, offset, length)
		if oldErr == nil {
			r.done = done
			return r, nil
		}
		done()
		if !ProvesNoGoodCopy(oldErr) {
			err = oldErr
		}
	}
	return nil, errors.Join(err, ctx.Err())
}

// openSuspect opens a blob's file on a drive, or its rows in the database if d is nil, whatever is known about them.
func (s *Store) openSuspect(ctx context.Context, d *drive.Drive, cid storage.CID, offset, length int64) (*Reader, error) {
	r, err := s.openFile(ctx, d, cid, offset, length)
	if err == nil {
		r.suspect = true
	}
	return loadFirstChunk(r, err)
}

// loadFirstChunk passes on the results of opening a blob, unless the first chunk is unreadable.
func loadFirstChunk(r *Reader, err error) (*Reader, error) {
	if err != nil || r.InMemory() {
		return r, err
	}
	if err := r.LoadIfEmpty(); err != nil {
		_ = r.Close() // never fails
		return nil, err
	}
	return r, nil
}
