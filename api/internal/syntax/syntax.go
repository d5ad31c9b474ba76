// Package syntax parses the numbers and media types of HTTP. Unlike package web, it does not depend on a node.
package syntax

import (
	"strconv"
	"strings"
)

// Sets of characters.
const (
	Digits     = "0123456789"
	LowerCase  = "abcdefghijklmnopqrstuvwxyz"
	TokenChars = Digits + LowerCase + "!#$%&'*+-.^_`|~" // of RFC 9110, in lower case
)

// mediaTypeMax is the longest type that RFC 6838 allows.
const mediaTypeMax = 127 + 1 + 127

// ConsistsOf reports whether s is non-empty and consists only of characters in set.
func ConsistsOf(s, set string) bool { return s != "" && strings.Trim(s, set) == "" }

// ParseUint parses a number that has decimal digits only. It returns false if s is not a number, or
// if the number is above limit.
func ParseUint(s string, limit int64) (int64, bool) {
	if !ConsistsOf(s, Digits) {
		return 0, false
	}
	n, err := strconv.ParseInt(s, 10, 64)
	return n, err == nil && n <= limit
}

// MediaType returns the type and subtype of a Content-Type in lower case,
// without parameters. ok is false if it is malformed.
func MediaType(contentType string) (mediaType string, ok bool) {
	mediaType, _, _ = strings.Cut(contentType, ";")
	mediaType = strings.ToLower(strings.TrimSpace(mediaType))
	kind, sub, found := strings.Cut(mediaType, "/")
	return mediaType, found && ConsistsOf(kind, TokenChars) && ConsistsOf(sub, TokenChars) && len(mediaType) <= mediaTypeMax
}
