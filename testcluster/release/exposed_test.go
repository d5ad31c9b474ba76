package release_test

import (
	"go/importer"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ringbin/testcluster/testenv"
)

// exposedFile lists what a program can reach from the promised names of a release.
const exposedFile = "exposed.txt"

// exposure has the type of each exported field and method that the promised names lead to, by its full name.
type exposure map[string]string

func findExposure(t *testing.T, source string) exposure {
	t.Helper()
	load, e := importer.ForCompiler(token.NewFileSet(), "gc", exportData(t, source)), exposure{}
	for path, names := range promised {
		pkg, err := load.Import(path)
		if err != nil {
			continue // a later release added it; TestConsumer notices if one is removed
		}
		for _, name := range pkg.Scope().Names() {
			if token.IsExported(name) && (names == nil || slices.Contains(names, name)) {
				e.follow(pkg.Scope().Lookup(name).Type())
			}
		}
	}
	return e
}

// follow adds all that a type exposes, and returns the type without aliases and parameter names.
func (e exposure) follow(typ types.Type) string {
	switch typ := types.Unalias(typ).(type) {
	case *types.Named:
		return e.followNamed(typ)
	case *types.Pointer:
		return "*" + e.follow(typ.Elem())
	case *types.Slice:
		return "[]" + e.follow(typ.Elem())
	case *types.Map:
		return "map[" + e.follow(typ.Key()) + "]" + e.follow(typ.Elem())
	case *types.Signature:
		return "func(" + e.followAll(typ.Params()) + map[bool]string{true: "..."}[typ.Variadic()] + ") (" + e.followAll(typ.Results()) + ")"
	case *types.Struct:
		for f := range typ.Fields() {
			e.follow(f.Type())
		}
	case interface{ Elem() types.Type }:
		e.follow(typ.Elem())
	}
	return types.Unalias(typ).String()
}

func (e exposure) followAll(vars *types.Tuple) string {
	var all []string
	for v := range vars.Variables() {
		all = append(all, e.follow(v.Type()))
	}
	return strings.Join(all, ", ")
}

func (e exposure) followNamed(typ *types.Named) string {
	for argument := range typ.TypeArgs().Types() {
		e.follow(argument)
	}
	name := strings.NewReplacer("ringbin/", "", " ", "").Replace(typ.String())
	if e[name] != "" || !strings.HasPrefix(typ.String(), "ringbin/") {
		return name
	}
	e[name] = "type"
	receiver := types.Type(types.NewPointer(typ))
	switch under := typ.Underlying().(type) {
	case *types.Interface:
		receiver = typ
	case *types.Struct:
		e.addFields(name, under)
	default:
		e[name] = "type " + e.follow(under)
	}
	for m := range types.NewMethodSet(receiver).Methods() {
		if m.Obj().Exported() {
			e[name+"."+m.Obj().Name()] = e.follow(m.Type())
		}
	}
	return name
}

// addFields adds the fields of a struct, including promoted ones.
func (e exposure) addFields(owner string, s *types.Struct) {
	for f := range s.Fields() {
		if inner, ok := f.Type().Underlying().(*types.Struct); ok && f.Embedded() {
			e.addFields(owner, inner)
		}
	}
	for f := range s.Fields() {
		if f.Exported() {
			e[owner+"."+f.Name()] = e.follow(f.Type())
		}
	}
}

func writeExposure(t *testing.T, source, folder string) {
	t.Helper()
	e := findExposure(t, source)
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(e)) {
		text.WriteString(name + " " + e[name] + "\n")
	}
	if err := os.WriteFile(filepath.Join(folder, exposedFile), []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
}

func readExposure(t *testing.T, release string) exposure {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", release, exposedFile))
	if err != nil {
		t.Fatal(err)
	}
	e := exposure{}
	for line := range strings.Lines(string(text)) {
		name, typ, _ := strings.Cut(strings.TrimSpace(line), " ")
		e[name] = typ
	}
	return e
}

// exposingReleases have an exposedFile, the oldest first. Where two disagree about a type, the later one counts.
var exposingReleases = []string{"d021cd40", "f86ef794", "0b7e62e4"}

// TestExposedTypes follows the promised names to any depth, where TestConsumer compiles only their first level.
func TestExposedTypes(t *testing.T) {
	testenv.Long(t)
	released, current := exposure{}, findExposure(t, "../..")
	for _, release := range exposingReleases {
		maps.Copy(released, readExposure(t, release))
	}
	for _, name := range slices.Sorted(maps.Keys(released)) {
		if current[name] != released[name] {
			t.Errorf("%s was %q, and is %q", name, released[name], current[name])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(current)) {
		if strings.Contains(name, ".Service.") && released[name] == "" {
			t.Errorf("%s would become part of the promise: make it a function of its package", name)
		}
	}
}
