package web

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// TrimPunctuation removes the punctuation of a sentence from the end of a link's decoded path. It leaves hyphens and
// underscores, with which ids may end. Chinese and Japanese have no space after a punctuation mark, so a mark that
// is not ASCII ends the link even if text follows.
func TrimPunctuation(path string) string {
	isMark := func(r rune) bool {
		return r >= utf8.RuneSelf && unicode.In(r, unicode.P, unicode.S, unicode.Z, unicode.Cf)
	}
	start := strings.LastIndexByte(path, '/') + 1
	if i := strings.IndexFunc(path[start:], isMark); i >= 0 {
		path = path[:start+i]
	}
	return strings.TrimRight(path, ".,;:!?()[]{}<>\"'`*~|\\ \t\r\n")
}
