// Package portable chooses paths for files that are written to an export directory or a ZIP file. The paths are valid on
// Linux, macOS and Windows, collide on none of them, and never escape the destination folder.
package portable

import (
	"fmt"
	"path"
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"ringbin/api/web/naming"
)

// nameMax is the maximum length of a file name in bytes. It leaves room for a suffix such as " (2)"
// within the usual limit of 255.
const nameMax = 240

// extensionMax is the longest extension, in bytes, that is preserved when a name is shortened or numbered.
const extensionMax = 20

// deviceName matches the names that Windows keeps for devices.
var deviceName = regexp.MustCompile(`(?i)^(con|prn|aux|nul|com\d|lpt\d)(\.|$)`)

// Names assigns paths to the files in an export directory. Exports get copied to other systems, so
// the paths are valid on Linux, macOS and Windows, and do not collide on any of them.
type Names struct {
	taken map[string]string // paths by their lower-case NFC form (fold); folders end in a slash
	last  map[string]int    // the last number that was added to a file's path, by its folded form
}

func New() *Names { return &Names{taken: map[string]string{}, last: map[string]int{}} }

func fold(name string) string { return strings.ToLower(norm.NFC.String(name)) }

// Reserve marks a path and its folders as taken.
func (n *Names) Reserve(file string) {
	n.taken[fold(file)] = file
	n.ReserveFolder(path.Dir(file))
}

// ReserveFolder marks a folder and those above it as taken.
func (n *Names) ReserveFolder(folder string) {
	for at := folder; at != "." && at != "/"; at = path.Dir(at) {
		n.taken[fold(at)] = at + "/"
	}
}

// Release frees the path of a file that was not written.
func (n *Names) Release(file string) { delete(n.taken, fold(file)) }

// Folder reserves and returns a valid local folder path, with a trailing slash, for the preferred path `wish`.
// It replaces unportable characters and numbers names that collide. The same `wish` always gives the same path.
func (n *Names) Folder(wish string) (folder string) {
	for part := range strings.SplitSeq(wish, "/") {
		plain := folder + portableName(part)
		name := plain
		for i := 2; n.taken[fold(name)] != "" && n.taken[fold(name)] != name+"/"; i++ {
			name = fmt.Sprintf("%s (%d)", plain, i)
		}
		folder = name + "/"
		n.taken[fold(name)] = folder
	}
	return folder
}

// File reserves and returns an unused local file path for the preferred path `wish`, which must include
// a folder. If the name is taken, File adds a number, as in "a (2).txt".
func (n *Names) File(wish string) string {
	folder, name := path.Split(wish)
	plain := n.Folder(strings.TrimSuffix(folder, "/")) + portableName(name)
	file, extension := plain, extensionOf(plain)
	for n.taken[fold(file)] != "" {
		n.last[fold(plain)]++
		file = fmt.Sprintf("%s (%d)%s", strings.TrimSuffix(plain, extension), n.last[fold(plain)]+1, extension)
	}
	n.Reserve(file)
	return file
}

func extensionOf(name string) string {
	if extension := path.Ext(name); len(extension) <= extensionMax {
		return extension
	}
	return ""
}

// portableName turns one part of a path into a name that all systems accept.
func portableName(name string) string {
	name = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || strings.ContainsRune(`\:*?"<>|`, r) {
			return '_'
		}
		return r
	}, name)
	if extension := extensionOf(name); len(name) > nameMax {
		name = naming.CutText(name, nameMax-len(extension)) + extension
	}
	if deviceName.MatchString(name) {
		name = "_" + name
	}
	if name == "" || strings.HasSuffix(name, ".") || strings.HasSuffix(name, " ") {
		name += "_"
	}
	return name
}
