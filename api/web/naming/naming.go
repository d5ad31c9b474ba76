// Package naming turns text from clients into names that are safe to store and to show. The names
// are a paste's file name, extension and media type, and the titles of short links. The media type
// comes from the first bytes of the content and never from the client.
package naming

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Limits of names, in bytes.
const (
	nameMax      = 255
	titleMax     = 255
	extensionMax = 16
)

// Description is the file name, extension and media type that clients see for a paste. Name is
// never used as a file system path.
type Description struct {
	Name, Extension, MediaType string
}

// DeriveNameAndType returns the name, extension and media type of a paste. The arguments `names` and `extensions` are
// the candidates that the client sent, in order of priority. `head` is the start of the content, and isText is
// the result of [IsText]. A name that is empty after cleaning counts as absent.
func DeriveNameAndType(names, extensions []string, head []byte, isText bool) Description {
	found := sniffMediaType(head, isText)
	d := Description{MediaType: found.mediaType}
	for _, name := range names {
		if d.Name == "" {
			d.Name = cleanFilename(name)
		}
	}
	candidates := append(slices.Clip(extensions), extensionOf(d.Name), found.extension)
	if found.text {
		candidates = append(candidates, "txt")
	}
	for _, extension := range candidates {
		d.Extension = cmp.Or(d.Extension, cleanExtension(extension))
	}
	d.Name = cmp.Or(d.Name, strings.TrimSuffix("paste."+d.Extension, "."))
	if found.text && (d.Extension == "md" || d.Extension == "markdown") {
		d.MediaType = "text/markdown"
	}
	return d
}

// cleanFilename turns text from a client into a file name. Text that is not UTF-8 is taken for
// Windows-1252. cleanFilename returns "" if no usable character is left.
func cleanFilename(name string) string {
	if i := strings.LastIndexAny(name, `/\`); i >= 0 {
		name = name[i+1:]
	}
	name = trimFilenameEnd(strings.Map(dropInvisibleRune, string(ToUTF8([]byte(name)))))
	if len(name) > nameMax {
		suffix := dottedExtension(name)
		name = Truncate(name[:len(name)-len(suffix)], nameMax-len(suffix)) + suffix
		name = trimFilenameEnd(name)
	}
	if name == "-" {
		return ""
	}
	return name // trimFilenameEnd has already turned "." and ".." into ""
}

// dropInvisibleRune is a mapping for strings.Map. It drops characters that are invisible or misleading: control, bidi
// control and zero-width characters.
func dropInvisibleRune(r rune) rune {
	if unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp) {
		return -1
	}
	return r
}

func trimFilenameEnd(name string) string {
	return strings.TrimRightFunc(name, func(r rune) bool { return r == '.' || unicode.IsSpace(r) })
}

// dottedExtension returns a name's extension with its dot, or "" if it is too long for an
// extension.
func dottedExtension(name string) string {
	if i := strings.LastIndexByte(name, '.'); i > 0 && len(name)-i <= 1+extensionMax {
		return name[i:]
	}
	return ""
}

// Truncate cuts s to at most limit bytes, between two characters.
func Truncate(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	for limit > 0 && !utf8.RuneStart(s[limit]) {
		limit--
	}
	return s[:limit]
}

// extensionOf returns the text after the last dot of a name. A leading dot does not
// count.
func extensionOf(name string) string {
	if i := strings.LastIndexByte(name, '.'); i > 0 {
		return name[i+1:]
	}
	return ""
}

// cleanExtension keeps letters and digits, in lower case.
func cleanExtension(extension string) string {
	kept := make([]byte, 0, extensionMax)
	for i := 0; i < len(extension) && len(kept) < extensionMax; i++ {
		c := extension[i]
		if c >= 'A' && c <= 'Z' {
			c += 'a' - 'A'
		}
		if c >= 'a' && c <= 'z' || c >= '0' && c <= '9' {
			kept = append(kept, c)
		}
	}
	return string(kept) // a leading dot is dropped, too
}

// CleanTitle removes control characters from the title of a short link, and truncates it to titleMax bytes.
func CleanTitle(title string) string { return Truncate(CleanText(title), titleMax) }

// CleanText drops control characters, for titles and people's names. Text that is not UTF-8 is taken
// for Windows-1252.
func CleanText(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return -1
		}
		return r
	}, string(ToUTF8([]byte(s))))
}
