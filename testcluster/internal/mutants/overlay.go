package mutants

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// switchFile is added to each package that has a bug.
const switchFile = `package %s

import "os"

var plantedBug = os.Getenv("RINGBIN_MUTANT")
`

var insertionPattern = regexp.MustCompile(`(?s)\{\+(.*?)\+\}`)

type insertion struct {
	offset int // in the original file
	text   string
}

// Overlay holds the contents of source files with bugs, by absolute path.
type Overlay map[string]string

// Plant applies the mutants to the module in the absolute path root. It reports every edit that no longer applies.
func Plant(root string, mutants []Mutant) (Overlay, error) {
	insertions := map[string][]insertion{}
	var outdated []error
	for _, m := range mutants {
		for _, edit := range m.Edits {
			path := filepath.Join(root, edit.File)
			found, err := locate(path, edit.Text, m.Name)
			if err != nil {
				outdated = append(outdated, fmt.Errorf("the mutant %s no longer applies to %s: %w", m.Name, edit.File, err))
			}
			insertions[path] = append(insertions[path], found...)
		}
	}
	if len(outdated) > 0 {
		return nil, errors.Join(outdated...)
	}

	overlay := Overlay{}
	for path, inFile := range insertions {
		if err := overlay.add(path, inFile); err != nil {
			return nil, err
		}
	}
	return overlay, nil
}

// locate returns the insertions that the text of an edit makes in a file.
func locate(path, text, mutant string) ([]insertion, error) {
	source, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	between := insertionPattern.Split(text, -1)
	original := strings.Join(between, "")
	if n := strings.Count(string(source), original); n != 1 {
		return nil, fmt.Errorf("%q occurs %d times instead of once", original, n)
	}

	var found []insertion
	isEnabled := fmt.Sprintf("(plantedBug == %q)", mutant)
	offset := strings.Index(string(source), original)
	for i, match := range insertionPattern.FindAllStringSubmatch(text, -1) {
		offset += len(between[i])
		found = append(found, insertion{offset, strings.ReplaceAll(match[1], "BUG", isEnabled)})
	}
	if len(found) == 0 {
		return nil, errors.New("an edit inserts nothing")
	}
	return found, nil
}

func (o Overlay) add(path string, insertions []insertion) error {
	source, err := os.ReadFile(path)
	if err != nil {
		return err
	}

	// From the end, so that the earlier offsets stay valid.
	slices.SortStableFunc(insertions, func(a, b insertion) int { return cmp.Compare(a.offset, b.offset) })
	for _, in := range slices.Backward(insertions) {
		source = slices.Insert(source, in.offset, []byte(in.text)...)
	}

	parsed, err := parser.ParseFile(token.NewFileSet(), path, source, 0)
	if err != nil {
		return fmt.Errorf("with its mutants: %w", err)
	}

	o[path] = string(source)
	o[filepath.Join(filepath.Dir(path), "plantedbug.go")] = fmt.Sprintf(switchFile, parsed.Name)
	return nil
}

// Write saves the overlay in a directory, and returns the value for the flag -overlay.
func (o Overlay) Write(dir string) (string, error) {
	index := struct{ Replace map[string]string }{map[string]string{}}
	for path, source := range o {
		saved := filepath.Join(dir, fmt.Sprintf("%d-%s", len(index.Replace), filepath.Base(path)))
		if err := os.WriteFile(saved, []byte(source), 0o600); err != nil {
			return "", err
		}
		index.Replace[path] = saved
	}

	encoded, err := json.Marshal(index)
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, encoded, 0o600)
}
