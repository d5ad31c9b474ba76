package objects

import (
	"cmp"
	"context"
	"crypto/md5" //nolint:gosec // ETags of S3 are MD5 sums, which clients compare with their files
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"
	"time"

	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Limits on how many objects and parts a node reads for copying at the same time.
const (
	copiesMax  = 32
	copiesEach = 4           // of one account
	copiesWait = time.Minute // longest wait for a slot; SDKs wait as long for a response
)

// copyTries is how often a copy is tried while its source is being replaced.
const copyTries = 5

// Copy makes a new object with the source's content. The new object gets the source's HTTP headers unless replaceHeader
// is set. If both have the same [meta.EncryptionMode] they share their blobs, so no bytes are copied. A multipart object
// can be shared with another account only if one of the buckets has members. Otherwise the error code is other_owner.
func (s *Service) Copy(ctx context.Context, c accounts.Caller, from Source, to Write, replaceHeader bool) (Object, error) {
	const op = "objects.Copy"
	if err := s.checkWrite(ctx, op, c, to); err != nil {
		return Object{}, err
	}
	if from.hasNameOf(to) && from.Version == "" && !replaceHeader && !to.Renew {
		return Object{}, storage.Invalid(op, errcode.CopyOntoItself, "source", "another object, or new headers")
	}
	for try := 1; ; try++ {
		o, err := s.copyOnce(ctx, c, from, to, replaceHeader)
		if code := storage.CodeOf(err); code != errcode.SourceChanged && code != errcode.EncryptionRequired || try == copyTries {
			return o, takenDownAsAccessDenied(op, content.ExplainQuotaError(err))
		}
	}
}

// copyOnce copies the source as it is now. Apply refuses the copy if the source changes meanwhile, so that a copy onto
// itself never undoes a concurrent write.
func (s *Service) copyOnce(ctx context.Context, c accounts.Caller, from Source, to Write, replaceHeader bool) (Object, error) {
	from.For, from.copiesTags = access.GetObject, to.KeepTags
	found, err := s.findReadableObject(ctx, "objects.Copy", c, from.Name)
	source := found.Object
	if err == nil {
		err = s.checkSource(from, source, to.copyID(from))
	}
	if err != nil {
		return Object{}, err
	}
	if to.Properties, err = s.propertiesOfCopy(from, source, to); err != nil {
		return Object{}, err
	}
	to.decrypts = asksToDecrypt(from, to, replaceHeader, s.state.Settings().S3.Encryption)
	cmd := meta.CopyObject{
		FromBucket: from.Bucket, FromKey: from.Key, FromETag: source.ETag, FromModified: source.Modified, FromEncryption: source.Encryption,
		Bucket: to.Bucket, Key: to.Key, Match: to.Condition.Match(), Call: to.copyID(from), Properties: newObjectProperties(to),
		FromVersion: s.versionForCommand(found.Bucket, from.Version),
	}
	if cmd.Properties, err = s.propertiesAt(to.Bucket, to.Key, cmd.Properties, false); err != nil {
		return Object{}, err
	}
	header := source.Header
	if replaceHeader {
		header, cmd.Header = to.Header, &to.Header
	}
	var written meta.ObjectWritten
	key := objectKey{record: source.Encryption}
	switch done, _ := s.state.Applied.HasStoredS3Result(cmd.Call); { // checkSource has reported any error
	case done && from.hasNameOf(to) && from.Version == "":
		// The first attempt may have changed the source's key, and a client that got an error would discard the new one.
		cmd.FromETag = "" // so Apply returns the stored result, or source_changed
		key, _ = checkClientKey(source.Encryption, to.Protection.ClientKey)
		written, err = state.Submit[meta.ObjectWritten](ctx, s.state, c, cmd)
	case to.AsStored:
		cmd.AsStored = true
		written, err = state.Submit[meta.ObjectWritten](ctx, s.state, c, cmd)
	default:
		written, key, err = s.submitCopy(ctx, c, cmd, found, from.ClientKey, to)
	}
	if err != nil {
		return Object{}, err
	}
	o := s.writtenObject(to.Bucket, to.Key, header, written, key)
	o.SourceVersion = found.Bucket.VersionID(source)
	return o, nil
}

// submitCopy adds the encryption and the checksum to a command that copies `found`, and submits it. It also returns the
// key of the copy.
func (s *Service) submitCopy(
	ctx context.Context, c accounts.Caller, cmd meta.CopyObject, found meta.ObjectState, sourceKey *ClientKey, to Write,
) (written meta.ObjectWritten, key objectKey, err error) {
	source := readable{ObjectState: found}
	if source.key, err = s.cipher.unwrap(found.Object.Encryption, sourceKey); err != nil {
		return written, key, err
	}
	if key, err = s.cipher.keyForCopy(ctx, source.key, to); err != nil {
		return written, key, err
	}
	publishForecast(ctx, source, key)
	if key.mode() != source.key.mode() {
		written, err = s.convertCopy(ctx, c, cmd, source, key, to)
		return written, key, err
	}
	if key.mode() != meta.Unencrypted {
		if key, err = s.cipher.wrap(source.key.data, key.mode(), to.Protection.ClientKey); err != nil {
			return written, key, err
		}
	}
	cmd.Encryption = key.record
	if cmd.Checksum, err = s.checksumForCopy(ctx, source, to.Sums.Algorithm); err != nil {
		return written, key, err
	}
	written, err = state.Submit[meta.ObjectWritten](ctx, s.state, c, cmd)
	return written, key, err
}

// convertCopy stores the bytes of `source` again under `key`, as a single blob, and submits the command with them.
func (s *Service) convertCopy(ctx context.Context, c accounts.Caller, cmd meta.CopyObject, source readable, key objectKey, to Write) (meta.ObjectWritten, error) {
	size := source.Object.Size
	if limit := s.state.Settings().MaxUploadBytes; size > limit {
		return meta.ObjectWritten{}, &storage.Error{
			Op: "objects.convertCopy", Kind: storage.KindTooLarge, Code: errcode.PayloadTooLarge,
			Text: fmt.Sprintf("A copy that changes the encryption is limited to %d bytes, and the object has %d: use a multipart copy", limit, size),
		}
	}
	claim, err := s.checkDestination(ctx, c, to, cmd.Call, key.mode(), size)
	if err != nil {
		return meta.ObjectWritten{}, err
	}
	in, err := s.spoolCopy(ctx, copiedRange{source, 0, size}, destination{to.Bucket, key, 0}, cmp.Or(to.Sums.Algorithm, source.Object.Checksum.Algorithm))
	if err != nil {
		return meta.ObjectWritten{}, err
	}
	defer in.Close()
	return s.commitIncoming(ctx, c, claim, in, func(_ storage.CID, r []storage.Receipt) meta.Command {
		cmd.Encryption, cmd.Checksum, cmd.Content = key.record, &in.sum, &meta.CopiedContent{CID: in.CID, ETag: in.etag, Receipts: r}
		return cmd
	})
}

// checkSource checks the conditions on the source of a copy, unless an earlier attempt of the call has succeeded. Apply
// refuses the command if o is no longer the source, so the conditions still hold when the copy is made.
func (s *Service) checkSource(from Source, o meta.Object, call meta.Call) error {
	if done, err := s.state.Applied.HasStoredS3Result(call); done || err != nil {
		return err
	}
	return from.Check(o)
}

// copiedRange is the bytes that a copy reads.
type copiedRange struct {
	readable

	offset, length int64
}

// UploadPartCopy copies a byte range of an object into a part of a multipart upload. It returns KindRange (invalid_range)
// if the range exceeds the object.
func (s *Service) UploadPartCopy(ctx context.Context, c accounts.Caller, to UploadName, number int, from Source) (Part, error) {
	const op = "objects.UploadPartCopy"
	source, err := s.findCopiedRange(ctx, c, from)
	if err != nil {
		return Part{}, err
	}
	slot, err := s.checkPart(ctx, op, c, to, number, source.length)
	if err != nil {
		return Part{}, err
	}
	changed, err := s.protectUpload(ctx, c, slot.upload, source.Object)
	if changed && err == nil {
		slot, err = s.checkPart(ctx, op, c, to, number, source.length)
	}
	if err != nil {
		return Part{}, err
	}

	publishForecast(ctx, source.readable, slot.key)
	var p Part
	if source.key.mode() == meta.Unencrypted && slot.key.mode() == meta.Unencrypted {
		p, err = s.sharePart(ctx, c, slot, source)
	} else { // each blob has its own key, so none can be shared
		p, err = s.convertPart(ctx, c, slot, source)
	}
	if err != nil {
		return Part{}, takenDownAsAccessDenied(op, err)
	}
	p.SourceVersion = source.Bucket.VersionID(source.Object)
	return p, nil
}

func (s *Service) findCopiedRange(ctx context.Context, c accounts.Caller, from Source) (copiedRange, error) {
	const op = "objects.findCopiedRange"
	found, err := s.findReadableBytes(ctx, op, c, from.Name)
	if err == nil {
		err = from.Check(found.Object)
	}
	if err != nil {
		return copiedRange{}, err
	}
	size := found.Object.Size
	length := cmp.Or(from.Length, size-from.Offset)
	if from.Offset < 0 || length < 0 || from.Offset > size-length {
		return copiedRange{}, &storage.Error{Op: op, Kind: storage.KindRange, Code: errcode.InvalidRange, Details: map[string]any{"size_bytes": size}}
	}
	return copiedRange{found, from.Offset, length}, content.CheckSize(op, s.state.Settings().MaxUploadBytes, length)
}

func (s *Service) convertPart(ctx context.Context, c accounts.Caller, slot partSlot, source copiedRange) (Part, error) {
	in, err := s.spoolCopy(ctx, source, slot.destination, slot.upload.Sums.Algorithm)
	if err != nil {
		return Part{}, err
	}
	defer in.Close()
	return s.commitPart(ctx, c, slot, in)
}

// sharePart makes a part of unencrypted bytes. If they are exactly one stored blob, it usually reuses that blob without
// reading it. It transfers bytes only if the nodes that should store them lack them.
func (s *Service) sharePart(ctx context.Context, c accounts.Caller, slot partSlot, source copiedRange) (Part, error) {
	sums := slot.upload.Sums
	known, err := s.findBlobMatchingRange(source.ObjectState, source.offset, source.length)
	if known.sum.Algorithm != sums.Algorithm {
		known.sum = meta.ObjectChecksum{}
	}
	// Read the bytes if their ETag is unknown, or if the client wants a whole-object checksum and this part's checksum
	// is unknown. A composite checksum (one made of the parts' checksums) is not worth a read. Without a read,
	// the part has no checksum, and neither has the object.
	if err == nil && (known.etag == "" || sums.Whole && known.sum.Value == "") {
		known, err = s.hashContent(ctx, source, sums.Algorithm)
	}
	if err != nil {
		return Part{}, err
	}
	body := content.Known{CID: known.cid, Open: func(ctx context.Context) (io.ReadCloser, error) {
		return s.openRange(ctx, source.readable, source.offset, source.length)
	}}
	written, err := content.Commit[meta.ObjectWritten](ctx, s.content, c, slot.claim, body, func(_ storage.CID, r []storage.Receipt) meta.Command {
		return meta.PutPart{Upload: slot.upload.ID, Number: int64(slot.part), CID: known.cid, ETag: known.etag, Checksum: known.sum, Receipts: r}
	})
	return Part{Number: slot.part, ETag: written.ETag, Size: written.Size, Modified: written.Modified, Checksum: written.Checksum}, explainRefusedPart(err)
}

// summed is the CID, ETag and checksum of some content. etag is empty if they are not known.
type summed struct {
	cid  storage.CID
	etag string
	sum  meta.ObjectChecksum
}

// findBlobMatchingRange returns the CID, ETag and checksum of a byte range that is exactly one stored
// blob: the whole object or one part. Otherwise it returns the zero value.
func (s *Service) findBlobMatchingRange(o meta.ObjectState, offset, length int64) (summed, error) {
	if o.Object.Upload == "" {
		if length == o.Object.Size {
			return summed{o.Object.CID, o.Object.ETag, o.Object.Checksum}, nil
		}
		return summed{}, nil
	}
	end := int64(0)
	at := slices.IndexFunc(o.Parts, func(part storage.CID) bool {
		end += part.Size()
		return end >= offset+length
	})
	if at < 0 || end != offset+length || o.Parts[at].Size() != length {
		return summed{}, nil
	}
	// Fetch the part's record, assuming that the part numbers have no gaps. With gaps this may fetch another part,
	// which nearly always has a different CID. In that case return the zero value, so that the caller reads the bytes.
	u, err := s.state.Applied.Upload(o.Object.Upload, int64(at), 1)
	if err != nil || len(u.Parts) == 0 || u.Parts[0].CID != o.Parts[at] {
		return summed{}, err
	}
	return summed{u.Parts[0].CID, u.Parts[0].ETag, u.Parts[0].Checksum}, nil
}

// readForCopy passes the bytes of a range to `use`, with a checksum if algorithm is set. It limits each account to a
// few concurrent calls, because one small copy request can make the nodes read 5 GiB.
func (s *Service) readForCopy(ctx context.Context, source copiedRange, algorithm string, use func(plaintext) error) error {
	release, err := s.copies.Acquire(ctx, "objects.readForCopy", 1, copiesWait)
	if err != nil {
		return err
	}
	defer release()
	body, err := s.openRange(ctx, source.readable, source.offset, source.length)
	if err != nil {
		return err
	}
	r := &summingReader{r: body, left: source.length, md5: md5.New()} //nolint:gosec // see the import
	if create := Hashes[algorithm]; create != nil {
		r.algorithm, r.chosen = algorithm, create()
	}
	err = use(plaintext{Reader: r, size: source.length, finish: r.sums})
	return errors.Join(cmp.Or(r.failed, err), body.Close()) // the spool would blame a failed read on the client
}

// summingReader computes the ETag and the checksum of the bytes that it reads.
type summingReader struct {
	r         io.Reader
	left      int64
	failed    error
	md5       hash.Hash
	algorithm string
	chosen    hash.Hash // nil: no checksum
}

// Read implements io.Reader.
func (r *summingReader) Read(p []byte) (int, error) {
	n, err := r.r.Read(p)
	r.left -= int64(n)
	_, _ = r.md5.Write(p[:n]) // hashes never fail
	if r.chosen != nil {
		_, _ = r.chosen.Write(p[:n])
	}
	switch {
	case !errors.Is(err, io.EOF):
		r.failed = err
	case r.left != 0:
		r.failed = storage.E("objects.Read", storage.KindInternal, io.ErrUnexpectedEOF)
	}
	return n, cmp.Or(r.failed, err)
}

func (r *summingReader) sums() (etag string, sum meta.ObjectChecksum, err error) {
	if r.chosen != nil {
		sum = meta.ObjectChecksum{Algorithm: r.algorithm, Value: base64.StdEncoding.EncodeToString(r.chosen.Sum(nil))}
	}
	return hex.EncodeToString(r.md5.Sum(nil)), sum, r.failed
}

// spoolCopy is [Service.spoolBody] for the bytes of another object.
func (s *Service) spoolCopy(ctx context.Context, source copiedRange, to destination, algorithm string) (in incoming, err error) {
	err = s.readForCopy(ctx, source, algorithm, func(body plaintext) (err error) {
		in, err = s.spoolBody(ctx, to, body)
		return err
	})
	if err != nil && in.Received != nil {
		in.Close()
	}
	return in, err
}

// hashContent computes the CID and ETag of a range's plaintext, plus its checksum if algorithm is set.
func (s *Service) hashContent(ctx context.Context, source copiedRange, algorithm string) (known summed, err error) {
	err = s.readForCopy(ctx, source, algorithm, func(body plaintext) (err error) {
		hash := storage.NewHasher()
		if _, err = io.Copy(hash, body); err != nil {
			return err
		}
		if known.etag, known.sum, err = body.finish(); err != nil {
			return err
		}
		known.cid, err = hash.CID()
		return err
	})
	return known, err
}
