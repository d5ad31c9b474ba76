package objects

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Limits of tags.
const (
	ObjectTagsMax = 10
	BucketTagsMax = 50
	tagKeyMax     = 128 // characters
	tagValueMax   = 256 // characters
)

// CheckTags returns KindInvalid (invalid_tag) if a tag is not valid, or if there are more than `maximum` tags.
func CheckTags(op string, tags []meta.Tag, maximum int) error {
	refuse := func(text string) error {
		return &storage.Error{Op: op, Kind: storage.KindInvalid, Code: errcode.InvalidTag, Text: text}
	}
	if len(tags) > maximum {
		return refuse(fmt.Sprintf("There can be at most %d tags", maximum))
	}
	seen := map[string]bool{}
	for _, t := range tags {
		text := t.Key + t.Value
		switch {
		case t.Key == "" || utf8.RuneCountInString(t.Key) > tagKeyMax || utf8.RuneCountInString(t.Value) > tagValueMax:
			return refuse("A tag's key must be 1 to 128 characters long, and its value at most 256")
		case !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == 0x7f }):
			return refuse("Tags must be UTF-8 without control characters")
		case strings.HasPrefix(t.Key, "aws:"):
			return refuse("A tag's key must not begin with aws:")
		case seen[t.Key]:
			return refuse(fmt.Sprintf("The tag %q is there twice", t.Key))
		}
		seen[t.Key] = true
	}
	return nil
}
