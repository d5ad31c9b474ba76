package objects

import (
	"context"
	"crypto/md5" //nolint:gosec // ETags of S3 are MD5 sums, which clients compare with their files
	"encoding/hex"
	"fmt"
	"io"
	"slices"

	"ringbin/node/audit"
	"ringbin/node/fairshare"
	"ringbin/node/internal/ids"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/audited"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Limits of multipart uploads.
const (
	PartBytesMin    = 5 << 20 // of all parts but the last
	uploadIDSymbols = 24
	completeTries   = 5 // attempts to complete an upload while other requests change its parts
)

// Begin starts a multipart upload. w.Condition must hold now, and for a [Service.CompleteUpload] without
// a condition of its own.
func (s *Service) Begin(ctx context.Context, c accounts.Caller, w Write) (meta.Upload, error) {
	if err := s.checkWrite(ctx, "objects.Begin", c, w); err != nil {
		return meta.Upload{}, err
	}
	properties, err := s.propertiesAt(w.Bucket, w.Key, newObjectProperties(w), w.Condition.isImport())
	if err != nil {
		return meta.Upload{}, err
	}
	cmd := meta.BeginUpload{
		ID: ids.Random(uploadIDSymbols), Bucket: w.Bucket, Key: w.Key, Header: w.Header, Properties: properties, Sums: w.Sums, Match: w.Condition.Match(),
	}
	if in := w.Condition.Import; in != nil {
		cmd.Origin = in.Origin
		if err := s.checkImportedLock(ctx, c, w); err != nil {
			return meta.Upload{}, err
		}
	}
	submit := func() (meta.Upload, error) {
		key, err := s.cipher.newObjectKey(ctx, w)
		if err != nil {
			return meta.Upload{}, err
		}
		cmd.Encryption = key.record
		return state.Submit[meta.Upload](ctx, s.state, c, cmd)
	}
	u, err := submit()
	if s.cipher.isEncryptionRequired(ctx, err) {
		u, err = submit()
	}
	return u, content.ExplainQuotaError(err)
}

// checkUploadMatches returns no_such_upload if u is not an upload to this bucket and key. It returns the
// same error if the caller's account is allowed none of the actions in `actions` on the upload.
func (s *Service) checkUploadMatches(op string, c accounts.Caller, u meta.UploadState, bucket, key string, actions access.Actions) error {
	if !u.Found || u.Upload.Bucket != bucket || u.Upload.Key != key {
		return missingError(op, errcode.NoSuchUpload)
	}
	b, _, err := s.state.Applied.Bucket(bucket)
	owner := u.Upload.Account
	if b.Number == u.Upload.Number { // the upload may still be charged to a former owner
		owner = b.Account
	}
	switch d := c.Client().Decide(&b, u.Upload.Request(actions, c.Key)); {
	case err != nil:
	case d.RefusedByPolicy():
		err = refusalError(op, c, d)
	case !d.Allowed && owner != c.Account:
		err = missingError(op, errcode.NoSuchUpload)
	}
	return err
}

// checkUnfinished is like checkUploadMatches, and also returns no_such_upload if the upload is
// complete.
func (s *Service) checkUnfinished(op string, c accounts.Caller, u meta.UploadState, bucket, key string, actions access.Actions) error {
	if u.Upload.Expires == 0 {
		return missingError(op, errcode.NoSuchUpload)
	}
	return s.checkUploadMatches(op, c, u, bucket, key, actions)
}

// checkUploadWritable is like checkUnfinished, and also returns append_only if the caller's key is
// append-only and did not begin the upload.
func (s *Service) checkUploadWritable(op string, c accounts.Caller, u meta.UploadState, bucket, key string, actions access.Actions) error {
	err := s.checkUnfinished(op, c, u, bucket, key, actions)
	if err == nil && !u.Upload.OpenTo(c.Key) && !c.Client().Decide(nil, access.To(access.Replace, bucket, key)).Allowed {
		err = &storage.Error{Op: op, Kind: storage.KindForbidden, Code: errcode.AppendOnly, Text: "Another key began this upload. Changing it requires the scope put or write"}
	}
	return err
}

// partSlot is the place of a new part in its upload.
type partSlot struct {
	destination

	upload meta.Upload
	claim  content.Claim // the quota to charge
}

// checkPart validates a new part of a multipart upload before its body is read. size is the announced size of the part
// in bytes, or negative if unknown.
func (s *Service) checkPart(ctx context.Context, op string, c accounts.Caller, to UploadName, number int, size int64) (partSlot, error) {
	if err := s.authorizer.requireCredentials(op, c, toUpload(access.PutObject, to.Bucket, to.Key)); err != nil {
		return partSlot{}, err
	}
	if number < 1 || number > meta.PartsMax {
		return partSlot{}, storage.Invalid(op, errcode.InvalidParameter, "partNumber", "1 to 10000")
	}
	u, _, err := state.LookUp(ctx, s.state, func() (meta.UploadState, bool, error) {
		u, err := s.state.Applied.Upload(to.ID, int64(number)-1, 1)
		return u, u.Found, err
	})
	if err != nil {
		return partSlot{}, err
	}

	if err := s.checkUploadWritable(op, c, u, to.Bucket, to.Key, access.PutObject); err != nil {
		return partSlot{}, err
	}
	if err := to.Protection.checkAgrees(u.Upload); err != nil {
		return partSlot{}, err
	}
	if err := s.cipher.checkPartAllowed(ctx, u.Upload); err != nil {
		return partSlot{}, err
	}

	mode := u.Upload.Encryption.Mode
	slot := partSlot{
		destination: destination{bucket: u.Upload.Bucket, part: number},
		upload:      u.Upload, claim: content.Claim{Account: u.Upload.Account, Bucket: to.Bucket, Mode: mode},
	}
	if slot.key, err = s.cipher.unwrap(u.Upload.Encryption, to.Protection.ClientKey); err != nil {
		return partSlot{}, err
	}
	if len(u.Parts) == 1 && u.Parts[0].Number == int64(number) && !u.Parts[0].TakenDown {
		slot.claim.Replaces = &u.Parts[0].CID
	}
	return slot, s.content.CheckLimits(ctx, slot.claim, mode.StoredSize(size))
}

// UploadPart reads a part of an upload to its end and stores it in place of an earlier part with
// that number. The arguments size, body and finish work as in [Service.Put].
//
//nolint:revive // the arguments name one part and its body; a struct of them would have no other use
func (s *Service) UploadPart(
	ctx context.Context, c accounts.Caller, to UploadName, number int, size int64, body io.Reader, finish func() (string, meta.ObjectChecksum, error),
) (Part, error) {
	const op = "objects.UploadPart"
	slot, err := s.checkPart(ctx, op, c, to, number, size)
	if err != nil {
		return Part{}, err
	}
	in, err := s.spoolBody(ctx, slot.destination, plaintext{body, size, finish})
	if err != nil {
		return Part{}, err
	}
	defer in.Close()
	p, err := s.commitPart(ctx, c, slot, in)
	return p, takenDownAsAccessDenied(op, err)
}

func (s *Service) commitPart(ctx context.Context, c accounts.Caller, slot partSlot, in incoming) (Part, error) {
	w, err := s.commitIncoming(ctx, c, slot.claim, in, func(_ storage.CID, r []storage.Receipt) meta.Command {
		return meta.PutPart{Upload: slot.upload.ID, Number: int64(slot.part), CID: in.CID, ETag: in.etag, Checksum: in.sum, Receipts: r, Mode: in.key.mode()}
	})
	if err != nil {
		return Part{}, explainRefusedPart(err)
	}
	return Part{Number: slot.part, ETag: w.ETag, Size: w.Size, Modified: w.Modified, Checksum: in.plainSum, Encryption: in.key.mode()}, nil
}

// ListParts returns up to limit parts of an unfinished upload with numbers above `after`. The result `more` reports
// whether further parts follow. If the upload has a client's key, the checksums need it.
func (s *Service) ListParts(ctx context.Context, c accounts.Caller, n UploadName, after, limit int) (u meta.Upload, parts []Part, more bool, err error) {
	const op = "objects.ListParts"
	if err := s.authorizer.authorizeRead(ctx, op, c, toUpload(access.ListParts, n.Bucket, n.Key)); err != nil {
		return meta.Upload{}, nil, false, err
	}
	read := func(limit int) (meta.UploadState, error) {
		found, err := s.state.Applied.Upload(n.ID, int64(after), limit)
		if err == nil {
			err = s.checkUnfinished(op, c, found, n.Bucket, n.Key, access.ListParts)
		}
		return found, err
	}
	found, err := read(0) // check the permission before any part is read
	if err != nil {
		return meta.Upload{}, nil, false, err
	}
	key, err := checkClientKey(found.Upload.Encryption, n.Protection.ClientKey)
	if err != nil {
		return meta.Upload{}, nil, false, err
	}
	found, err = fairshare.Load(ctx, op, func(m *fairshare.Meter) (meta.UploadState, error) {
		found, err := read(min(limit, listMax))
		m.Add(int64(len(found.Parts)) * entryMemory)
		return found, err
	})
	if err != nil {
		return meta.Upload{}, nil, false, err
	}
	parts, err = partsOf(found.Parts, key)
	return found.Upload, parts, found.More, err
}

// ListUploads returns up to l.Limit unfinished uploads of a bucket whose keys begin with l.Prefix, sorted by key and id,
// and whether more follow. The page ends early if the uploads have large headers. It ignores l.Budget.
func (s *Service) ListUploads(ctx context.Context, c accounts.Caller, l meta.UploadList) ([]meta.Upload, bool, error) {
	const op = "objects.ListUploads"
	q := access.To(access.ListUploads, l.Bucket, l.Prefix)
	if err := s.authorizer.authorizeRead(ctx, op, c, q); err != nil {
		return nil, false, err
	}
	var more bool
	uploads, err := readListing(ctx, s, op, c, q, func(budget meta.Budget) (uploads []meta.Upload, b meta.Bucket, err error) {
		l.Limit, l.Budget = min(l.Limit, listMax), budget
		b, uploads, more, err = s.state.Applied.Uploads(l)
		return uploads, b, err
	})
	return uploads, more && err == nil, err
}

// CompleteUpload joins the listed parts of a multipart upload into an object, in the given order. On success it deletes the
// parts that are not listed. A repeated call returns the same result as the first, as long as the object exists.
func (s *Service) CompleteUpload(ctx context.Context, c accounts.Caller, n UploadName, parts []Part, cond Condition) (Object, error) {
	const op = "objects.CompleteUpload"
	bucket, key, upload := n.Bucket, n.Key, n.ID
	if err := s.authorizer.requireCredentials(op, c, toUpload(access.PutObject, bucket, key)); err != nil {
		return Object{}, err
	}
	for try := 1; ; try++ {
		if err := s.state.CatchUp(ctx); err != nil {
			return Object{}, err
		}
		u, err := s.state.Applied.Upload(upload, 0, meta.PartsMax)
		if err != nil {
			return Object{}, err
		}
		if err := s.checkUploadMatches(op, c, u, bucket, key, access.PutObject); err != nil {
			return Object{}, err
		}
		if err := n.Protection.checkAgrees(u.Upload); err != nil {
			return Object{}, err
		}
		etag, err := multipartETag(op, parts)
		if err != nil {
			return Object{}, err
		}
		data, err := s.keyForCompletion(u, n.Protection.ClientKey)
		if err != nil {
			return Object{}, err
		}
		cmd := meta.CompleteUpload{Upload: upload, Revision: u.Upload.Revision, Parts: int64(len(parts)), ETag: etag, Match: cond.Match(), Import: cond.Import}
		if u.Upload.Expires != 0 { // it is not complete yet
			if err := s.prepareCompletion(unlockedUpload{u, data}, parts, cond, &cmd); err != nil {
				return Object{}, err
			}
		}
		written, err := state.Submit[meta.ObjectWritten](ctx, s.state, c, cmd)
		audit.From(ctx).AddCompletion(audited.Name{Bucket: bucket, Key: key, Version: written.Version}, u.Upload.Properties, err)
		if err == nil {
			return s.writtenObject(bucket, key, u.Upload.Header, written, data), nil
		}
		if storage.CodeOf(err) != errcode.UploadChanged || try == completeTries {
			return Object{}, err
		}
	}
}

// unlockedUpload is an upload with the key to its checksums.
type unlockedUpload struct {
	meta.UploadState

	key objectKey
}

// keyForCompletion checks the client's key of a completion. As on Amazon S3, only an upload with checksums needs it.
func (s *Service) keyForCompletion(u meta.UploadState, client *ClientKey) (objectKey, error) {
	e := u.Upload.Encryption
	switch {
	case e.Mode != meta.WithClientKey:
	case u.Upload.Expires == 0: // a repeated completion finds the key in the object; without that, Apply refuses it
		now, err := s.state.Applied.Object(u.Upload.Bucket, u.Upload.Key, "", s.state.ClusterTime())
		if err != nil || now.Object.Upload != u.Upload.ID {
			return objectKey{record: e}, err
		}
		e = now.Object.Encryption
	case slices.ContainsFunc(u.Parts, func(p meta.Part) bool { return p.Checksum.Value != "" }):
		return s.cipher.unwrap(e, client)
	}
	return checkClientKey(e, client)
}

// prepareCompletion compares the client's list of parts with the parts that the upload has. It also checks
// the object's size and checksum against cond. It then fills in cmd: the size, the checksum and the
// parts to drop.
func (s *Service) prepareCompletion(u unlockedUpload, parts []Part, cond Condition, cmd *meta.CompleteUpload) error {
	if err := s.checkCompletionStaysPrivate(u.Upload); err != nil {
		return err
	}
	const op = "objects.prepareCompletion"
	minimum := s.partBytesMin
	if u.Upload.Origin != "" { // an import keeps the source's parts, and other servers allow smaller ones
		minimum = 0
	}
	has, err := partsOf(u.Parts, u.key)
	if err != nil {
		return err
	}
	kept, unnamed, err := checkParts(op, minimum, parts, has)
	if err != nil {
		return err
	}
	size := int64(0)
	for _, p := range kept {
		size += p.Size
		cmd.Overhead += u.key.mode().StoredSize(p.Size) - p.Size
	}
	if cond.Size != nil && *cond.Size != size {
		return &storage.Error{Op: op, Kind: storage.KindInvalid, Code: errcode.SizeMismatch, Details: map[string]any{"size_bytes": size}}
	}
	if sums := u.Upload.Sums; cond.WholeChecksum != nil && sums.Algorithm != "" && sums.Whole != *cond.WholeChecksum {
		return storage.Invalid(op, errcode.BadDigest, "x-amz-checksum-type", "must be the type with which the upload began")
	}
	cmd.Size = size
	if cmd.Checksum, err = MultipartChecksum(u.Upload.Sums, cond.Checksum, kept); err != nil {
		return err
	}
	cmd.Checksum = u.key.storedChecksum(cmd.Checksum)
	cmd.Drop = unnamed
	return nil
}

// multipartETag returns the ETag of a multipart object: the MD5 of its parts' MD5 sums, a hyphen, and the
// number of parts. It returns invalid_part_order unless the numbers of the parts rise.
func multipartETag(op string, parts []Part) (string, error) {
	if len(parts) == 0 || len(parts) > meta.PartsMax {
		return "", storage.Invalid(op, errcode.InvalidPart, "parts", "1 to 10000 parts")
	}
	sum := md5.New() //nolint:gosec // see the import
	for i, p := range parts {
		if i > 0 && p.Number <= parts[i-1].Number {
			return "", storage.Invalid(op, errcode.InvalidPartOrder, "parts", "rising numbers")
		}
		b, err := hex.DecodeString(p.ETag)
		if err != nil || len(b) != md5.Size {
			return "", invalidPartError(op, p.Number)
		}
		_, _ = sum.Write(b) // a hash never fails
	}
	return fmt.Sprintf("%x-%d", sum.Sum(nil), len(parts)), nil
}

func invalidPartError(op string, number int) error {
	return &storage.Error{
		Op: op, Kind: storage.KindInvalid, Code: errcode.InvalidPart, Field: "parts", Details: map[string]any{"part": int64(number)},
		Text: fmt.Sprintf("The upload has no part %d with this ETag: send the part again", number),
	}
}

// checkParts checks the client's list of parts (`named`) against the parts that were uploaded (`has`). Each
// listed part except the last must have at least `minimum` bytes. It returns the listed parts, and the numbers of the
// uploaded parts that are not listed.
func checkParts(op string, minimum int64, named, has []Part) (kept []Part, unnamed []int64, err error) {
	for _, p := range has {
		if len(named) == 0 || named[0].Number > p.Number {
			unnamed = append(unnamed, int64(p.Number))
			continue
		}
		if named[0].Number < p.Number || named[0].ETag != p.ETag || !checksumsAgree(named[0].Checksum, p.Checksum) {
			return nil, nil, invalidPartError(op, named[0].Number)
		}
		if named = named[1:]; len(named) > 0 && p.Size < minimum {
			return nil, nil, &storage.Error{
				Op: op, Kind: storage.KindInvalid, Code: errcode.PartTooSmall, Field: "parts", Details: map[string]any{"part": int64(p.Number), "size_bytes": p.Size},
				Text: fmt.Sprintf("Part %d is too small: every part except the last must be at least 5 MiB", p.Number),
			}
		}
		kept = append(kept, p)
	}
	if len(named) > 0 {
		return nil, nil, invalidPartError(op, named[0].Number)
	}
	return kept, unnamed, nil
}

// checksumsAgree reports whether two checksums are equal, or can't be compared because their algorithms
// differ.
func checksumsAgree(a, b meta.ObjectChecksum) bool {
	return a.Algorithm != b.Algorithm || a.Value == b.Value
}

// Abort ends an unfinished upload without making an object. If `begun` is not nil, the upload must have begun in that
// second. That time never changes, so Apply need not check it.
func (s *Service) Abort(ctx context.Context, c accounts.Caller, bucket, key, upload string, begun *int64) error {
	const op = "objects.Abort"
	if err := s.authorizer.requireCredentials(op, c, toUpload(access.AbortUpload, bucket, key)); err != nil {
		return err
	}
	u, _, err := state.LookUp(ctx, s.state, func() (meta.UploadState, bool, error) {
		u, err := s.state.Applied.Upload(upload, 0, 0)
		return u, u.Found, err
	})
	if err == nil {
		err = s.checkUploadWritable(op, c, u, bucket, key, access.AbortUpload)
	}
	if err != nil {
		return err
	}
	if begun != nil && state.TruncateToSecond(*begun) != state.TruncateToSecond(u.Upload.Begun) {
		return preconditionError(op)
	}
	return s.state.RunCommandFor(ctx, c, meta.AbortUpload{Upload: upload})
}
