package objects

import (
	"context"
	"errors"
	"fmt"
	"io"

	"ringbin/node/fairshare"
	"ringbin/node/internal/encryption"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// All bytes of objects enter through [Service.spoolBody] and leave through [Service.openContent]. Both demand the
// object's key, so no caller can store plaintext for an encrypted object, or take ciphertext for its content.

// plaintext is the bytes of a new object or part.
type plaintext struct {
	io.Reader

	size int64 // negative: unknown
	// finish is called at the end of the bytes, and returns their ETag and checksum. If it fails, nothing is stored.
	finish func() (etag string, sum meta.ObjectChecksum, err error)
}

// incoming is a body in this node's spool.
type incoming struct {
	*content.Received

	key      objectKey
	etag     string
	sum      meta.ObjectChecksum // as it is stored
	plainSum meta.ObjectChecksum

	plainFor string    // the bucket that must still allow this unencrypted body; "": there is nothing to check
	rest     io.Reader // if not nil, a [plaintextGate] has ended the body early, and it has no sums
}

// destination is where a body goes.
type destination struct {
	bucket string
	key    objectKey
	part   int // 0: a whole object
}

// spoolBody reads a body into this node's spool, for [Service.commitIncoming]. It encrypts the bytes on their way there.
func (s *Service) spoolBody(ctx context.Context, to destination, body plaintext) (incoming, error) {
	const op = "objects.spoolBody"
	limit := s.state.Settings().MaxUploadBytes
	if err := content.CheckSize(op, limit, body.size); err != nil {
		return incoming{}, err
	}
	key, in := to.key, incoming{key: to.key}
	gate := &plaintextGate{body: body.Reader, check: func() error { return s.cipher.checkPlaintextAllowed(to.bucket) }}
	var stored io.Reader
	if key.mode() != meta.Unencrypted {
		release, err := fairshare.Reserve(ctx, op, encryption.EncryptMemory)
		if err != nil {
			return incoming{}, err
		}
		defer release()
		stored = key.data.Encrypt(body.Reader, to.part, body.size)
	} else {
		stored, in.plainFor = gate, to.bucket
	}
	received, err := s.content.Receive(ctx, stored, key.mode().StoredSize(limit), key.mode().StoredSize(body.size), 0)
	if err != nil {
		return incoming{}, err
	}
	in.Received, in.rest = received, gate.rest
	if in.rest != nil {
		return in, nil
	}
	if body.size >= 0 && received.CID.Size() != key.mode().StoredSize(body.size) {
		err = &storage.Error{Op: op, Kind: storage.KindInvalid, Code: errcode.IncompleteBody}
	} else {
		in.etag, in.plainSum, err = body.finish()
	}
	if err != nil {
		received.Close()
		return incoming{}, err
	}
	in.etag, in.sum = key.storedSums(to.part, in.etag, in.plainSum)
	return in, nil
}

// commitIncoming stores a spooled body on its owners, and submits the command that `with` builds. It sends nothing and
// returns [errcode.EncryptionRequired] if the body is unencrypted and should not be.
func (s *Service) commitIncoming(
	ctx context.Context, c accounts.Caller, claim content.Claim, in incoming,
	with func(storage.CID, []storage.Receipt) meta.Command,
) (meta.ObjectWritten, error) {
	if err := s.cipher.checkMaySend(ctx, in); err != nil {
		return meta.ObjectWritten{}, err
	}
	return content.Commit[meta.ObjectWritten](ctx, s.content, c, claim, in.Received, with)
}

// encryptSpooled stores an object whose bucket began to require encryption after the start of its body, which is `in`.
func (s *Service) encryptSpooled(ctx context.Context, c accounts.Caller, w Write, in incoming, body plaintext) (Object, error) {
	in.ReleaseQuota()
	spooled, err := in.Open()
	if err != nil {
		return Object{}, err
	}
	defer func() { _ = spooled.Close() }() // only read

	if in.rest != nil {
		body.Reader = io.MultiReader(spooled, in.rest)
	} else {
		knownSums := func() (string, meta.ObjectChecksum, error) { return in.etag, in.sum, nil }
		body = plaintext{spooled, in.CID.Size(), knownSums}
	}
	return s.putPlaintext(ctx, c, w, body, false)
}

// readable is an object with the key to its bytes.
type readable struct {
	meta.ObjectState

	key objectKey
}

// openContent returns a reader of an object's plaintext.
func (s *Service) openContent(ctx context.Context, o readable) (Content, error) {
	const op = "objects.openContent"
	var stored *content.Content
	if o.Object.Upload == "" {
		stored = s.content.Open(ctx, o.Object.CID, o.Object.Header.ContentType)
	} else {
		stored = s.content.OpenParts(ctx, o.Parts, "")
	}
	if o.Object.Encryption.Mode == meta.Unencrypted {
		return stored, nil
	}
	blobs := []encryption.Blob{{Size: o.Object.CID.Size()}}
	if o.Object.Upload != "" {
		blobs = make([]encryption.Blob, len(o.Parts))
		for i, cid := range o.Parts {
			blobs[i] = encryption.Blob{Part: int(o.PartNumbers[i]), Size: cid.Size()}
		}
	}
	plain := o.key.data.NewReader(stored, blobs)
	if plain.Size() != o.Object.Size {
		return nil, storage.E(op, storage.KindCorrupt, fmt.Errorf("an object of %d bytes has the ciphertext of %d", o.Object.Size, plain.Size()))
	}
	d := &decrypted{Reader: plain, stored: stored, release: func() {}}
	if o.Object.Size > meta.PackageBytes {
		if release, ok := fairshare.ReserveSpare(ctx, encryption.LargeBufferBytes); ok {
			plain.UseLargeBuffer()
			d.release = release
		}
	}
	return d, nil
}

// decrypted is the [Content] of an encrypted object.
type decrypted struct {
	*encryption.Reader

	stored  io.Closer
	release func() // frees the memory of the buffers
}

// Close implements io.Closer.
func (d *decrypted) Close() error {
	d.release()
	d.release = func() {}
	return errors.Join(d.Reader.Close(), d.stored.Close())
}

// openRange returns a reader for a byte range of an object.
func (s *Service) openRange(ctx context.Context, o readable, offset, length int64) (io.ReadCloser, error) {
	bytes, err := s.openContent(ctx, o)
	if err != nil {
		return nil, err
	}
	if _, err := bytes.Seek(offset, io.SeekStart); err != nil {
		return nil, errors.Join(err, bytes.Close())
	}
	storage.ExpectEnd(bytes, offset+length)
	return struct {
		io.Reader
		io.Closer
	}{io.LimitReader(bytes, length), bytes}, nil
}
