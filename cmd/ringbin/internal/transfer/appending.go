package transfer

import (
	"context"
	"crypto/md5" //nolint:gosec // the checksum of S3
	"crypto/rand"
	"encoding/hex"
	"io"
	"net/http"
	"slices"

	"ringbin/storage/meta"
)

// An import from a server follows its source, and recognizes its copies by their origins. An import of an export only
// appends what a bucket lacks. It recognizes versions by their content, and writes them as any client does, because an
// export has no stable version ids, and because the bucket may have the originals or an earlier release's copies. Such a
// bucket has a record only while the import is unfinished.

// exportIdentity is importRecord.Source for an import that appends.
const exportIdentity = "export"

// unfinishedKey is the tag that releases up to 1.2.0 gave a bucket in place of that record. A bucket whose import
// one of them left unfinished still has it.
const unfinishedKey = "ringbin-import-unfinished"

func hasUnfinishedTag(all map[string]string) bool {
	return slices.ContainsFunc(parsedSetting(all, "tagging").Tags, func(t meta.Tag) bool { return t.Key == unfinishedKey })
}

// claimSettings decides which settings an import that appends may change: missing ones, and those that it has set for the
// time being. A bucket that had objects before keeps them all, because they decide who can read those objects and when they expire.
func (b *bucketImport) claimSettings(hasObjects bool) {
	resumes := b.record.Source != ""
	b.frozen = hasObjects && !resumes && !hasUnfinishedTag(b.has)
	for _, name := range settings {
		has := settingDigest(b.has[name])
		switch {
		case b.frozen || has == "":
		case !resumes && name != "policy" && b.isInterim(name):
			b.record.Settings[name] = importedSetting{Source: has, Stored: has}
		case !b.isInterim(name) && !b.isUnchangedAtSource(name, b.settings.want[name]): // it is from another export
			delete(b.record.Settings, name)
		}
	}
	for _, name := range []string{"lifecycle", "policy"} {
		if b.has[name] != "" && !b.isImported(name) && !b.hasSetting(name, b.settings.original[name]) {
			b.addRemark("bucket %s keeps its own %s configuration, which also applies to the imported objects", b.name, name)
		}
	}
}

// isInterim reports whether a setting is as an import leaves it while it appends versions.
func (b *bucketImport) isInterim(name string) bool {
	switch name {
	case "tagging":
		return hasUnfinishedTag(b.has)
	case "object-lock":
		return parsedSetting(b.has, name).Lock.Mode == meta.LockNone
	case "publicAccessBlock":
		return b.hasSetting(name, interimBlock(b.settings.want))
	case "policy":
		return b.hasSetting(name, b.settings.interimPolicy)
	}
	return name == "versioning"
}

// keepsVersions reports whether the bucket has versioning enabled while versions are appended.
func (b *bucketImport) keepsVersions() bool {
	willEnable := b.isVersioned() && !b.frozen && b.isImported("versioning")
	return willEnable || parsedSetting(b.has, "versioning").Versioning == meta.VersionsEnabled
}

var (
	errOtherObject = skipItemError("the bucket already has different content under this key, which was kept")
	errOnlyCurrent = skipItemError("the bucket exists without versioning, so it keeps only current versions")
)

// compareContent pairs the versions of a key in their order. The source's further versions are added if ringbin has no others.
func (p comparer) compareContent(h history) (c change) {
	source, ringbin := h.source, h.ringbin
	if p.onlyCurrent && len(ringbin) < len(source) { // a later version would destroy an earlier one
		old := len(source) - 1
		if source[old].Marker {
			old++
		}
		c.gaps, c.gapReason, source, ringbin = slices.Clone(source[:old]), errOnlyCurrent, source[old:], ringbin[max(0, len(ringbin)-1):]
	}
	skipped := false
	for len(source) > 0 && len(ringbin) > 0 {
		switch v := source[0]; {
		case v.hasSameContent(ringbin[0]):
			c.kept, source, ringbin = append(c.kept, pair{v, ringbin[0]}), source[1:], ringbin[1:]
		case !v.Latest && p.accepted.coversVersion(v): // an earlier run may have skipped it
			c.gaps, source, skipped = append(c.gaps, v), source[1:], true
		default:
			c.gaps, c.gapReason, source = append(c.gaps, source...), errOtherObject, nil
		}
	}
	if skipped && p.foreign && len(source) > 0 { // a client may have restored one of the old versions
		c.gaps, c.gapReason, source = append(c.gaps, source...), errOtherObject, nil
	}
	c.add, c.foreign = source, slices.ContainsFunc(ringbin, func(v version) bool { return !v.Marker })
	if len(h.ringbin) > 0 {
		c.after = h.ringbin[len(h.ringbin)-1].ID
	}
	return c
}

// addOtherETags fills in OtherETags for the versions that ringbin may have in other parts than the source.
func (b *bucketImport) addOtherETags(ctx context.Context, h history) {
	if !b.appends || len(h.ringbin) == 0 {
		return
	}
	etags, sizes := map[string]int{}, map[int64]bool{}
	for _, v := range h.ringbin {
		etags[v.ETag], sizes[v.Size] = etags[v.ETag]+1, true
	}
	for _, v := range h.source {
		etags[v.ETag]--
	}
	for i, v := range h.source {
		if v.Marker || etags[v.ETag] >= 0 || !sizes[v.Size] {
			continue
		}
		b.mu.Lock()
		other, known := b.otherETags[v]
		b.mu.Unlock()
		if !known {
			other = b.computeETags(ctx, v)
		}
		b.mu.Lock()
		b.otherETags[v], h.source[i].OtherETags = other, other
		b.mu.Unlock()
	}
}

// computeETags returns the ETags that a version gets in one upload and in ranges, or none if it cannot be read.
func (b *bucketImport) computeETags(ctx context.Context, v version) (etags [2]string) {
	e, err := b.from.read(ctx, v, span{})
	if err != nil {
		return etags
	}
	defer func() { _ = e.body.Close() }() // it was only read
	var parts []copiedPart
	whole := md5.New() //nolint:gosec // the checksum of S3
	for left := v.Size; left > 0 || parts == nil; left -= b.rangeSize(v) {
		part := md5.New() //nolint:gosec // the checksum of S3
		if _, err := io.CopyN(io.MultiWriter(whole, part), e.body, min(left, b.rangeSize(v))); err != nil {
			return etags
		}
		parts = append(parts, copiedPart{ETag: etagOf(part.Sum(nil))})
	}
	return [2]string{hex.EncodeToString(whole.Sum(nil)), etagOfParts(parts)}
}

// appendHeaders returns the headers for the write of a version, after the one with the id `after`.
func appendHeaders(v version, after string) map[string]string {
	h := map[string]string{"Amz-Sdk-Invocation-Id": rand.Text()} // a retry gets the same response as the first attempt
	if after == "" && !v.Marker {
		h["If-None-Match"] = "*" // a client may have created the object since the bucket was listed
	}
	return h
}

// publishOldVersions sets the public ACLs of the old versions that were just appended. An ACL opens only the current
// version, so they were unreadable at the source, and must not get it until a later version hides them.
func (k *keyImport) publishOldVersions(ctx context.Context) error {
	if !k.appends || !k.writes() || !k.settings.hasACLs || k.settings.restricted || k.settings.want["acl"] != "" {
		return nil
	}
	wanted := map[string]bool{}
	for _, v := range k.change.add[:k.written] {
		if v.Latest || v.Marker {
			continue
		}
		if acl, err := k.from.readACL(ctx, v); err != nil {
			k.note(k.key, "private, because the ACL of an old version could not be read: "+err.Error())
		} else if acl.public {
			wanted[v.ID] = true
		}
	}
	if len(wanted) == 0 {
		return nil
	}
	listed, err := k.to.listKey(ctx, k.key)
	h := history{k.key, k.source, oldestFirst(listed)}
	k.addOtherETags(ctx, h)
	for _, p := range k.comparer.compare(h).kept {
		if err == nil && wanted[p.source.ID] && !p.ringbin.Latest {
			request := k.to.versionRequest(http.MethodPut, p.ringbin, "acl")
			request.Header[aclHeader] = publicRead
			_, _, err = k.to.call(ctx, request)
		}
	}
	if isItemError(err) {
		k.note(k.key, "private despite their public ACL: "+err.Error())
		return nil
	}
	return err
}
