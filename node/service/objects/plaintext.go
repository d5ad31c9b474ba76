package objects

import (
	"bytes"
	"context"
	"errors"
	"io"
	"time"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Apply refuses an unencrypted write to a bucket that requires encryption, but by then its bytes are on the disks. So a
// node checks three times before that: on up-to-date metadata before it reads a body, on its own metadata while it
// reads, and on recent metadata before it sends the body to the owners.

// PlaintextLease is how long a node may rely on metadata without a master key. In return, s3.encryption is turned on no
// sooner than this after the first master key was committed. So unencrypted uploads need not ask the leader in a cluster
// that has never used SSE-S3.
const PlaintextLease = time.Second

// CodeUploadUnencrypted refuses a part of a multipart upload that began before its bucket required encryption.
const CodeUploadUnencrypted = "upload_unencrypted"

// awaitEncryptionRules returns once this node has applied every requirement to encrypt that was acknowledged before the call.
func (c *cipher) awaitEncryptionRules(ctx context.Context) error {
	if c.hasMasterKey() {
		return c.state.CatchUp(ctx)
	}

	if err := c.state.Within(ctx, PlaintextLease); err != nil {
		return err
	}
	if c.hasMasterKey() { // it has arrived during the wait
		return c.state.CatchUp(ctx)
	}
	return nil
}

// checkPlaintextAllowed returns [errcode.EncryptionRequired] if this node's metadata says so.
func (c *cipher) checkPlaintextAllowed(bucket string) error {
	setting := c.state.Settings().S3.Encryption
	if !setting.IsOn() {
		return nil
	}

	b, _, err := c.state.Applied.Bucket(bucket)
	if err != nil {
		return err
	}
	if setting.Requires(b) {
		return encryptionRequiredError()
	}
	return nil
}

// checkMaySend returns [errcode.EncryptionRequired] if a spooled body is unencrypted and should not be.
func (c *cipher) checkMaySend(ctx context.Context, in incoming) error {
	if in.rest != nil {
		return encryptionRequiredError()
	}
	if in.plainFor == "" {
		return nil
	}

	if err := c.state.Within(ctx, PlaintextLease); err != nil {
		return err
	}
	return c.checkPlaintextAllowed(in.plainFor)
}

func encryptionRequiredError() error {
	return &storage.Error{Op: "objects.checkPlaintextAllowed", Kind: storage.KindConflict, Code: errcode.EncryptionRequired}
}

// plaintextGate passes an unencrypted body on, and ends it early when its bucket begins to require encryption.
type plaintextGate struct {
	body  io.Reader
	check func() error
	rest  io.Reader // the bytes that did not pass; nil while the gate is open
}

// Read implements io.Reader. It checks after reading, because a client may pause for long.
func (g *plaintextGate) Read(p []byte) (int, error) {
	if g.rest != nil {
		return 0, io.EOF
	}

	n, err := g.body.Read(p)
	if err != nil && err != io.EOF { // an error that only wraps io.EOF means that the body was cut off
		return n, err
	}
	if n == 0 || g.check() == nil {
		return n, err
	}

	g.rest = bytes.NewReader(bytes.Clone(p[:n]))
	if err == nil {
		g.rest = io.MultiReader(g.rest, g.body)
	}
	return 0, io.EOF
}

// checkPartAllowed refuses a part of an unencrypted upload if the bucket requires encryption by now.
func (c *cipher) checkPartAllowed(ctx context.Context, u meta.Upload) error {
	if u.Encryption.Mode != meta.Unencrypted {
		return nil
	}

	if err := c.awaitEncryptionRules(ctx); err != nil {
		return err
	}
	return explainRefusedPart(c.checkPlaintextAllowed(u.Bucket))
}

// explainRefusedPart replaces the refusals that arise because all parts of an object have the same encryption.
func explainRefusedPart(err error) error {
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Kind == storage.KindInvalid && e.Field == "encryption" {
		return &storage.Error{
			Op: "objects.explainRefusedPart", Kind: storage.KindUnavailable,
			Text: "The upload became encrypted while this part was sent, because another part was copied from an encrypted object: send this part again",
		}
	}
	if storage.CodeOf(err) != errcode.EncryptionRequired {
		return err
	}
	return &storage.Error{
		Op: "objects.explainRefusedPart", Kind: storage.KindInvalid, Code: CodeUploadUnencrypted,
		Text: "The upload began without encryption, which the bucket now requires: abort it, and start a new upload",
	}
}
