//go:build !quick

package release_test

import (
	"bytes"
	"fmt"
	"go/format"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringbin/testcluster/testenv"
)

// promised lists the entry points that the consumer program of a release uses, by package; nil: all names.
// The whole Go API is guarded by .ci/rules.
var promised = map[string][]string{
	"ringbin/testcluster":  nil,
	"ringbin/storage":      {"CID", "ParseCID", "SumCID"},
	"ringbin/node":         {"Config", "SMTPConfig", "BackupSchedule", "InitConfig", "Network", "Handlers", "Open", "Node", "ErrReopen"},
	"ringbin/node/openid":  {"Config", "FirstRefuse", "FirstMatch", "FirstCreate"}, // for node.Config.OIDC
	"ringbin/node/offline": {"Access"},                                             // its former path
	"ringbin/node/backup":  {"Access"},                                             // for node.Config.Backup
	"ringbin/node/audit":   {"Log", "New"},                                         // for node.Config.AuditLog
	"ringbin/api":          {"New"},
}

// surface writes a program that uses each promised name with the type that it has
// in a released version. The program no longer compiles if a name is renamed or
// removed, or changes its type.
type surface struct {
	imports map[string]string // import paths by package name
	body    bytes.Buffer
}

// writeSurface writes the program for the source of a release.
func writeSurface(t *testing.T, source, file string) {
	t.Helper()
	load := importer.ForCompiler(token.NewFileSet(), "gc", exportData(t, source))
	s := &surface{imports: map[string]string{}}
	for _, path := range slices.Sorted(maps.Keys(promised)) {
		pkg, err := load.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		names := promised[path]
		if names == nil {
			names = pkg.Scope().Names()
		}
		for _, name := range names {
			if o := pkg.Scope().Lookup(name); o.Exported() {
				s.object(o)
			}
		}
	}
	var out bytes.Buffer
	fmt.Fprintf(&out, "// Package consumer uses everything that %s promised to other programs.\n"+
		"// \"make fixtures\" wrote it; it is never changed.\npackage consumer\n\nimport (\n", releasedName)
	for _, name := range slices.Sorted(maps.Keys(s.imports)) {
		fmt.Fprintf(&out, "%s %q\n", name, s.imports[name])
	}
	fmt.Fprintf(&out, ")\n\n%s", s.body.Bytes())
	text, err := format.Source(out.Bytes())
	if err == nil {
		err = os.WriteFile(file, text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// exportData returns a lookup of the compiler's export data for each package of a
// source.
func exportData(t *testing.T, source string) importer.Lookup {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "list", "-export", "-deps", "-f", "{{.ImportPath}}={{.Export}}", "./testcluster")
	cmd.Dir, cmd.Stderr = source, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for line := range strings.FieldsSeq(string(out)) {
		path, file, _ := strings.Cut(line, "=")
		files[path] = file
	}
	return func(path string) (io.ReadCloser, error) { return os.Open(files[path]) }
}

// name returns the name that qualifies a package's types, and records the import.
func (s *surface) name(p *types.Package) string {
	name := p.Name()
	for s.imports[name] != "" && s.imports[name] != p.Path() {
		name += "x"
	}
	s.imports[name] = p.Path()
	return name
}

func (s *surface) text(t types.Type) string { return types.TypeString(t, s.name) }

// hidden matches a type that only its own package can name.
var hidden = regexp.MustCompile(`\b[a-z]\w*\.[a-z]`)

// has writes a line that uses a name of a known type.
func (s *surface) has(typ, name string) {
	if hidden.MatchString(typ) {
		typ = "" // only checks that the name exists
	}
	s.linef("var _ %s = %s", typ, name)
}

func (s *surface) linef(form string, args ...any) { fmt.Fprintf(&s.body, form+"\n", args...) }

func (s *surface) object(o types.Object) {
	full := s.name(o.Pkg()) + "." + o.Name()
	switch o := o.(type) {
	case *types.Const:
		s.linef("const _ = %s", full)
	case *types.Var:
		s.has("*"+s.text(o.Type()), "&"+full)
	case *types.Func:
		s.has(s.text(o.Type()), full)
	case *types.TypeName:
		s.typeName(o, full)
	}
}

// typeName writes lines that use a type's exported fields and methods.
func (s *surface) typeName(o *types.TypeName, full string) {
	s.linef("\nvar _ %s", full)
	switch under := o.Type().Underlying().(type) {
	case *types.Interface: // other programs may call the interface or implement it
		s.linef("var _ %s = %s(nil)\nvar _ %s = (%s)(nil)", s.text(under), full, full, s.text(under))
		return
	case *types.Struct:
		s.linef("func _(v *%s) {", full)
		for f := range under.Fields() {
			if f.Exported() {
				s.has("*"+s.text(f.Type()), "&v."+f.Name())
			}
		}
		s.linef("}")
	}
	methods := types.NewMethodSet(types.NewPointer(o.Type()))
	for m := range methods.Methods() {
		sig, ok := m.Type().(*types.Signature)
		if !ok || !m.Obj().Exported() {
			continue
		}
		params := append([]string{"*" + full}, s.list(sig.Params(), sig.Variadic())...)
		s.has(fmt.Sprintf("func(%s) (%s)", strings.Join(params, ", "), strings.Join(s.list(sig.Results(), false), ", ")),
			fmt.Sprintf("(*%s).%s", full, m.Obj().Name()))
	}
}

func (s *surface) list(vars *types.Tuple, variadic bool) []string {
	var all []string
	for v := range vars.Variables() {
		text := s.text(v.Type())
		if variadic && len(all) == vars.Len()-1 {
			text = "..." + strings.TrimPrefix(text, "[]")
		}
		all = append(all, text)
	}
	return all
}

// TestConsumer compiles programs that were written for released versions. If "make
// upgrade" runs it, it instead runs the tests of the program for that release, unless a later one
// has them too. Each program is a module of its own.
func TestConsumer(t *testing.T) {
	testenv.Long(t)
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	programs, err := filepath.Glob("testdata/*/consumer")
	if err != nil || len(programs) == 0 {
		t.Fatal(err, programs)
	}
	for _, program := range programs {
		release := filepath.Base(filepath.Dir(program))
		if releasedBin != "" && release != releasedName {
			continue
		}
		if later := continuation(t, program, programs); releasedBin != "" && later != "" {
			t.Logf("the tests of %s run as a part of %s", program, later)
			continue
		}
		t.Run(release, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.CopyFS(dir, os.DirFS(program)); err != nil {
				t.Fatal(err)
			}
			for _, name := range []string{"go.mod", "go.sum"} { // with the same dependencies as this module
				b, err := os.ReadFile(filepath.Join(root, name))
				if err == nil {
					err = os.WriteFile(filepath.Join(dir, name), bytes.Replace(b, []byte("module ringbin\n"), []byte("module example.org/consumer\n"), 1), 0o600)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			// A replaced module has a version in its file names, so go would compile all of ringbin again.
			command(t, dir, "work", "init", ".", root)
			if releasedBin == "" {
				command(t, dir, "build", ".")
				return
			}
			command(t, dir, "test", "-vet=off", "-count=1", "-timeout", "5m", ".")
		})
	}
}

// continuation returns a program that has all tests of the given one and more, or "".
func continuation(t *testing.T, program string, all []string) string {
	t.Helper()
	tests := func(program string) string {
		b, err := os.ReadFile(filepath.Join(program, "consumer_test.go"))
		_, code, found := strings.Cut(string(b), "\n)\n") // after the imports
		if err != nil || !found {
			t.Fatalf("the tests of %s: %v", program, err)
		}
		return code
	}
	own := tests(program)
	for _, other := range all {
		if more := tests(other); len(more) > len(own) && strings.HasPrefix(more, own) {
			return other
		}
	}
	return ""
}

func command(t *testing.T, dir string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}
