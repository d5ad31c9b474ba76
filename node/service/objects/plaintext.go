package objects

import (
	"bytes"
	"context"
	"io"
	"time"

	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/storage"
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
func (s *Service) awaitEncryptionRules(ctx context.Context) error {
	if !s.HasMasterKey() {
		if err := s.state.Within(ctx, PlaintextLease); err != nil || !s.HasMasterKey() {
			return err
		}
	}
	return s.state.CatchUp(ctx)
}

// checkPlaintextAllowed returns [meta.CodeEncryptionRequired] if this node's metadata says so.
func (s *Service) checkPlaintextAllowed(bucket string) error {
	setting := s.state.Settings().S3.Encryption
	if !setting.IsOn() {
		return nil
	}
	b, _, err := s.state.Applied.Bucket(bucket)
	if err == nil && setting.Requires(b) {
		return encryptionRequiredError()
	}
	return err
}

func encryptionRequiredError() error {
	return &storage.Error{Op: "objects.checkPlaintextAllowed", Kind: storage.KindConflict, Code: meta.CodeEncryptionRequired}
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

// commitIncoming stores a spooled body on its owners, and submits the command that `with` builds. It sends nothing and
// returns [meta.CodeEncryptionRequired] if the body is unencrypted and should not be.
func (s *Service) commitIncoming(
	ctx context.Context, c accounts.Caller, claim content.Claim, in incoming, with func(storage.CID, []storage.Receipt) meta.Command,
) (meta.ObjectWritten, error) {
	if in.rest != nil {
		return meta.ObjectWritten{}, encryptionRequiredError()
	}
	if in.plainFor != "" {
		if err := s.state.Within(ctx, PlaintextLease); err != nil {
			return meta.ObjectWritten{}, err
		}
		if err := s.checkPlaintextAllowed(in.plainFor); err != nil {
			return meta.ObjectWritten{}, err
		}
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
		body = plaintext{spooled, in.CID.Size(), func() (string, meta.ObjectChecksum, error) { return in.etag, in.sum, nil }}
	}
	return s.putPlaintext(ctx, c, w, body, false)
}

// guardedBucket returns the bucket whose requirement to encrypt applies to the parts of an unencrypted upload. It returns
// "" for a bucket from before Level6, whose clients may rely on finishing such an upload.
func (s *Service) guardedBucket(u meta.Upload) string {
	if u.Encryption.Mode != meta.Unencrypted {
		return ""
	}
	if b, _, err := s.state.Applied.Bucket(u.Bucket); err == nil && b.Level < meta.Level6 {
		return ""
	}
	return u.Bucket
}

// checkPartAllowed refuses a part of an unencrypted upload if the bucket requires encryption by now.
func (s *Service) checkPartAllowed(ctx context.Context, u meta.Upload) error {
	bucket := s.guardedBucket(u)
	if bucket == "" {
		return nil
	}
	if err := s.awaitEncryptionRules(ctx); err != nil {
		return err
	}
	return explainRefusedPart(s.checkPlaintextAllowed(bucket))
}

// explainRefusedPart replaces [meta.CodeEncryptionRequired], because all parts of an object have the same encryption.
func explainRefusedPart(err error) error {
	if storage.CodeOf(err) != meta.CodeEncryptionRequired {
		return err
	}
	return &storage.Error{
		Op: "objects.explainRefusedPart", Kind: storage.KindInvalid, Code: CodeUploadUnencrypted,
		Text: "The upload began without encryption, which the bucket now requires: abort it, and start a new upload",
	}
}
