package storage

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	// opLiteral matches "package.Function" and "package.Type.Method", with the quotes.
	opLiteral = regexp.MustCompile(`^"[a-z][a-z0-9]*(\.\w+)+"$`)
	// opName matches the names of the fields, variables and constants that hold an Op.
	opName = regexp.MustCompile(`^(Op|op|op[A-Z]\w*)$`)
)

// opParameter identifies a parameter that is named op. Without type information, a callee is known by name only.
type opParameter struct {
	function string
	index    int
}

// opSource is the module's source code without its tests.
type opSource struct {
	positions  *token.FileSet
	files      map[string][]*ast.File     // by directory
	functions  map[string]map[string]bool // by directory: the valid values of Op
	parameters map[opParameter]bool
}

// TestOpsNameFunctions checks that each [Error].Op names a function of the package that sets it, so that
// a line in the log leads to the code. The names that refusals store in the metadata are frozen and exempt:
// package meta writes them without the package prefix.
func TestOpsNameFunctions(t *testing.T) {
	t.Parallel()
	s := parseModule(t, "..")
	checked := 0
	for dir, files := range s.files {
		for _, file := range files {
			for _, op := range s.ops(file) {
				checked++
				if !s.functions[dir][strings.Trim(op.Value, `"`)] {
					t.Errorf("%s: Op %s names no function of package %s", s.positions.Position(op.Pos()), op.Value, file.Name)
				}
			}
		}
	}
	if checked == 0 {
		t.Error("found no Op in the source code")
	}
}

func parseModule(t *testing.T, root string) *opSource {
	t.Helper()
	s := &opSource{token.NewFileSet(), map[string][]*ast.File{}, map[string]map[string]bool{}, map[opParameter]bool{}}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != root && (d.Name() == "testdata" || d.Name() == "vendor" || d.Name()[0] == '.'):
			return filepath.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(s.positions, path, nil, parser.SkipObjectResolution)
		if err == nil {
			s.add(filepath.Dir(path), file)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *opSource) add(dir string, file *ast.File) {
	s.files[dir] = append(s.files[dir], file)
	if s.functions[dir] == nil {
		s.functions[dir] = map[string]bool{}
	}
	for _, decl := range file.Decls {
		f, ok := decl.(*ast.FuncDecl)
		if !ok {
			continue
		}
		s.functions[dir][file.Name.Name+"."+f.Name.Name] = true
		if f.Recv != nil {
			s.functions[dir][file.Name.Name+"."+lastName(f.Recv.List[0].Type)+"."+f.Name.Name] = true
		}
		var names []*ast.Ident
		for _, field := range f.Type.Params.List {
			names = append(names, field.Names...)
		}
		for i, name := range names {
			if name.Name == "op" {
				s.parameters[opParameter{f.Name.Name, i}] = true
			}
		}
	}
}

// ops returns the literals that a file assigns or passes as an Op.
func (s *opSource) ops(file *ast.File) (ops []*ast.BasicLit) {
	collect := func(isOp bool, value ast.Expr) {
		if literal, ok := value.(*ast.BasicLit); ok && isOp && opLiteral.MatchString(literal.Value) {
			ops = append(ops, literal)
		}
	}
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.KeyValueExpr:
			collect(opName.MatchString(lastName(n.Key)), n.Value)
		case *ast.ValueSpec:
			for i, value := range n.Values {
				collect(opName.MatchString(n.Names[i].Name), value)
			}
		case *ast.AssignStmt:
			for i, value := range n.Rhs {
				collect(opName.MatchString(lastName(n.Lhs[i])), value)
			}
		case *ast.CallExpr:
			for i, value := range n.Args {
				collect(s.parameters[opParameter{lastName(n.Fun), i}], value)
			}
		}
	}
	return ops
}

// lastName returns b for the expressions b, a.b, *b and b[T], and "" for others.
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.StarExpr:
		return lastName(e.X)
	case *ast.IndexExpr:
		return lastName(e.X)
	}
	return ""
}
