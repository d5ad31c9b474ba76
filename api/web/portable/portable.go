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
var deviceName = regexp.MustCompile(`(?i)^(con|conin\$|conout\$|prn|aux|nul|(com|lpt)[\d¹²³]) *(\.|$)`)

// numberSuffix matches the number that distinguishes a folder from another of the same name.
var numberSuffix = regexp.MustCompile(` \(\d+\)$`)

// Names assigns unique paths within one destination. It stores single path elements, so its time and memory are
// linear in the length of the paths, however deep they are and however many collide.
type Names struct {
	taken    map[place]*entry // by folded name
	numbered map[place]*entry // folders such as "a (2)", by their exact name without the number
	// The last number that was added to a folded name.
	lastFile, lastFolder map[place]int
}

// place is a name within a folder. The top-level folder is nil.
type place struct {
	parent *entry
	name   string
}

type entry struct {
	name     string
	isFolder bool
}

// New returns the Names of an empty destination.
func New() *Names {
	return &Names{taken: map[place]*entry{}, numbered: map[place]*entry{}, lastFile: map[place]int{}, lastFolder: map[place]int{}}
}

// Fold returns the same text for all paths that some file system treats as equal, because they differ only in case or
// in Unicode normalization.
func Fold(name string) string { return strings.ToLower(norm.NFC.String(name)) }

func caseInsensitiveKey(parent *entry, name string) place { return place{parent, Fold(name)} }

func (n *Names) add(parent *entry, name string, isFolder bool) *entry {
	e := &entry{name, isFolder}
	n.taken[caseInsensitiveKey(parent, name)] = e
	if isFolder && strings.HasSuffix(name, ")") {
		if plain := (place{parent, numberSuffix.ReplaceAllString(name, "")}); n.numbered[plain] == nil {
			n.numbered[plain] = e
		}
	}
	return e
}

// Reserve marks an existing file and its folders as taken.
func (n *Names) Reserve(file string) {
	n.add(n.ensureFolderEntry(path.Dir(file)), path.Base(file), false)
}

// ReserveFolder marks an existing folder and those above it as taken.
func (n *Names) ReserveFolder(folder string) { n.ensureFolderEntry(folder) }

// Release frees the path of a file that was not written.
func (n *Names) Release(file string) {
	delete(n.taken, caseInsensitiveKey(n.ensureFolderEntry(path.Dir(file)), path.Base(file)))
}

// ensureFolderEntry returns the entry of a folder whose path is already decided, and adds the missing entries.
func (n *Names) ensureFolderEntry(folder string) (at *entry) {
	if folder == "." {
		return nil
	}
	for name := range strings.SplitSeq(folder, "/") {
		e := n.taken[caseInsensitiveKey(at, name)]
		if e == nil {
			e = n.add(at, name, true)
		}
		at = e
	}
	return at
}

// AllocateFolder reserves and returns a folder path, with a trailing slash, for the preferred path `wish`. It replaces
// unportable characters and numbers names that collide. The same `wish` always gives the same path.
func (n *Names) AllocateFolder(wish string) string {
	_, folder := n.walkFolders(wish)
	return folder
}

func (n *Names) walkFolders(wish string) (at *entry, folder string) {
	var b strings.Builder
	for name := range strings.SplitSeq(wish, "/") {
		at = n.allocateSubfolder(at, portableName(name))
		b.WriteString(at.name + "/")
	}
	return at, b.String()
}

func (n *Names) allocateSubfolder(parent *entry, plain string) *entry {
	at := caseInsensitiveKey(parent, plain)
	if e := n.taken[at]; e != nil && e.isFolder && e.name == plain {
		return e
	}
	if e := n.numbered[place{parent, plain}]; e != nil && n.taken[at] != nil {
		return e
	}
	name := plain
	for n.taken[caseInsensitiveKey(parent, name)] != nil {
		n.lastFolder[at]++
		name = fmt.Sprintf("%s (%d)", plain, n.lastFolder[at]+1)
	}
	return n.add(parent, name, true)
}

// AllocateFile reserves and returns an unused file path for the preferred path `wish`. If the name is taken,
// AllocateFile adds a number, as in "a (2).txt".
func (n *Names) AllocateFile(wish string) string {
	var parent *entry
	folder, plain := path.Split(wish)
	if folder != "" {
		parent, folder = n.walkFolders(strings.TrimSuffix(folder, "/"))
	}
	plain = portableName(plain)
	name, extension, at := plain, extensionOf(plain), caseInsensitiveKey(parent, plain)
	for n.taken[caseInsensitiveKey(parent, name)] != nil {
		n.lastFile[at]++
		name = fmt.Sprintf("%s (%d)%s", strings.TrimSuffix(plain, extension), n.lastFile[at]+1, extension)
	}
	n.add(parent, name, false)
	return folder + name
}

func extensionOf(name string) string {
	if both := naming.Extension(name); naming.IsCompressedTar(both) {
		return "." + both
	}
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
		name = naming.Truncate(name, nameMax-len(extension)) + extension
	}
	if deviceName.MatchString(name) {
		name = "_" + name
	}
	if name == "" || strings.HasSuffix(name, ".") || strings.HasSuffix(name, " ") {
		name += "_"
	}
	return name
}
