package main

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// needle is one encoding of a part of something that a search looks for.
type needle struct {
	name string
	text []byte
}

// search finds many byte strings in one pass, also in hex, base64 and decimal.
type search struct {
	byStart [1 << 16][]needle          // by their first two bytes
	found   map[string]map[string]bool // the places, by name
}

func (s *search) watch(name string, value []byte) {
	forms := []string{string(value), hex.EncodeToString(value), strings.ToUpper(hex.EncodeToString(value)), strings.Trim(fmt.Sprintf("%d", value), "[]")}
	for skip := range 3 { // base64 depends on the position in a longer text
		whole := value[skip:][:(len(value)-skip)/3*3]
		forms = append(forms, base64.StdEncoding.EncodeToString(whole), base64.URLEncoding.EncodeToString(whole))
	}
	for _, form := range forms {
		start := int(form[0])<<8 | int(form[1])
		s.byStart[start] = append(s.byStart[start], needle{name, []byte(form)})
	}
}

// newContent returns a repeated random marker, which it watches. The databases compress by referring to earlier bytes, so
// the marker's first occurrence stays as it is. Its halves count separately, in case a block or a reference splits one.
func (s *search) newContent(name string, size int) string {
	first, second := rand.Text()[:16], rand.Text()[:16]
	s.watch("the content of "+name, []byte(first))
	s.watch("the content of "+name, []byte(second))
	return strings.Repeat(first+second, size/32)
}

func (s *search) scan(place string, b []byte) {
	for i := range len(b) - 1 {
		for _, n := range s.byStart[int(b[i])<<8|int(b[i+1])] {
			if !bytes.HasPrefix(b[i:], n.text) {
				continue
			}
			if s.found[n.name] == nil {
				s.found[n.name] = map[string]bool{}
			}
			s.found[n.name][place] = true
		}
	}
}

// scanFiles scans the names and bytes of the files below root, and returns how many bytes they have.
func (s *search) scanFiles(place, root string) (size int, err error) {
	err = filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		var b []byte
		if err == nil && e.Type().IsRegular() {
			b, err = os.ReadFile(path)
		}
		if errors.Is(err, fs.ErrNotExist) && path != root { // the node has just removed it
			return nil
		}
		at := place + filepath.ToSlash(strings.TrimPrefix(path, root))
		s.scan(at, []byte(path))
		s.scan(at, b)
		size += len(b)
		return err
	})
	return size, err
}
