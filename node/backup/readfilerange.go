package backup

import (
	"context"
	"errors"
	"io"

	"filippo.io/age"

	"ringbin/storage"
)

// openFileAt is like [target.openFile] for the content from an offset on. The whole content has `size` bytes.
func (tg *target) openFileAt(ctx context.Context, name string, offset, size int64) (*openedFile, error) {
	if offset == 0 {
		return tg.openFile(ctx, name)
	}
	name = tg.storedName(name)
	stored := &storedFile{open: func(offset, end int64) (io.ReadCloser, error) { return tg.openStoredRange(ctx, name, offset, end) }}
	f := &openedFile{name: name, body: stored, raw: &stored.source, plain: &sourceErrors{}}

	var content io.ReaderAt = stored
	if tg.key != nil {
		content, _, f.plain.err = age.DecryptReaderAt(stored, tg.storedSize(size), tg.key.identity)
	}
	f.plain.r = io.NewSectionReader(content, offset, size-offset)
	return f, nil
}

// openStoredRange reads a file as it is stored, from an offset and at least up to `end`.
func (tg *target) openStoredRange(ctx context.Context, name string, offset, end int64) (io.ReadCloser, error) {
	if b, remote := tg.files.(*bucket); remote {
		return b.openRange(ctx, name, offset, end)
	}
	f, err := tg.files.open(ctx, name)
	if err != nil {
		return nil, err
	}
	if seeker, ok := f.(io.Seeker); ok {
		_, err = seeker.Seek(offset, io.SeekStart)
	} else {
		_, err = io.CopyN(io.Discard, f, offset)
	}
	if err != nil {
		return nil, storage.E("backup.openStoredRange", storage.KindCorrupt, errors.Join(err, f.Close()))
	}
	return f, nil
}

// storedFile is an io.ReaderAt for one goroutine that mostly reads in sequence. Each jump costs a request.
type storedFile struct {
	open func(offset, end int64) (io.ReadCloser, error)

	body   io.ReadCloser // nil between requests
	source sourceErrors  // reads body
	next   int64
}

// ReadAt implements io.ReaderAt.
func (f *storedFile) ReadAt(p []byte, offset int64) (int, error) {
	end := int64(toEnd)
	if offset == 0 { // only the header of an encrypted file is read there
		end = int64(len(p))
		defer func() { _ = f.Close() }() // it was only read
	}
	if f.body == nil || offset != f.next {
		_ = f.Close() // it was only read
		body, err := f.open(offset, end)
		if err != nil {
			f.source.err = err
			return 0, err
		}
		f.body, f.source.r = body, body
	}

	n, err := io.ReadFull(&f.source, p)
	f.next = offset + int64(n)
	return n, err
}

// Close ends the current request.
func (f *storedFile) Close() error {
	body := f.body
	if body == nil {
		return nil
	}
	f.body = nil
	return body.Close()
}
