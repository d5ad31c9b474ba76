package jsonbin

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"ringbin/api/web"
	"ringbin/node/service/bins"
	"ringbin/storage/meta"
)

// parseIfMatch parses the conditions of a write, or returns nil if it has none.
func (c *call) parseIfMatch() *bins.IfMatch {
	match, noneMatch := c.r.Header.Values("If-Match"), c.r.Header.Values("If-None-Match")
	since := web.UnmodifiedSince(c.r.Header)
	if len(match)+len(noneMatch) == 0 && since.IsZero() {
		return nil
	}
	revisions, star := parseRevisions(match)
	except, exceptAll := parseRevisions(noneMatch)
	if exceptAll {
		return &bins.IfMatch{}
	}
	return &bins.IfMatch{Any: star || len(match) == 0, Revisions: revisions, Except: except, UnmodifiedSince: since}
}

// parseRevisions returns the bin revisions in a list of ETags, and whether the list has *. It skips ETags that hold no
// revision number.
func parseRevisions(values []string) (revisions []uint64, star bool) {
	for _, tag := range web.ParseETags(values...) {
		star = star || tag.Star
		if revision, ok := etagRevision(tag); ok { // ignores the hash suffix that setVariantETag may add
			revisions = append(revisions, revision)
		}
	}
	return revisions, star
}

// setETag sets the ETag to the revision of a bin.
func (c *call) setETag(b meta.Bin) {
	c.w.Header().Set("ETag", `"`+strconv.FormatUint(b.Revision, 10)+`"`)
}

// olderRecordPrefix begins the ETag of any record but a bin's newest. No write accepts such an ETag, because its
// client has not seen the record that the write would replace.
const olderRecordPrefix = "v"

// setVariantETag sets the ETag of a response to a read. It is the revision of the bin, after the version's number if a
// newer version exists. If the client asked for a JSONPath or for no metadata, a hash of these options is appended.
func (c *call) setVariantETag(v bins.BinVersion, path string) {
	tag := strconv.FormatUint(v.Bin.Revision, 10)
	if v.Version != v.Bin.Versions {
		tag = fmt.Sprintf("%s%d-%s", olderRecordPrefix, v.Version, tag)
	}
	if form := c.etagSuffix(path); form != "" {
		tag += "-" + form
	}
	c.w.Header().Set("ETag", `"`+tag+`"`)
}

// matchesOlderRecord reports whether a request's If-Match has the ETag of a record that was not the newest.
func matchesOlderRecord(r *http.Request) bool {
	return slices.ContainsFunc(web.ParseETags(r.Header.Values("If-Match")...), func(tag web.ETag) bool {
		version, isOlder := strings.CutPrefix(tag.Text, olderRecordPrefix)
		_, hasNumber := etagRevision(web.ETag{Text: version})
		return isOlder && hasNumber
	})
}

// etagSuffix returns the ETag suffix for a read that asks for a JSONPath or for no metadata: a short hash of
// these options. It returns "" for an ordinary read. The options arrive in headers, which browsers do
// not compare when they reuse a cached response, so responses to different options need different ETags.
func (c *call) etagSuffix(path string) string {
	if c.r.Method != http.MethodGet && c.r.Method != http.MethodHead || path == "" && !c.omitsMetadata() {
		return ""
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%t %s", c.omitsMetadata(), path))
	return hex.EncodeToString(sum[:formBytes])
}

// formBytes is the length in bytes of the hash that distinguishes the ETags of reads with different options.
const formBytes = 4

// omitsMetadata reports whether the client wants a record without its metadata.
func (c *call) omitsMetadata() bool {
	withMeta := c.parseBoolHeader("X-Bin-Meta")
	return withMeta != nil && !*withMeta || strings.EqualFold(c.r.URL.Query().Get("meta"), "false")
}

// respondIfNotModified responds with 304 and returns true if If-None-Match has the response's ETag.
func (c *call) respondIfNotModified() bool {
	matches := web.MatchesETag(c.r.Header.Values("If-None-Match"), c.w.Header().Get("ETag"))
	if matches {
		c.w.WriteHeader(http.StatusNotModified)
	}
	return matches
}

// etagRevision returns the revision in an ETag of the form <revision> or <revision>-<hash>.
func etagRevision(tag web.ETag) (revision uint64, ok bool) {
	text, _, _ := strings.Cut(tag.Text, "-")
	n, err := strconv.ParseUint(text, 10, 64)
	return n, err == nil && strconv.FormatUint(n, 10) == text
}
