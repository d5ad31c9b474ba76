package s3

import (
	"strings"
	"unicode/utf8"

	"ringbin/node/fairshare"
	"ringbin/node/service/objects"
)

// XML can't represent control characters, so listings show them as U+FFFD unless the client asks for
// percent-encoded names. Clients such as rclone with provider=Other don't ask. They then use the altered names
// to read objects, continue listings and open folders. The functions in this file map such names back to the
// real keys. Writes and deletions take every name literally.

// xmlSafeRune returns r as an XML listing shows it: control characters that XML forbids become U+FFFD.
func xmlSafeRune(r rune) rune {
	if r < ' ' && r != '\t' && r != '\n' && r != '\r' {
		return utf8.RuneError
	}
	return r
}

// hasPrefixAfterXMLSanitizing checks whether `key` begins with `name`, where U+FFFD in name also matches a control
// character in key. It returns the matching prefix of key, or "".
func hasPrefixAfterXMLSanitizing(name, key string) string {
	at := 0
	for _, want := range name {
		r, size := utf8.DecodeRuneInString(key[at:])
		if size == 0 || xmlSafeRune(r) != want {
			return ""
		}
		at += size
	}
	return key[:at]
}

// recoverXMLSanitizedKey recovers the real key or prefix from a name whose control characters an XML listing replaced
// with U+FFFD. It returns the first stored match, or `name` itself if there is none. The result `only` is false if
// several match. It searches just one page of keys, because control characters sort before all other characters.
func (c *call) recoverXMLSanitizedKey(name string) (key string, only bool, err error) {
	before, _, replaced := strings.Cut(name, string(utf8.RuneError))
	if !replaced || c.query.Get("encoding-type") != "" {
		return name, true, nil
	}
	defer fairshare.Mark(c.r.Context())()
	literal, err := c.s.Objects.List(c.r.Context(), c.caller, objects.List{Bucket: c.bucket, Prefix: name, Limit: 1, Brief: true})
	if err != nil || len(literal.Objects) > 0 {
		return name, true, err
	}
	page, err := c.s.Objects.List(c.r.Context(), c.caller, objects.List{Bucket: c.bucket, Prefix: before, Limit: pageMax, Brief: true})
	if err != nil {
		return "", false, err
	}
	for _, o := range page.Objects {
		switch found := hasPrefixAfterXMLSanitizing(name, o.Key); {
		case found == "" || found == key:
		case key != "":
			return key, false, nil
		default:
			key = found
		}
	}
	if key == "" {
		key = name
	}
	return key, true, nil
}

// restoreKeyControlChars restores control characters in c.key that an XML listing had replaced by U+FFFD. It changes
// c.key only if exactly one stored key matches.
func (c *call) restoreKeyControlChars() error {
	if c.sign == nil { // anonymous clients see no listings
		return nil
	}
	key, only, err := c.recoverXMLSanitizedKey(c.key)
	if err == nil && only {
		c.key = key
	}
	return err
}
