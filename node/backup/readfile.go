package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"ringbin/storage"
)

// readFile passes the content of a file to the callback `take`. If the transfer breaks off, it calls `take`
// again. The outcomes:
//
//  1. The file is missing: KindNotFound.
//  2. It can't be read from the disk, or can't be decrypted: KindCorrupt.
//  3. The directory or bucket failed, so nothing is known about the file: that failure's error.
//  4. Otherwise the error of take.
func (tg *target) readFile(ctx context.Context, name string, take func(io.Reader) error) error {
	for try := 1; ; try++ {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		f, err := tg.openFile(ctx, name)
		if err != nil {
			return err
		}
		if f.plain.err == nil {
			err = take(f.plain)
		}
		_ = f.body.Close() // it was only read, so an error does no harm
		switch fault := f.fault(); {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case fault == nil:
			return err
		case storage.KindOf(fault) != storage.KindUnavailable, faultOf(fault) == faultOutage, try == fetchTriesMax:
			return fault
		}
	}
}

// openedFile is a file of a backup that is being read.
type openedFile struct {
	name       string
	body       io.Closer
	raw, plain *sourceErrors // before and after decryption
}

// openFile opens a file. The caller reads f.plain unless that has failed already, and closes f.body.
func (tg *target) openFile(ctx context.Context, name string) (*openedFile, error) {
	body, err := tg.files.open(ctx, tg.storedName(name))
	if err != nil {
		return nil, err
	}
	f := &openedFile{name: tg.storedName(name), body: body, raw: &sourceErrors{r: body}}
	f.plain = &sourceErrors{r: f.raw}
	if tg.key != nil {
		f.plain.r, f.plain.err = tg.key.decrypt(f.raw)
	}
	return f, nil
}

// fault returns why reading has failed, or nil. It is KindCorrupt unless the storage has failed or refused a request.
func (f *openedFile) fault() error {
	switch {
	case storage.KindOf(f.raw.err) == storage.KindUnavailable, storage.KindOf(f.raw.err) == storage.KindForbidden:
		return f.raw.err
	case f.plain.err != nil:
		return storage.E("backup.readFile", storage.KindCorrupt, fmt.Errorf("%s: %w", f.name, f.plain.err))
	}
	return nil
}

// isMissingOrCorrupt reports whether an error of read means that the file is missing or damaged.
func isMissingOrCorrupt(err error) bool {
	return storage.KindOf(err) == storage.KindNotFound || storage.KindOf(err) == storage.KindCorrupt
}

// sourceErrors is a reader that remembers its last error. After a failed copy, the caller can then tell a
// read error from a write error.
type sourceErrors struct {
	r   io.Reader
	err error
}

func (s *sourceErrors) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		s.err = err
	}
	return n, err
}

func (tg *target) readJSON(ctx context.Context, name string, v any) error {
	return tg.readFile(ctx, name, func(r io.Reader) error {
		text, err := io.ReadAll(io.LimitReader(r, manifestMax))
		if err == nil {
			err = json.Unmarshal(text, v)
		}
		if err != nil {
			return storage.E("backup.readJSON", storage.KindCorrupt, fmt.Errorf("%s: %w", tg.storedName(name), err))
		}
		return nil
	})
}
