package main

import (
	"fmt"
	"go/ast"
	"go/types"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/tools/go/types/typeutil"
)

const errorChainAdvice = "cmp.Or makes its later calls even after an error: return early, or use errors.Join"

// checkErrorChains finds each cmp.Or of errors with a call in a later argument, in tests too.
// It reads as if it stopped at the first error, but Go evaluates all arguments.
func checkErrorChains(root string) ([]string, error) {
	listed, err := listPackages(root, true)
	if err != nil {
		return nil, err
	}

	l := newLoader()
	var violations []string
	for _, p := range listed {
		if p.DepOnly {
			if _, err := l.load(p, nil); err != nil {
				return nil, err
			}
			continue
		}

		info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{}}
		if _, err := l.load(p, info); err != nil {
			return nil, err
		}
		for expr := range info.Types {
			if isErrorChain(info, expr) {
				place := strings.TrimPrefix(l.positions.Position(expr.Pos()).String(), root+string(filepath.Separator))
				violations = append(violations, fmt.Sprintf("%s: %s", place, errorChainAdvice))
			}
		}
	}

	slices.Sort(violations)
	return slices.Compact(violations), nil // a package is listed with and without its tests
}

func isErrorChain(info *types.Info, expr ast.Expr) bool {
	call, ok := expr.(*ast.CallExpr)
	if !ok || len(call.Args) < 2 {
		return false
	}
	callee := typeutil.StaticCallee(info, call)
	if callee == nil || callee.FullName() != "cmp.Or" {
		return false
	}
	if !types.AssignableTo(info.TypeOf(call), types.Universe.Lookup("error").Type()) {
		return false
	}
	return slices.ContainsFunc(call.Args[1:], func(arg ast.Expr) bool { return containsCall(info, arg) })
}

// containsCall reports whether an expression has a call at any depth. A conversion is not a call.
func containsCall(info *types.Info, expr ast.Expr) bool {
	for node := range ast.Preorder(expr) {
		if call, ok := node.(*ast.CallExpr); ok && !info.Types[call.Fun].IsType() {
			return true
		}
	}
	return false
}
