// Package minioiam turns the output of "mc admin cluster iam export" into keys for ringbin. No key can do more than
// its credential did at MinIO: an Allow that ringbin cannot express is dropped, such a Deny is widened, and both are reported.
package minioiam

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/text/encoding/charmap"

	"ringbin/node/optionfile"
)

// fileBytesMax limits the archive, and each file in it.
const fileBytesMax = 64 << 20

// Export is the content of an export.
type Export struct {
	policies map[string]document
	users    map[string]user
	groups   map[string]group
	services map[string]serviceAccount

	userPolicies, groupPolicies map[string]mapping
	externalPolicies            map[string]mapping // of users from LDAP or OpenID Connect
}

type user struct{ SecretKey, Status string }

type group struct {
	Status  string
	Members []string
}

type mapping struct{ Policy string } // names, separated by commas

type serviceAccount struct {
	Parent, SecretKey, Status string
	Name, Description         string
	Groups                    []string
	SessionPolicy             *document
	Expiration                time.Time // in 1970 or before: never
	Claims                    struct {
		Kind string `json:"sa-policy"`
	}
}

// Read reads an export from its ZIP file, or from the directory into which it was unpacked.
func Read(name string) (*Export, error) {
	if info, err := os.Stat(name); err == nil && info.IsDir() {
		return readFiles(folder{name, func(file string) (fs.File, error) { return os.Open(file) }}) //nolint:forbidigo // no option names the files in the folder
	}
	data, err := optionfile.ReadBytes(name, fileBytesMax)
	if err != nil {
		return nil, err
	}
	files, err := openZIP(data)
	if err != nil {
		return nil, fmt.Errorf("%s is not a complete ZIP file", name)
	}

	// An export that was compressed once more is the only ZIP file in its archive.
	if inner := findArchives(files); len(inner) == 1 && len(findFiles(files, usersFile)) == 0 {
		if data, err = readFile(files, inner[0]); err != nil {
			return nil, err
		}
		if files, err = openZIP(data); err != nil {
			return nil, fmt.Errorf("%s in %s is not a complete ZIP file", inner[0], name)
		}
	}
	return readFiles(files)
}

// openZIP returns the files of an archive under their clean names, however the program that packed it has written those.
func openZIP(data []byte) (fs.FS, error) {
	zipped, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) { // nothing is unpacked
		return nil, err
	}

	for _, f := range zipped.File {
		// io/fs accepts only UTF-8. The real code page does not matter, because the export's own names are ASCII.
		if f.NonUTF8 {
			f.Name, _ = charmap.CodePage437.NewDecoder().String(f.Name) // every byte has a letter of its own
		}
		f.Name = strings.ReplaceAll(f.Name, `\`, "/") // as PowerShell writes them
	}
	zipped.File = slices.DeleteFunc(zipped.File, func(f *zip.File) bool { return f.FileInfo().IsDir() })
	for _, f := range zipped.File {
		f.Name = strings.TrimPrefix(path.Clean("/"+f.Name), "/")
	}
	return zipped, nil
}

// folder is like [os.DirFS] and [fs.Sub], which refuse the names in a code page that unzip leaves on a disk.
type folder struct {
	path string
	open func(name string) (fs.File, error)
}

// Open implements [fs.FS].
func (f folder) Open(name string) (fs.File, error) { return f.open(path.Join(f.path, name)) }

const usersFile = "users.json"

// depthMax limits the folders above the files of an export. An archive can have their whole path.
const depthMax = 8

// findFiles returns the files whose base name matches a pattern.
func findFiles(files fs.FS, pattern string) (found []string) {
	for depth := range depthMax {
		names, _ := fs.Glob(files, strings.Repeat("*/", depth)+pattern) // the patterns are valid
		found = append(found, names...)
	}
	return found
}

// findArchives returns the ZIP files, without the metadata that macOS adds for each.
func findArchives(files fs.FS) []string {
	return slices.DeleteFunc(findFiles(files, "*.zip"), func(name string) bool { return strings.HasPrefix(path.Base(name), "._") })
}

// readFiles requires every file that can hold a Deny, or lead to one.
func readFiles(files fs.FS) (*Export, error) {
	found := findFiles(files, usersFile)
	if len(found) != 1 {
		return nil, fmt.Errorf("it has %d files named users.json instead of one", len(found))
	}
	files = folder{path.Dir(found[0]), files.Open}

	var e Export
	if err := readJSON(files, "stsuser_mappings.json", &e.externalPolicies); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if err := readJSON(files, "policies.json", &e.policies); err != nil {
		return nil, err
	}
	if err := readJSON(files, usersFile, &e.users); err != nil {
		return nil, err
	}
	if err := readJSON(files, "groups.json", &e.groups); err != nil {
		return nil, err
	}
	if err := readJSON(files, "svcaccts.json", &e.services); err != nil {
		return nil, err
	}
	if err := readJSON(files, "user_mappings.json", &e.userPolicies); err != nil {
		return nil, err
	}
	if err := readJSON(files, "group_mappings.json", &e.groupPolicies); err != nil {
		return nil, err
	}
	return &e, nil
}

func readFile(files fs.FS, name string) ([]byte, error) {
	f, err := files.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // only read
	return io.ReadAll(io.LimitReader(f, fileBytesMax))
}

func readJSON[T any](files fs.FS, name string, into *map[string]T) error {
	data, err := readFile(files, name)
	if errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var text string
	if err == nil {
		text, err = optionfile.Decode(data)
	}
	if err == nil {
		err = json.Unmarshal([]byte(text), into)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// document is a policy of MinIO or of ringbin.
type document struct {
	Version   string
	ID        string `json:"Id,omitempty"`
	Statement []statement
}

type statement struct {
	Sid         string `json:",omitempty"`
	Effect      string
	Action      texts
	NotAction   texts `json:",omitempty"`
	Resource    texts
	NotResource texts      `json:",omitempty"`
	Condition   conditions `json:",omitempty"`
}

// UnmarshalJSON refuses an unknown element, which might restrict the statement.
func (s *statement) UnmarshalJSON(data []byte) error {
	type plain statement
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	return d.Decode((*plain)(s))
}

// conditions has the values for each operator and key.
type conditions map[string]map[string]texts

// texts is one value or a list, sorted, because MinIO writes them in any order.
type texts []string

// UnmarshalJSON also takes numbers and truth values as texts.
func (t *texts) UnmarshalJSON(data []byte) error {
	var items []json.RawMessage
	if json.Unmarshal(data, &items) != nil {
		items = []json.RawMessage{data}
	}
	for _, item := range items {
		var text string
		if json.Unmarshal(item, &text) != nil {
			text = string(item)
		}
		*t = append(*t, text)
	}
	slices.Sort(*t)
	return nil
}
