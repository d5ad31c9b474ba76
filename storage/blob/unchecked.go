package blob

import (
	"context"
	"io"

	"ringbin/storage"
)

// ReadUnchecked returns a range of a large blob without verifying it, which would mean reading whole chunks. It is for
// callers that authenticate the bytes themselves. It returns nil after any difficulty, and leaves that to [Store.Open].
func (s *Store) ReadUnchecked(ctx context.Context, cid storage.CID, offset, length int64) []byte {
	if s.IsSmall(cid) || offset+length > cid.Size() {
		return nil
	}
	done := make(chan []byte, 1)
	s.wg.Go(func() {
		read := func(f io.ReaderAt) ([]byte, error) { return s.lay.readUnchecked(f, cid, offset, length), nil }
		var content []byte
		switch c, held, err := s.readCopyState(cid); {
		case err != nil || !held || c.Corrupt:
		case c.place == inDatabase:
			content = s.files.read(cid, read)
		default:
			if d := s.drives.activeDrive(c.place); d != nil {
				content, _ = d.Read(d.BlobPath(cid), read)
			}
		}
		done <- content
	})
	select {
	case content := <-done:
		return content
	case <-ctx.Done():
		return nil
	}
}

func (l layout) readUnchecked(f io.ReaderAt, cid storage.CID, offset, length int64) []byte {
	content := make([]byte, length)
	for rest := content; len(rest) > 0; {
		i, within := offset/l.chunk, offset%l.chunk
		n := min(int64(len(rest)), l.chunk-within)
		if _, err := f.ReadAt(rest[:n], l.contentOffset(cid, i)+within); err != nil {
			return nil
		}
		rest, offset = rest[n:], offset+n
	}
	return content
}
