package main

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const errorCodeAdvice = "a code that several packages use is a constant of storage/errcode, and has no other name"

var (
	// codeText matches ringbin's codes, and not those of S3, such as NoSuchKey.
	codeText = regexp.MustCompile(`^[a-z][a-z0-9_]*$`)
	// codeName matches the names of what holds or returns a code, such as Code, CodeOf and codeDenied.
	codeName = regexp.MustCompile(`^[cC]ode([A-Z]\w*)?$`)
)

// codeSpellings has the place of one spelling for each code and package.
type codeSpellings map[string]map[string]token.Pos

// checkErrorCodes finds each error code that several packages spell, or take from a package other than errcode.
// Tests may spell any code, because they check the texts that clients get.
func checkErrorCodes(root string) ([]string, error) {
	l := newLoader()
	packages, err := l.loadProduct(root)
	if err != nil {
		return nil, err
	}

	spellings := codeSpellings{}
	for _, p := range packages {
		spellings.addPackage(p.Package, p.files, p.info)
	}

	var violations []string
	for code, byPackage := range spellings {
		if len(byPackage) == 1 {
			continue
		}
		var places []string
		for _, pkg := range slices.Sorted(maps.Keys(byPackage)) {
			places = append(places, strings.TrimPrefix(l.positions.Position(byPackage[pkg]).String(), root+string(filepath.Separator)))
		}
		violations = append(violations, fmt.Sprintf("%q is in %s: %s", code, strings.Join(places, " and "), errorCodeAdvice))
	}
	slices.Sort(violations)
	return violations, nil
}

func (s codeSpellings) addPackage(pkg *types.Package, files []*ast.File, info *types.Info) {
	if pkg.Name() == "health" { // the codes of its reasons are another vocabulary
		return
	}

	for _, name := range pkg.Scope().Names() {
		c, isConstant := pkg.Scope().Lookup(name).(*types.Const)
		if isConstant && (pkg.Name() == "errcode" || codeName.MatchString(name)) {
			s.add(c.Val(), pkg, c.Pos())
		}
	}

	for _, file := range files {
		for node := range ast.Preorder(file) {
			for _, expr := range codesIn(info, node) {
				if from := constantPackage(info, expr); from != "errcode" && from != "health" {
					s.add(info.Types[expr].Value, pkg, expr.Pos())
				}
			}
		}
	}
}

// add records a spelling if the value, which may be nil, has the form of a code.
func (s codeSpellings) add(value constant.Value, pkg *types.Package, at token.Pos) {
	if value == nil || value.Kind() != constant.String {
		return
	}
	code := constant.StringVal(value)
	if !codeText.MatchString(code) {
		return
	}

	if s[code] == nil {
		s[code] = map[string]token.Pos{}
	}
	s[code][pkg.Path()] = at
}

// codesIn returns the expressions that a node uses as codes. A code has no type of its own, so the names decide.
func codesIn(info *types.Info, node ast.Node) []ast.Expr {
	switch n := node.(type) {
	case *ast.SelectorExpr:
		return codesIf(n, n)
	case *ast.KeyValueExpr:
		return codesIf(n.Key, n.Value)
	case *ast.BinaryExpr:
		return append(codesIf(n.X, n.Y), codesIf(n.Y, n.X)...)
	case *ast.AssignStmt:
		var codes []ast.Expr
		for i, value := range n.Rhs {
			codes = append(codes, codesIf(n.Lhs[i], value)...)
		}
		return codes
	case *ast.SwitchStmt:
		return codesIf(n.Tag, caseValues(n)...)
	case *ast.CallExpr:
		return codeArguments(info, n)
	case *ast.CompositeLit:
		return codesInTable(info, n)
	}
	return nil
}

// codesIf returns the values if the holder is named like a code.
func codesIf(holder ast.Expr, values ...ast.Expr) []ast.Expr {
	if call, ok := holder.(*ast.CallExpr); ok {
		holder = call.Fun
	}
	if name := lastIdent(holder); name == nil || !codeName.MatchString(name.Name) {
		return nil
	}
	return values
}

func caseValues(s *ast.SwitchStmt) []ast.Expr {
	var values []ast.Expr
	for _, statement := range s.Body.List {
		if clause, ok := statement.(*ast.CaseClause); ok {
			values = append(values, clause.List...)
		}
	}
	return values
}

// codeArguments returns the arguments whose parameters are named like a code.
func codeArguments(info *types.Info, call *ast.CallExpr) []ast.Expr {
	signature, ok := info.TypeOf(call.Fun).(*types.Signature)
	if !ok {
		return nil
	}

	var codes []ast.Expr
	for i := range min(len(call.Args), signature.Params().Len()) {
		if codeName.MatchString(signature.Params().At(i).Name()) {
			codes = append(codes, call.Args[i])
		}
	}
	return codes
}

// codesInTable returns the keys of a map or slice if one of them is a constant of errcode, and likewise its values.
func codesInTable(info *types.Info, table *ast.CompositeLit) []ast.Expr {
	switch info.TypeOf(table).Underlying().(type) {
	case *types.Map, *types.Slice:
	default:
		return nil
	}

	var keys, values []ast.Expr
	for _, element := range table.Elts {
		if pair, ok := element.(*ast.KeyValueExpr); ok {
			keys = append(keys, pair.Key)
			element = pair.Value
		}
		values = append(values, element)
	}

	isShared := func(expr ast.Expr) bool { return constantPackage(info, expr) == "errcode" }
	var codes []ast.Expr
	for _, column := range [][]ast.Expr{keys, values} {
		if slices.ContainsFunc(column, isShared) {
			codes = append(codes, column...)
		}
	}
	return codes
}

// constantPackage returns the name of the package that declares a constant, and "" for other expressions.
func constantPackage(info *types.Info, expr ast.Expr) string {
	c, ok := info.Uses[lastIdent(expr)].(*types.Const)
	if !ok || c.Pkg() == nil {
		return ""
	}
	return c.Pkg().Name()
}

// lastIdent returns b for the expressions b and a.b, and nil for others.
func lastIdent(expr ast.Expr) *ast.Ident {
	if selector, ok := expr.(*ast.SelectorExpr); ok {
		return selector.Sel
	}
	name, _ := expr.(*ast.Ident)
	return name
}
