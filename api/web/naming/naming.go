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
// the candidates that the client sent, in order of priority. `head` is the start of the content, and e is
// the result of [DetectEncoding]. A name that is empty after cleaning counts as absent.
func DeriveNameAndType(names, extensions []string, head []byte, e Encoding) Description {
	if isUTF16(e.Charset) {
		head = ToUTF8(head, e.Charset)
	}
	found := sniffMediaType(head, e != Encoding{})
	d := Description{MediaType: found.mediaType}
	for _, name := range names {
		if d.Name == "" {
			d.Name = cleanFilename(name)
		}
	}
	candidates := append(slices.Clip(extensions), Extension(d.Name), found.extension)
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

// cleanFilename turns text from a client into a file name. Text that is not UTF-8 is converted by
// [ToUTF8]. cleanFilename returns "" if no usable character is left.
func cleanFilename(name string) string {
	name = string(ToUTF8([]byte(name), ""))
	if i := strings.LastIndexAny(name, `/\`); i >= 0 {
		name = name[i+1:]
	}
	name = trimFilenameEnd(dropInvisible(name))
	if len(name) > nameMax {
		suffix := dottedExtension(name)
		name = Truncate(name[:len(name)-len(suffix)], nameMax-len(suffix)) + suffix
		name = trimFilenameEnd(dropInvisible(name)) // the cut may have separated a joiner from its letter
	}
	if name == "-" {
		return ""
	}
	return name // trimFilenameEnd has already turned "." and ".." into ""
}

func trimFilenameEnd(name string) string {
	return strings.TrimRightFunc(name, func(r rune) bool { return r == '.' || unicode.IsSpace(r) })
}

// dottedExtension returns a name's extension with its dot, or "" if it is too long for an
// extension.
func dottedExtension(name string) string {
	if extension := Extension(name); extension != "" && len(extension) <= extensionMax {
		return "." + extension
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

// compressions are the extensions of compressed files that can follow ".tar".
var compressions = []string{"gz", "bz", "bz2", "bz3", "xz", "zst", "zstd", "lz", "lz4", "lzma", "lzo", "br", "sz", "z", "7z"}

// Extension returns the text after the last dot of a name, or both parts of an extension such as "tar.gz". A leading
// dot does not count.
func Extension(name string) string {
	i := strings.LastIndexByte(name, '.')
	if i <= 0 {
		return ""
	}
	if tar := i - len(".tar"); tar > 0 && IsCompressedTar(name[tar+1:]) && name[tar] == '.' {
		i = tar
	}
	return name[i+1:]
}

// IsCompressedTar reports whether an extension is "tar.gz", or the same with another compression.
func IsCompressedTar(extension string) bool {
	compression, found := strings.CutPrefix(strings.ToLower(extension), "tar.")
	return found && slices.Contains(compressions, compression)
}

// cleanExtension keeps letters and digits, in lower case, and the dot in an extension such as "tar.gz".
func cleanExtension(extension string) string {
	if extension = strings.TrimPrefix(extension, "."); IsCompressedTar(extension) {
		return strings.ToLower(extension)
	}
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
	return string(kept)
}

// CleanTitle removes control characters from the title of a short link, and truncates it to titleMax bytes.
func CleanTitle(title string) string { return Truncate(CleanText(title), titleMax) }

// CleanText drops control characters, for titles and people's names. Text that is not UTF-8 is converted
// by [ToUTF8].
func CleanText(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return -1
		}
		return r
	}, string(ToUTF8([]byte(s), "")))
}
