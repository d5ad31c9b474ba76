package s3

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"ringbin/api/web"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// invocationMax is the length in bytes of the longest amz-sdk-invocation-id. Longer ones are ignored.
const invocationMax = 100

// Headers with conditions that only S3 has.
const (
	sizeHeader      = "x-amz-if-match-size"
	modifiedHeader  = "x-amz-if-match-last-modified-time"
	initiatedHeader = "x-amz-if-match-initiated-time"
	sourcePrefix    = "x-amz-copy-source-"
)

// textField is a header or an XML element, with the name that errors give it.
type textField struct{ name, text string }

func headerField(h http.Header, name string) textField {
	return textField{name, strings.Join(h.Values(name), ",")}
}

// conditionFields are the preconditions of a request, or of an entry of DeleteObjects. Empty ones are absent.
type conditionFields struct{ match, noneMatch, unmodifiedSince, size, modified textField }

// standardConditions returns the conditional headers of RFC 9110 that apply to a write.
func standardConditions(h http.Header, prefix string) conditionFields {
	return conditionFields{
		match: headerField(h, prefix+"If-Match"), noneMatch: headerField(h, prefix+"If-None-Match"), unmodifiedSince: headerField(h, prefix+"If-Unmodified-Since"),
	}
}

// parse returns the precondition. It sets If only where the other fields don't suffice.
func (f conditionFields) parse() (m meta.ObjectMatch, err error) {
	var c meta.ObjectConditions
	var errs [5]error
	c.ETags, c.Exists, errs[0] = f.match.parseETags()
	c.NotETags, m.Absent, errs[1] = f.noneMatch.parseETags()
	c.UnmodifiedSince, errs[2] = f.unmodifiedSince.parseDate()
	c.Size, errs[3] = f.size.parseSize()
	c.Modified, errs[4] = f.modified.parseDate()
	if slices.Contains(c.NotETags, "*") { // some clients quote it; as an ETag it would allow every overwrite
		c.NotETags, m.Absent = nil, true
	}
	if f.match.text != "" { // it takes precedence (RFC 9110, 13.1.4)
		c.UnmodifiedSince = nil
	}
	if len(c.ETags) == 1 {
		m.ETag, c.ETags = c.ETags[0], nil
	}
	if !c.IsZero() {
		m.If = &c
	}
	return m, cmp.Or(errs[:]...)
}

// parseETags parses a list of ETags, or "*". An empty ETag (""), which a client sends if it has lost the real one, is an
// error, because ignoring it would run the request without its precondition.
func (f textField) parseETags() (etags []string, star bool, err error) {
	if f.text == "" || f.text == "*" {
		return nil, f.text == "*", nil
	}
	for _, tag := range web.ParseETags(f.text) {
		originals := tag.Originals()
		switch {
		case tag.Text == "" || tag.Star || !utf8.ValidString(tag.Text):
			return nil, false, invalidArgumentError(f.name, "must be a non-empty ETag, a list of them, or only *")
		case len(etags)+len(originals) > meta.ConditionETagsMax || len(tag.Text) > meta.ETagMax:
			return nil, false, invalidArgumentError(f.name, "must have at most 32 ETags of up to 100 bytes")
		}
		etags = append(etags, originals...)
	}
	return etags, false, nil
}

// dateLayouts are the formats that SDKs use besides those of HTTP: a day of one digit, and the format of listings.
var dateLayouts = []string{"Mon, 2 Jan 2006 15:04:05 GMT", "Mon, 2 Jan 2006 15:04:05 -0700", time.RFC3339}

// parseDate returns a date in Unix milliseconds, or nil if the field is empty.
func (f textField) parseDate() (*int64, error) {
	if f.text == "" {
		return nil, nil
	}
	at, err := http.ParseTime(f.text)
	for i := 0; err != nil && i < len(dateLayouts); i++ {
		at, err = time.Parse(dateLayouts[i], f.text)
	}
	if err != nil {
		return nil, invalidArgumentError(f.name, "must be an HTTP date")
	}
	return new(at.UnixMilli()), nil
}

// parseSize returns a number of bytes, or nil if the field is empty.
func (f textField) parseSize() (*int64, error) {
	if f.text == "" {
		return nil, nil
	}
	size, ok := web.ParseUint(f.text, 1<<62)
	if !ok {
		return nil, invalidArgumentError(f.name, "must be a number of bytes")
	}
	return &size, nil
}

// parsePrecondition parses the precondition of a write or deletion.
func parsePrecondition(h http.Header) (objects.Condition, error) {
	f := standardConditions(h, "")
	f.size, f.modified = headerField(h, sizeHeader), headerField(h, modifiedHeader)
	m, err := f.parse()
	if err == nil && f.match.text != "" && m.Absent {
		err = invalidArgumentError("If-Match", "can't be combined with If-None-Match")
	}
	in, invalid := parseImport(h)
	return objects.Condition{Absent: m.Absent, ETag: m.ETag, If: m.If, Invocation: invocationID(h), Import: in}, cmp.Or(err, invalid)
}

// invocationID returns the id that SDKs send with every attempt of a request, or "".
func invocationID(h http.Header) string {
	if id := h.Get("Amz-Sdk-Invocation-Id"); len(id) <= invocationMax && utf8.ValidString(id) {
		return id
	}
	return ""
}

// parseSourceConditions adds the conditions of a copy to its source.
func parseSourceConditions(h http.Header, from *objects.Source) (err error) {
	f := standardConditions(h, sourcePrefix)
	if from.Match, err = f.parse(); err != nil {
		return err
	}
	from.ModifiedSince, err = headerField(h, sourcePrefix+"If-Modified-Since").parseDate()
	if f.noneMatch.text != "" { // it takes precedence (RFC 9110, 13.1.3)
		from.ModifiedSince = nil
	}
	return err
}

// failedPreconditionHeader returns the name of the header for which a request got 412, or "" if several may be the
// cause.
func failedPreconditionHeader(r *http.Request) string {
	// In each group, a header makes the later ones irrelevant.
	groups := [][]string{{"If-Match", "If-Unmodified-Since"}}
	if r.Method != get && r.Method != head {
		groups = append(groups, [][]string{
			{"If-None-Match"},
			{sizeHeader},
			{modifiedHeader},
			{initiatedHeader},
			{sourcePrefix + "If-Match", sourcePrefix + "If-Unmodified-Since"},
			{sourcePrefix + "If-None-Match", sourcePrefix + "If-Modified-Since"},
		}...)
	}
	var found []string
	for _, names := range groups {
		if i := slices.IndexFunc(names, func(name string) bool { return r.Header.Get(name) != "" }); i >= 0 {
			found = append(found, names[i])
		}
	}
	if len(found) != 1 {
		return ""
	}
	return found[0]
}

// partETag returns the ETag that a completion names for a part, or "" unless there is exactly one.
func partETag(text string) string {
	if tags := web.ParseETags(text); len(tags) == 1 {
		return tags[0].Text
	}
	return ""
}
