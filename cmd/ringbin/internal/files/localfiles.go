package files

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/storage"
	"ringbin/storage/meta"
)

var errBadName = exitcode.Usagef(`a name must be a relative path without "..", in UTF-8, of at most %d bytes`, meta.FilenameMax)

// localFile is a file that "ringbin put" uploads.
type localFile struct {
	path     string // on this machine
	name     string // file name in the cluster, or ""; a trailing slash marks an empty folder
	size     int64
	stream   bool // a pipe or a device, whose size is not known
	inFolder bool
	err      error // why it can't be uploaded
}

func (f localFile) label() string { return f.path }

func (f localFile) transferBytes() int64 {
	if f.stream {
		return math.MaxInt64
	}
	return f.size
}

// read returns the content of the file.
func (f localFile) read(cmd *cobra.Command, p *cli.Progress) (*input, error) {
	if f.inFolder && strings.HasSuffix(f.name, "/") {
		return &input{name: f.path, path: os.DevNull, cid: storage.SumCID(nil)}, nil
	}
	return openAndHashInput(cmd, f.path, p)
}

// localFiles are the files that the arguments of "ringbin put" refer to.
type localFiles struct {
	cmd     *cobra.Command
	files   []localFile
	bytes   int64
	folders bool              // an argument is a folder
	roots   []string          // the names of the arguments in the cluster
	named   []localFile       // the arguments that have a name in the cluster; that of a folder ends in a slash
	paths   map[string]string // local paths, by name in the cluster
	listed  listedContent
}

// findFiles collects the files that args refer to, in order. If `name` is not empty, a file or
// folder is stored under that name instead of its local one. It fails if one of args can't be read. A file inside a
// folder that can't be uploaded is only marked.
func findFiles(cmd *cobra.Command, args []string, name string) (*localFiles, error) {
	l := &localFiles{cmd: cmd, paths: map[string]string{}}
	name = strings.TrimSuffix(name, "/")
	for i, arg := range args {
		if arg == cli.StdinName {
			if slices.Contains(args[:i], cli.StdinName) {
				return nil, exitcode.Usagef("-: standard input can be read only once")
			}
			l.add(localFile{path: arg, name: name, stream: true})
			continue
		}

		info, err := statReadable(arg)
		switch {
		case err != nil:
			return nil, explainS3Address(arg, fmt.Errorf("%s: %w", cli.SanitizeForTerminal(arg), err))
		case info.IsDir():
			root := cmp.Or(name, remoteName(arg))
			l.folders = true
			l.roots = append(l.roots, root)
			l.named = append(l.named, localFile{path: arg, name: root + "/"})
			l.addFolder(arg, root)
		case !info.Mode().IsRegular():
			l.add(localFile{path: arg, name: name, stream: true})
		case name == "" && !meta.ValidFilename(remoteName(arg)):
			cli.Warn(cmd, "%s is stored without its name: %v", cli.SanitizeForTerminal(arg), errBadName)
			l.add(localFile{path: arg, size: info.Size()})
		default:
			l.add(localFile{path: arg, name: cmp.Or(name, remoteName(arg)), size: info.Size()})
		}
	}
	return l, nil
}

// statReadable is like [os.Stat], but also fails for a file or folder that can't be opened. It opens no pipe or
// device, because that may block or consume its content.
func statReadable(name string) (fs.FileInfo, error) {
	info, err := os.Stat(name)
	if err != nil || !info.IsDir() && !info.Mode().IsRegular() {
		return info, err
	}

	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	return info, f.Close()
}

// remoteName returns the name under which the local path arg is stored in the cluster. A relative path below the
// working directory keeps its folders, so that "put */*.jpg" gives each file a different name.
func remoteName(arg string) string {
	if !filepath.IsLocal(arg) {
		if whole, err := filepath.Abs(arg); err == nil {
			arg = whole
		}
		arg = filepath.Base(arg)
	}
	return strings.TrimPrefix(path.Clean("/"+filepath.ToSlash(arg)), "/")
}

func (l *localFiles) add(f localFile) {
	if f.inFolder && f.err == nil && !meta.ValidFilename(f.name) {
		f.err = errors.Join(errBadName, errors.New("rename it"))
	}

	// Detect duplicate names: of two files with the same name, only the one uploaded last would keep it.
	first, taken := l.paths[f.name]
	claimsName := f.name != "" && f.err == nil && !strings.HasSuffix(f.name, "/")
	switch {
	case !claimsName:
	case !taken:
		l.paths[f.name] = f.path
	case sameFile(first, f.path):
	case f.inFolder:
		f.err = exitcode.Usagef("%s has the same name: upload this folder separately with --name", cli.SanitizeForTerminal(first))
	default:
		cli.Warn(l.cmd, "%s is stored without its name, because %s has the same one: choose another with --name", cli.SanitizeForTerminal(f.path), cli.SanitizeForTerminal(first))
		f.name = ""
	}

	if f.name != "" && !f.inFolder {
		l.roots = append(l.roots, f.name)
		l.named = append(l.named, f)
	}
	l.files = append(l.files, f)
	l.bytes += f.size
}

// sameFile reports whether two paths lead to one file.
func sameFile(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}

// addFolder adds all files below a folder. It follows no symbolic links, so that no file outside
// the folder is uploaded by accident: anyone who has a CID can read its content.
func (l *localFiles) addFolder(dir, name string) {
	before := len(l.files)
	entries, err := os.ReadDir(dir)
	if err != nil {
		l.add(localFile{path: dir, err: err})
	}

	for _, e := range entries {
		f := localFile{path: filepath.Join(dir, e.Name()), name: path.Join(name, e.Name()), inFolder: true}
		if f.path == cli.StdinName {
			f.path = "./" + cli.StdinName
		}

		switch {
		case e.IsDir():
			l.addFolder(f.path, f.name)
		case e.Type().IsRegular():
			var info fs.FileInfo
			info, f.err = e.Info()
			if f.err == nil {
				f.size = info.Size()
			}
			l.add(f)
		default:
			cli.Warn(l.cmd, "%s is left out: it is a symbolic link or a special file", cli.SanitizeForTerminal(f.path))
		}
	}

	if len(l.files) == before && name != "" {
		l.add(localFile{path: dir, name: name + "/", inFolder: true})
	}
}

// label returns a text for a progress bar.
func (l *localFiles) label() string {
	if len(l.files) != 1 {
		return formatFileCount(len(l.files))
	}
	return inputLabel(l.files[0].path)
}
