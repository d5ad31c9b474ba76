package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// listedPackage is a package as go list prints it.
type listedPackage struct {
	ImportPath string // with a suffix such as " [x.test]" if it is built for a test
	Dir        string
	GoFiles    []string
	ImportMap  map[string]string
	DepOnly    bool
	Module     struct{ Main bool }
}

// listPackages returns the packages of the module at root and their dependencies, each after its imports.
func listPackages(root string, withTests bool) ([]listedPackage, error) {
	out, err := output(root, "go", "list", "-deps", fmt.Sprint("-test=", withTests), "-buildvcs=false",
		"-json=ImportPath,Dir,GoFiles,ImportMap,DepOnly,Module", "./...")
	if err != nil {
		return nil, err
	}

	var all []listedPackage
	decoder := json.NewDecoder(bytes.NewReader(out))
	for decoder.More() {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, err
		}
		if !strings.HasSuffix(p.ImportPath, ".test") { // a generated main package
			all = append(all, p)
		}
	}
	return all, nil
}

// output runs a command in dir. Cgo is off, because its types are only known after compiling.
func output(dir, name string, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(context.Background(), name, args...) //nolint:gosec // only go, git and tar
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	cmd.Stderr = &stderr

	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", cmd, err, &stderr)
	}
	return out, nil
}

// loader type-checks packages from their source. That takes seconds if it skips the bodies of functions,
// whereas go/packages either checks those of all libraries or compiles each release.
type loader struct {
	positions *token.FileSet
	files     map[string]*ast.File      // by path
	packages  map[string]*types.Package // by ImportPath; a later release replaces an earlier one
}

func newLoader() *loader {
	return &loader{
		positions: token.NewFileSet(),
		files:     map[string]*ast.File{},
		packages:  map[string]*types.Package{},
	}
}

func (l *loader) parse(p listedPackage) ([]*ast.File, error) {
	var files []*ast.File
	for _, name := range p.GoFiles {
		path := filepath.Join(p.Dir, name)
		if l.files[path] == nil {
			file, err := parser.ParseFile(l.positions, path, nil, parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			if !p.Module.Main {
				emptyFunctions(file)
			}
			l.files[path] = file
		}
		files = append(files, l.files[path])
	}
	return files, nil
}

// emptyFunctions frees the memory of the statements in a library, which no rule reads.
func emptyFunctions(file *ast.File) {
	for _, declaration := range file.Decls {
		if function, ok := declaration.(*ast.FuncDecl); ok && function.Body != nil {
			function.Body.List = nil
		}
	}
}

// load type-checks a package whose imports are loaded. Without an info to fill, it skips the bodies of functions.
func (l *loader) load(p listedPackage, info *types.Info) (*types.Package, error) {
	files, err := l.parse(p)
	if err != nil {
		return nil, err
	}

	config := types.Config{Importer: importer{l.packages, p.ImportMap}, IgnoreFuncBodies: info == nil}
	path, _, _ := strings.Cut(p.ImportPath, " ")
	pkg, err := config.Check(path, l.positions, files, info)
	if err != nil {
		return nil, err
	}
	l.packages[p.ImportPath] = pkg
	return pkg, nil
}

// sourcePackage is a type-checked package of the product.
type sourcePackage struct {
	*types.Package

	files []*ast.File
	info  *types.Info
}

// loadProduct type-checks the module at root, and returns its packages without tests and their helpers.
func (l *loader) loadProduct(root string) ([]sourcePackage, error) {
	listed, err := listPackages(root, false)
	if err != nil {
		return nil, err
	}

	var product []sourcePackage
	for _, p := range listed {
		if p.DepOnly || strings.Contains(p.ImportPath, "/testcluster") {
			if _, err := l.load(p, nil); err != nil {
				return nil, err
			}
			continue
		}

		info := &types.Info{
			Types: map[ast.Expr]types.TypeAndValue{},
			Defs:  map[*ast.Ident]types.Object{},
			Uses:  map[*ast.Ident]types.Object{},
		}
		pkg, err := l.load(p, info)
		if err != nil {
			return nil, err
		}
		files, err := l.parse(p)
		if err != nil {
			return nil, err
		}
		product = append(product, sourcePackage{pkg, files, info})
	}
	return product, nil
}

// importer resolves the imports of one package.
type importer struct {
	loaded  map[string]*types.Package
	renamed map[string]string
}

func (i importer) Import(path string) (*types.Package, error) {
	if path == "unsafe" {
		return types.Unsafe, nil
	}
	if renamed, ok := i.renamed[path]; ok {
		path = renamed
	}
	if i.loaded[path] == nil {
		return nil, fmt.Errorf("go list did not print %s before its importer", path)
	}
	return i.loaded[path], nil
}
