package objects

import (
	"context"
	"crypto/sha1" //nolint:gosec // one of the checksums that clients may choose
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash"
	"hash/crc32"
	"hash/crc64"
	"strings"

	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Hashes has the algorithms that clients may choose for checksums.
var Hashes = map[string]func() hash.Hash{
	"crc32":     func() hash.Hash { return crc32.NewIEEE() },
	"crc32c":    func() hash.Hash { return crc32.New(crc32.MakeTable(crc32.Castagnoli)) },
	"crc64nvme": func() hash.Hash { return crc64.New(crc64.MakeTable(nvme)) },
	"sha1":      sha1.New,
	"sha256":    sha256.New,
	"sha512":    sha512.New,
}

// nvme is the polynomial of CRC-64/NVME, in the bit-reversed form that package hash/crc64 expects.
const nvme = 0x9a6c9329ac4bc9b5

// joined lists the CRC algorithms. They can compute the checksum of a whole object from the checksums of its parts.
var joined = map[string]*storage.CRC{
	"crc32": storage.NewCRC(crc32.IEEE, 32), "crc32c": storage.NewCRC(crc32.Castagnoli, 32), "crc64nvme": storage.NewCRC(nvme, 64),
}

// CanCombineChecksums reports whether the algorithm can compute a whole object's checksum from the checksums of its
// parts.
func CanCombineChecksums(algorithm string) bool { return joined[algorithm] != nil }

// MultipartChecksum computes the checksum of a multipart object. The result is zero if a part lacks a
// checksum. The argument `given` is the checksum that the client sent, or zero. The error is KindInvalid
// if `given` differs from the result (bad_digest), or can't be compared with it (checksum_missing).
func MultipartChecksum(sums meta.UploadSums, given meta.ObjectChecksum, parts []Part) (meta.ObjectChecksum, error) {
	const op = "objects.MultipartChecksum"
	if sums.Algorithm == "" { // the client did not choose one when it began the upload
		sums = meta.UploadSums{Algorithm: given.Algorithm, Whole: CanCombineChecksums(given.Algorithm) && !isComposite(given)}
	}
	if sums.Algorithm == "" {
		return meta.ObjectChecksum{}, nil
	}
	values := make([][]byte, len(parts))
	for i, p := range parts {
		var err error
		values[i], err = base64.StdEncoding.DecodeString(p.Checksum.Value)
		if err == nil && p.Checksum.Algorithm == sums.Algorithm && (given.Algorithm == "" || given.Algorithm == sums.Algorithm) {
			continue
		}
		if given.Algorithm == "" {
			return meta.ObjectChecksum{}, nil
		}
		return meta.ObjectChecksum{}, &storage.Error{
			Op: op, Kind: storage.KindInvalid, Code: errcode.ChecksumMissing, Err: err,
			Text: fmt.Sprintf("The %s checksum of the object can't be compared, because part %d was uploaded without one: specify the algorithm when you start the upload", given.Algorithm, p.Number),
		}
	}
	sum := meta.ObjectChecksum{Algorithm: sums.Algorithm, Value: compositeChecksum(sums.Algorithm, values)}
	if sums.Whole {
		sum.Value = combineCRCs(sums.Algorithm, values, parts)
	}
	// Some clients leave out the suffix "-N" (the number of parts) of a composite checksum.
	if plain, _, _ := strings.Cut(sum.Value, "-"); given.Value != "" && given.Value != sum.Value && given.Value != plain {
		return meta.ObjectChecksum{}, &storage.Error{
			Op: op, Kind: storage.KindInvalid, Code: errcode.BadDigest, Text: fmt.Sprintf("The object has another %s checksum than the client says", sum.Algorithm),
		}
	}
	return sum, nil
}

// isComposite reports whether sum was computed over the checksums of parts, rather than over the object's bytes.
func isComposite(sum meta.ObjectChecksum) bool { return strings.Contains(sum.Value, "-") }

// compositeChecksum returns the checksum of the parts' concatenated checksums, followed by a hyphen and the number of
// parts.
func compositeChecksum(algorithm string, values [][]byte) string {
	sum := Hashes[algorithm]()
	for _, v := range values {
		_, _ = sum.Write(v) // a hash never fails
	}
	return fmt.Sprintf("%s-%d", base64.StdEncoding.EncodeToString(sum.Sum(nil)), len(values))
}

// combineCRCs combines the CRCs of the parts into the CRC of the whole object.
func combineCRCs(algorithm string, values [][]byte, parts []Part) string {
	var sum uint64
	for i, v := range values {
		sum = joined[algorithm].Combine(sum, binary.BigEndian.Uint64(append(make([]byte, 8-len(v), 8), v...)), parts[i].Size)
	}
	return base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint64(nil, sum)[8-Hashes[algorithm]().Size():])
}

// Sums returns the kind of checksum that an unfinished multipart upload uses.
func (s *Service) Sums(ctx context.Context, c accounts.Caller, bucket, key, upload string) (meta.UploadSums, error) {
	const op = "objects.Sums"
	if err := s.authorizer.requireCredentials(op, c, toUpload(access.PutObject, bucket, key)); err != nil {
		return meta.UploadSums{}, err
	}
	u, _, err := state.LookUp(ctx, s.state, func() (meta.UploadState, bool, error) {
		u, err := s.state.Applied.Upload(upload, 0, 0)
		return u, u.Found, err
	})
	if err == nil {
		err = s.checkUnfinished(op, c, u, bucket, key, access.PutObject)
	}
	return u.Upload.Sums, err
}

// checksumForCopy computes the checksum for a copy of an object, with the algorithm that the client asked for. It
// returns nil if the copy keeps the source's checksum. It reads the object's bytes unless the checksums of its parts
// are enough.
func (s *Service) checksumForCopy(ctx context.Context, o readable, algorithm string) (*meta.ObjectChecksum, error) {
	const op = "objects.checksumForCopy"
	has, err := o.key.plainChecksum(o.Object.Checksum)
	if err != nil || algorithm == "" || has.Algorithm == algorithm && !isComposite(has) {
		return nil, err
	}
	if o.Object.Upload != "" && CanCombineChecksums(algorithm) {
		u, err := s.state.Applied.Upload(o.Object.Upload, 0, meta.PartsMax)
		if err != nil {
			return nil, err
		}
		parts, err := partsOf(u.Parts, o.key)
		if err != nil {
			return nil, err
		}
		sum, err := MultipartChecksum(meta.UploadSums{Algorithm: algorithm, Whole: true}, meta.ObjectChecksum{}, parts)
		if err != nil || u.Found && sum.Value != "" {
			return new(o.key.storedChecksum(sum)), err
		}
	}
	if err := content.CheckSize(op, s.state.Settings().MaxUploadBytes, o.Object.Size); err != nil {
		return nil, err
	}
	known, err := s.hashContent(ctx, copiedRange{o, 0, o.Object.Size}, algorithm)
	return new(o.key.storedChecksum(known.sum)), err
}

// ObjectParts returns an object, and up to limit of its parts with numbers above `after`. The parts of an object are
// numbered without gaps. The result `more` reports whether further parts follow.
func (s *Service) ObjectParts(ctx context.Context, c accounts.Caller, n Name, after, limit int) (o Object, parts []Part, more bool, err error) {
	found, err := s.findMetadata(ctx, "objects.ObjectParts", c, n)
	if err != nil {
		return Object{}, nil, false, err
	}
	if o, err = objectWithKey(found); err != nil || found.Object.Upload == "" {
		return o, nil, false, err
	}
	count := after + min(limit, listMax)
	if _, err := fairshare.Reserve(ctx, "objects.ObjectParts", min(int64(count), found.Object.Parts)*entryMemory); err != nil {
		return Object{}, nil, false, err
	}
	u, err := s.state.Applied.Upload(found.Object.Upload, 0, count)
	if err != nil {
		return Object{}, nil, false, err
	}
	parts, err = partsOf(u.Parts[min(after, len(u.Parts)):], found.key)
	for i := range parts {
		parts[i].Number = after + i + 1
	}
	return o, parts, u.More, err
}

// partsOf returns parts as clients see them.
func partsOf(all []meta.Part, key objectKey) ([]Part, error) {
	parts := make([]Part, len(all))
	for i, p := range all {
		sum, err := key.plainChecksum(p.Checksum)
		if err != nil {
			return nil, err
		}
		parts[i] = Part{Number: int(p.Number), ETag: p.ETag, Size: p.Size(), Modified: p.Modified, Checksum: sum, Encryption: p.Mode}
	}
	return parts, nil
}
