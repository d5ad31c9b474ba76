package transfer

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"ringbin/api/client"
	s3api "ringbin/api/s3"
	"ringbin/api/web"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// Headers of an object besides those in keptHeaders.
const (
	tagsHeader     = "X-Amz-Tagging"
	aclHeader      = "X-Amz-Acl"
	checksumPrefix = "X-Amz-Checksum-"
)

// description is everything that S3 shows of a version besides its bytes.
type description struct {
	headers map[string]string // those with which an upload sets its metadata, tags, lock, ACL and encryption

	checksum  meta.ObjectChecksum
	whole     bool // the checksum of a multipart object covers its bytes, and not the checksums of its parts
	encrypted bool
	kmsETag   bool     // its ETag is not a digest of its content
	losses    []string // what cannot be carried over
}

// errChanged means that the version is no longer as listed. The import lists its key again.
var errChanged = itemError{error: fixableError{errors.New("it changed at the source while it was copied: run the import again")}, again: true}

// hasETagOf reports whether a response has the version's ETag, which a proxy may have changed.
func (v version) hasETagOf(h http.Header) bool {
	return unquoteETag(h.Get("Etag")) == v.ETag || web.MatchesETag(h.Values("Etag"), v.ETag)
}

// wasOverwritten reports whether a response has other content than the listed version. Only the version null can change.
func (v version) wasOverwritten(h http.Header) bool {
	if h.Get("Etag") != "" && v.ETag != "" {
		return v.isNull() && !v.hasETagOf(h)
	}
	modified, err := http.ParseTime(h.Get("Last-Modified")) // a CDN may remove the ETag
	return v.isNull() && err == nil && v.Modified > 0 && modified.Unix() != v.Modified/1000
}

// readRequest returns the request for a version's content and headers.
func (r *remote) readRequest(method string, v version) client.Request {
	request := r.versionRequest(method, v, "")
	request.Header["X-Amz-Checksum-Mode"] = "ENABLED"
	return request
}

// head describes a version without reading its content.
func (b *bucketImport) head(ctx context.Context, side versionReader, v version) (description, error) {
	h, err := side.stat(ctx, v)
	if err != nil {
		return description{}, err
	}
	return b.describe(ctx, side, v, h)
}

// describe returns the description of a version from the headers of its response. It requests its tags and ACL if necessary.
func (b *bucketImport) describe(ctx context.Context, side versionReader, v version, h http.Header) (d description, err error) {
	if v.wasOverwritten(h) {
		return d, errChanged
	}
	d = description{headers: objectHeaders(h), encrypted: h.Get(sseHeader) != ""}
	d.kmsETag = d.encrypted && (h.Get(sseHeader) != sseAlgorithm || partCount(v.ETag) > 0 && !b.isAmazon && !b.settings.isRingbin) // MinIO hashes the encrypted parts
	if d.headers[lockHold] != "ON" {
		delete(d.headers, lockHold)
	}
	if until, err := time.Parse(time.RFC3339, d.headers[lockUntil]); err == nil {
		d.headers[lockUntil] = formatMillis(until.UnixMilli())
	}
	d.readChecksum(h)
	b.keepEncryption(&d, h)
	if err := b.noteLosses(&d, h); err != nil {
		return d, err
	}
	tags, err := side.readTags(ctx, v, h)
	if err != nil {
		return d, err
	}
	d.keepTags(tags)
	err = b.describeACL(ctx, side, v, &d)
	return d, err
}

// keepTags adds those of the tags in a value of tagsHeader that ringbin accepts.
func (d *description) keepTags(header string) {
	all, err := url.ParseQuery(header)
	if err != nil { // adaptObject refuses it
		d.headers[tagsHeader] = header
		return
	}
	var kept []meta.Tag
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if more := append(slices.Clip(kept), meta.Tag{Key: key, Value: all.Get(key)}); objects.CheckTags("transfer.keepTags", more, objects.ObjectTagsMax) == nil {
			kept = more
			continue
		}
		all.Del(key)
		d.losses = append(d.losses, fmt.Sprintf("without their tag %q, which ringbin does not accept", key))
	}
	if len(all) > 0 {
		d.headers[tagsHeader] = all.Encode()
	}
}

func formatMillis(ms int64) string {
	return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z")
}

func (d *description) isLocked() bool { return d.headers[lockHold] != "" || d.isRetained() }

func (d *description) isRetained() bool {
	return d.headers[lockUntil] > formatMillis(time.Now().UnixMilli())
}

func (d *description) readChecksum(h http.Header) {
	for _, algorithm := range slices.Sorted(maps.Keys(objects.Hashes)) {
		if value := h.Get(checksumPrefix + algorithm); value != "" {
			d.checksum = meta.ObjectChecksum{Algorithm: algorithm, Value: value}
			d.whole = h.Get(checksumPrefix+"Type") == "FULL_OBJECT" || algorithm == "crc64nvme" // Garage omits the type of a composite one
			return
		}
	}
}

// noteLosses records the properties that ringbin does not have. It returns an error for an archived object.
func (b *bucketImport) noteLosses(d *description, h http.Header) error {
	class := cmp.Or(h.Get("X-Amz-Storage-Class"), "STANDARD")
	if (class == "GLACIER" || class == "DEEP_ARCHIVE") && !strings.Contains(h.Get("X-Amz-Restore"), `ongoing-request="false"`) {
		return skipItemError("it is archived in %s: restore it at the source", class)
	}
	for loss, applies := range map[string]bool{
		"stored as STANDARD instead of their storage class":                   class != "STANDARD",
		"without their website redirect, which ringbin does not have":         h.Get("X-Amz-Website-Redirect-Location") != "",
		"without some metadata that the source cannot return as HTTP headers": h.Get("X-Amz-Missing-Meta") != "",
	} {
		if applies {
			d.losses = append(d.losses, loss)
		}
	}
	return nil
}

// describeACL adds the ACL that a version needs in ringbin. Only a current version can be public there.
func (b *bucketImport) describeACL(ctx context.Context, side versionReader, v version, d *description) error {
	if !b.readsACLs.Load() {
		return nil
	}
	acl, err := side.readACL(ctx, v)
	public, isSource := acl.public && b.settings.hasACLs, side != b.to
	switch {
	case isUnsupported(err) && isSource && !b.settings.isRingbin: // from ringbin, a private object would inherit the bucket's ACL
		b.readsACLs.Store(false)
	case httpStatusOf(err) == http.StatusForbidden:
		d.losses = append(d.losses, "private, because the source's key cannot read their ACLs")
	case err != nil:
		return err
	case acl.others:
		d.losses = append(d.losses, "without their ACL grants to other users or groups")
	}
	if public && isSource {
		if public, err = b.isPublicAtSource(ctx, v); err != nil {
			return err
		}
		switch {
		case b.settings.restricted:
			d.losses = append(d.losses, "private despite their public ACL, because the bucket's policy may restrict it, or its ACL is unknown")
		case b.appends && !v.Latest: // see publishOldVersions
			public = b.settings.want["acl"] == publicRead
		case !public && (v.Latest || b.settings.want["acl"] == ""):
			d.losses = append(d.losses, "private despite their public ACL, because the source does not serve them to anonymous clients")
		}
	}
	b.chooseACL(d, public, isSource)
	return nil
}

// chooseACL gives a version an ACL of its own if the bucket's would not make it as public as it should be.
func (b *bucketImport) chooseACL(d *description, public, isSource bool) {
	bucketIsPublic := b.has["acl"] == publicRead
	inherits := b.settings.want["acl"] == publicRead && (isSource || bucketIsPublic)
	exposed := inherits || (b.appends && bucketIsPublic)
	if public && !inherits {
		d.headers[aclHeader] = publicRead
	} else if !public && exposed {
		d.headers[aclHeader] = "private"
	}
}

// isPublicAtSource reports whether a version with a public ACL can really be read without a key.
func (b *bucketImport) isPublicAtSource(ctx context.Context, v version) (bool, error) {
	if !v.Latest || b.settings.restricted || b.settings.isRingbin {
		return v.Latest && !b.settings.restricted, nil
	}
	_, _, err := b.anonymous.call(ctx, b.anonymous.keyRequest(http.MethodHead, v.Key, nil))
	if status := httpStatusOf(err); status == http.StatusForbidden || status == http.StatusUnauthorized {
		return false, nil
	}
	return err == nil, explainReadError(err)
}

// describePair describes a version on both sides.
func (b *bucketImport) describePair(ctx context.Context, p pair) (source, ringbin description, err error) {
	if source, err = b.head(ctx, b.from, p.source); err != nil {
		return source, ringbin, missingError{err}
	}
	ringbin, err = b.head(ctx, b.to, p.ringbin)
	return source, ringbin, err
}

// differingHeaders returns the names of the headers in which the description of an imported version differs from the source's.
func differingHeaders(source, ringbin description, v version) (names []string) {
	for _, name := range slices.Concat(slices.Collect(maps.Keys(source.headers)), slices.Collect(maps.Keys(ringbin.headers))) {
		want, wanted := source.headers[name]
		unknowable := name == aclHeader && !v.Latest || name == "Content-Type" && !wanted                // ringbin returns a default type
		if s3api.StoredHeader(name, want) != ringbin.headers[name] && !unknowable && name != sseHeader { // ringbin may encrypt more than the source
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// updateProperties copies the tags, lock and ACL of a version that both sides have, and reports whether any differed.
func (b *bucketImport) updateProperties(ctx context.Context, p pair) (updated bool, err error) {
	source, ringbin, err := b.describePair(ctx, p)
	if err != nil {
		return false, err
	}
	names := differingHeaders(source, ringbin, p.source)
	if len(names) > 0 && (p.ringbin.Edited || p.ringbin.isDirect()) {
		return false, errConflict
	}
	fixed := b.checkCopyEncrypted(p.source.Key, source, ringbin)
	for _, name := range names {
		subresource, document := propertyDocument(name, source.headers)
		if subresource == "" {
			fixed = skipItemError("its header %s has changed at the source: to import it again, delete the key with all its versions in ringbin", name)
			continue
		}
		request := b.to.versionRequest(http.MethodPut, p.ringbin, subresource)
		request.Header[s3api.IfOriginHeader], request.Header["X-Amz-Bypass-Governance-Retention"] = p.ringbin.Origin, "true"
		if request.Body = bodyOpener([]byte(document)); name == aclHeader {
			request.Header[aclHeader] = cmp.Or(source.headers[name], b.settings.want["acl"], "private")
		}
		if !b.writes() {
			continue
		}
		if _, _, err := b.to.call(ctx, request); err != nil {
			return false, explainWriteError(err)
		}
	}
	return len(names) > 0, fixed
}

// propertyDocument returns the subresource that changes what a header has set, or "", and the body for its request.
func propertyDocument(name string, headers map[string]string) (subresource, document string) {
	element := func(name, text string, children ...xmlNode) xmlNode {
		return xmlNode{XMLName: xml.Name{Local: name}, Text: text, Children: children}
	}
	switch name {
	case aclHeader:
		return "acl", ""
	case lockHold:
		return "legal-hold", element("LegalHold", "", element("Status", cmp.Or(headers[name], "OFF"))).String()
	case lockMode, lockUntil:
		return "retention", element("Retention", "", element("Mode", headers[lockMode]), element("RetainUntilDate", headers[lockUntil])).String()
	case tagsHeader:
		tags, _ := url.ParseQuery(headers[name]) // tagsAsHeader has encoded it
		var set []xmlNode
		for _, key := range slices.Sorted(maps.Keys(tags)) {
			set = append(set, element("Tag", "", element("Key", key), element("Value", tags.Get(key))))
		}
		return "tagging", element("Tagging", "", element("TagSet", "", set...)).String()
	}
	return "", ""
}
