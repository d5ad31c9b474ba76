package fields

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
)

// Limits of the header that names a form's ignored files.
const (
	filesNamedMax    = 10
	filenameShownMax = 60 // characters
)

// HoldsFile reports whether a part is a file that its sender has chosen. A browser sends a part without a file name if
// none was chosen, and Python's requests sends an ordinary field with its own name as the file name, and no type.
func (f *Field) HoldsFile() bool {
	isPlainField := f.Filename == f.Name && f.ContentType == ""
	return f.Filename != "" && !isPlainField
}

// ReportIgnoredFiles names the form's files so far in the header X-Ignored-Files, except those in `used`. It is for the
// APIs whose contract is to skip other parts, instead of refusing them.
func (f *Parts) ReportIgnoredFiles(h http.Header, used ...*Field) {
	for _, file := range f.files {
		if file != nil && !slices.Contains(used, file) {
			h.Add("X-Ignored-Files", url.PathEscape(fmt.Sprintf("%.*s", filenameShownMax, file.Filename)))
		}
	}
}
