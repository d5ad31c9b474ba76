// Package places reads the paths that users type: the destination of a move, a new name or folder, and the limits of a
// key. It finds the existing folder that a path means, and reports if there is none, so that the page can ask.
package places

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"ringbin/storage"
)

// pathMax is the length of the longest path in bytes: a bucket's name, a slash and an object's key.
const pathMax = 63 + 1 + 1024

// Lookup reports whether a folder exists. Its argument begins at the top, and ends with a slash.
type Lookup func(folder string) (bool, error)

// Place is a path, read as a folder.
type Place struct {
	Folder string // it begins at the top and ends with a slash, or is "" for the top itself
	Exists bool

	// Name is the last name as it was typed, if that can be the name of a file. It is "" after a final slash.
	Name         string
	Parent       string // the folder that contains Name
	ParentExists bool

	IsAbsolute bool // it was typed with a leading slash
}

// Parse reads a path that begins in the existing folder `base`, or at the top if it begins with a slash. ".." is the
// folder above. An existing folder is also found in another Unicode form. New names lose the spaces around them, and
// must be visible.
func Parse(text, base string, exists Lookup) (Place, error) {
	if len(text) > pathMax {
		return Place{}, invalid("The name is too long: the limit is 1,024 bytes, including its folders")
	}
	if !utf8.ValidString(text) {
		return Place{}, invalid("The name is not valid UTF-8")
	}

	w := walk{exists: exists, folder: base}
	rest, isAbsolute := strings.CutPrefix(strings.TrimLeftFunc(text, unicode.IsSpace), "/")
	if isAbsolute {
		w.folder = ""
	} else {
		rest = text
	}

	names := strings.Split(rest, "/")
	last := strings.TrimSpace(names[len(names)-1])
	if endsWithSlash := last == "" && (len(names) > 1 || isAbsolute); endsWithSlash {
		names = names[:len(names)-1]
	}

	p := Place{IsAbsolute: isAbsolute}
	for _, name := range names {
		p.Parent, p.ParentExists = w.folder, w.missing == 0
		if err := w.step(name); err != nil {
			return Place{}, err
		}
	}

	p.Folder, p.Exists = w.folder, w.missing == 0
	if last != "." && last != ".." {
		p.Name = last
	}
	return p, nil
}

// walk follows a path.
type walk struct {
	exists  Lookup
	folder  string
	missing int // how many of the folder's last names do not exist
}

func (w *walk) step(name string) error {
	trimmed := strings.TrimSpace(name)
	switch trimmed {
	case ".":
		return nil
	case "..":
		return w.goUp()
	}

	found, err := w.enterExisting(name, trimmed, norm.NFC.String(trimmed), norm.NFD.String(trimmed))
	if found || err != nil {
		return err
	}

	if err := checkNewName(trimmed); err != nil {
		return err
	}
	w.folder += trimmed + "/"
	w.missing++
	return nil
}

func (w *walk) goUp() error {
	if w.folder == "" {
		return invalid("“..” leads above the top folder. Remove it")
	}
	w.folder = w.folder[:strings.LastIndexByte(w.folder[:len(w.folder)-1], '/')+1]
	w.missing = max(w.missing-1, 0)
	return nil
}

// enterExisting enters the first of a name's spellings that exists.
func (w *walk) enterExisting(spellings ...string) (found bool, err error) {
	if w.missing > 0 {
		return false, nil
	}

	for _, name := range slices.Compact(spellings) {
		found, err = w.exists(w.folder + name + "/")
		if err != nil {
			return false, err
		}
		if found {
			w.folder += name + "/"
			return true, nil
		}
	}
	return false, nil
}

func checkNewName(name string) error {
	if strings.ContainsFunc(name, unicode.IsControl) {
		return invalid("A name cannot contain line breaks, tabs or other control characters")
	}
	if !strings.ContainsFunc(name, isVisible) {
		return invalid("A name cannot be empty or consist of spaces. Enter a name such as photos or 2026/trip")
	}
	return nil
}

func isVisible(r rune) bool {
	return !unicode.In(r, unicode.White_Space, unicode.Cf, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point)
}

func invalid(text string) error {
	return &storage.Error{Op: "places.Parse", Kind: storage.KindInvalid, Text: text}
}
