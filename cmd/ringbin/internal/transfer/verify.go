package transfer

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	"ringbin/api/client"
)

// compareChunk is how many bytes of both sides are compared at a time.
const compareChunk = 128 << 10

// repairAdvice is for a version that ringbin cannot read. An import skips it for as long as ringbin lists it.
const repairAdvice = `If "ringbin doctor" shows no cause that you can fix, and the source has every version that you need, delete the key with all its versions in ringbin, and import it again`

// verifyKey compares all versions of a key byte for byte, with their metadata, tags and locks. It changes nothing.
func (b *bucketImport) verifyKey(ctx context.Context, h history) error {
	c := b.comparer.compare(h)
	if c.refused != nil {
		return b.recordVersion(version{Key: h.key}, false, c.refused)
	}
	for _, p := range c.kept {
		err := retryItem(func() error { return b.verifyVersion(ctx, p) })
		if _, ok := errors.AsType[unreadableError](err); ok {
			err = fixableError{skipItemError("ringbin cannot read it: %w. %s", err, repairAdvice)}
		}
		b.progress.versions.Add(1)
		if err := b.recordVersion(p.source, false, b.isolateSourceError(ctx, err)); err != nil {
			return err
		}
	}
	report := func(reason string, all ...version) {
		for _, v := range all {
			_ = b.recordVersion(v, false, skipItemError("%s", reason)) // it returns nil for an item's error
		}
	}
	const missing = "ringbin does not have it, or has an earlier state of it"
	for _, v := range c.gaps {
		_ = b.recordVersion(v, false, missingError{skipItemError(missing)}) // it returns nil for an item's error
	}
	report(missing, c.add...)
	for _, v := range c.erase {
		report("the source no longer has it", version{Key: v.Key, ID: v.sourceID()})
	}
	if c.unexpire != nil {
		report("it has expired in ringbin, but not at the source", version{Key: h.key})
	}
	return b.reportExpired(ctx, c)
}

func (b *bucketImport) verifyVersion(ctx context.Context, p pair) error {
	if p.source.Marker {
		return nil
	}
	content, err := b.openContent(ctx, p.source, span{}, p.source.Size)
	if err != nil {
		return missingError{err}
	}
	defer content.close()
	resp, err := b.openCopy(ctx, p.ringbin)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }() // it was only read
	source, err := b.describe(ctx, b.from, p.source, content.header)
	if err != nil {
		return err
	}
	ringbin, err := b.describe(ctx, b.to, p.ringbin, resp.Header)
	if err != nil {
		return err
	}
	if err := compareBytes(content.body, resp.Body, p.source.Size); err != nil {
		return err
	}
	if names := differingHeaders(source, ringbin, p.source); len(names) > 0 {
		return skipItemError("the bytes are equal, but these differ: %s", strings.ToLower(strings.Join(names, ", ")))
	}
	if err := b.checkCopyEncrypted(p.source.Key, source, ringbin); err != nil {
		return err
	}
	if p.source.ETag != "" && p.source.ETag != p.ringbin.ETag {
		b.note(p.source.Key, lossETag)
	}
	if p.source.Modified/1000 != p.ringbin.Modified/1000 {
		b.note(p.source.Key, "with another Last-Modified")
	}
	return nil
}

// openCopy starts the download of a version from ringbin. The caller must close the response's body.
func (b *bucketImport) openCopy(ctx context.Context, v version) (resp *http.Response, err error) {
	err = b.to.retry(ctx, func(c *client.Client) (err error) {
		resp, err = openObject(ctx, c, b.name, b.to.readRequest(http.MethodGet, v)) //nolint:bodyclose // the caller does
		return err
	})
	if e, ok := errors.AsType[unreadableError](err); ok {
		return nil, itemError{error: e} // retry has made all attempts
	}
	return resp, explainReadError(err)
}

// compareBytes returns an error unless two readers have the same content, which is expected to have `size` bytes.
func compareBytes(source, ringbin io.Reader, size int64) error {
	chunk := min(size+1, compareChunk)
	ours, theirs := make([]byte, chunk), make([]byte, chunk)
	for {
		var counts [2]int
		for i, side := range []struct {
			r      io.Reader
			buffer []byte
		}{{source, theirs}, {ringbin, ours}} {
			var err error
			if counts[i], err = io.ReadFull(side.r, side.buffer); isItemError(err) || err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
				return err
			}
		}
		if !bytes.Equal(theirs[:counts[0]], ours[:counts[1]]) {
			return fixableError{skipItemError("the bytes differ: to import it again, delete the key with all its versions in ringbin")}
		}
		if counts[0] < len(theirs) {
			return nil
		}
	}
}
