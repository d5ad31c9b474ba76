package main

import (
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"regexp"
	"slices"
)

// textName matches the names of the fields and parameters that give an error its own message.
var textName = regexp.MustCompile(`^(Text|text|message|want)$`)

// codesWithoutText returns the codes of the errors that a declaration creates without a text, each with one place.
func codesWithoutText(graph *callGraph, d declaration) map[string]token.Pos {
	found := map[string]token.Pos{}
	for node := range ast.Preorder(d.syntax) {
		inputs := namedInputs(d.info, node)
		for name, value := range inputs {
			code := stringValue(d.info, value)
			isCode := codeName.MatchString(name) && codeText.MatchString(code)
			if isCode && !hasText(graph, d.info, node) && !slices.Contains(kindsWithOneMessage, kindOf(graph, d.info, node)) {
				found[code] = value.Pos()
			}
		}
	}
	return found
}

// namedInputs returns by name the values from which a node may create an error: the fields of a storage.Error, the
// arguments of a call, or what it assigns.
func namedInputs(info *types.Info, node ast.Node) map[string]ast.Expr {
	inputs := map[string]ast.Expr{}
	add := func(name, value ast.Expr) {
		if ident := lastIdent(name); ident != nil {
			inputs[ident.Name] = value
		}
	}

	switch n := node.(type) {
	case *ast.CompositeLit:
		for _, element := range n.Elts {
			if pair, ok := element.(*ast.KeyValueExpr); ok && types.TypeString(info.TypeOf(n), nil) == modulePath+"/storage.Error" {
				add(pair.Key, pair.Value)
			}
		}
	case *ast.AssignStmt:
		for i, value := range n.Rhs {
			add(n.Lhs[i], value)
		}
	case *ast.CallExpr:
		signature, ok := info.TypeOf(n.Fun).(*types.Signature)
		if !ok || !mayCreateError(signature) {
			return nil
		}
		for i := range min(len(n.Args), signature.Params().Len()) {
			inputs[signature.Params().At(i).Name()] = n.Args[i]
		}
	}
	return inputs
}

// mayCreateError reports whether a function returns an error, or returns nothing, as those do that abort a command.
func mayCreateError(signature *types.Signature) bool {
	results := signature.Results()
	return results.Len() == 0 || isError(results.At(results.Len()-1).Type())
}

// hasText reports whether the error that a node creates has a text, or else a field with its valid values.
// A function that takes no text may set one itself.
func hasText(graph *callGraph, info *types.Info, node ast.Node) bool {
	if text := textInput(info, node); text != nil {
		return !isEmptyString(info, text)
	}
	for _, callee := range graph.callees(info, node) {
		for inner := range ast.Preorder(callee.syntax) {
			if text := textInput(callee.info, inner); text != nil && !isEmptyString(callee.info, text) {
				return true
			}
		}
	}
	return false
}

func textInput(info *types.Info, node ast.Node) ast.Expr {
	for name, value := range namedInputs(info, node) {
		if textName.MatchString(name) {
			return value
		}
	}
	return nil
}

// kindsWithOneMessage are the kinds for which an API may have one message, whatever the code: the client can only retry,
// or must not learn why its credentials were refused.
var kindsWithOneMessage = []string{"KindInternal", "KindCorrupt", "KindUnavailable", "KindUnknown", "KindUnauthenticated"}

// kindOf returns the name of the kind of the error that a node creates, or "" if it is unknown.
// A call that names no kind has that of its function.
func kindOf(graph *callGraph, info *types.Info, node ast.Node) string {
	if kind := firstKind(info, node); kind != "" {
		return kind
	}
	if callees := graph.callees(info, node); len(callees) == 1 {
		return firstKind(callees[0].info, callees[0].syntax)
	}
	return ""
}

func firstKind(info *types.Info, syntax ast.Node) string {
	for node := range ast.Preorder(syntax) {
		name, _ := node.(*ast.Ident)
		if c, ok := info.Uses[name].(*types.Const); ok && types.TypeString(c.Type(), nil) == modulePath+"/storage.Kind" {
			return c.Name()
		}
	}
	return ""
}

// codesWithMessage returns the keys of the maps in a declaration, except those whose message is empty.
// If a value is a struct, its last field is the message.
func codesWithMessage(d declaration) []string {
	var codes []string
	for node := range ast.Preorder(d.syntax) {
		table, ok := node.(*ast.CompositeLit)
		if !ok || !slices.ContainsFunc(table.Elts, func(row ast.Expr) bool { return hasSharedCode(d.info, row) }) {
			continue
		}

		for _, row := range table.Elts {
			pair, ok := row.(*ast.KeyValueExpr)
			if ok && !isEmptyString(d.info, lastField(pair.Value)) {
				codes = append(codes, stringValue(d.info, pair.Key))
			}
		}
	}
	return codes
}

func hasSharedCode(info *types.Info, row ast.Expr) bool {
	pair, ok := row.(*ast.KeyValueExpr)
	return ok && constantPackage(info, pair.Key) == "errcode"
}

func lastField(value ast.Expr) ast.Expr {
	if fields, ok := value.(*ast.CompositeLit); ok && len(fields.Elts) > 0 {
		return fields.Elts[len(fields.Elts)-1]
	}
	return value
}

// stringValue returns the value of a constant string, and "" for other expressions.
func stringValue(info *types.Info, expr ast.Expr) string {
	if value := info.Types[expr].Value; value != nil && value.Kind() == constant.String {
		return constant.StringVal(value)
	}
	return ""
}

func isEmptyString(info *types.Info, expr ast.Expr) bool {
	return info.Types[expr].Value != nil && stringValue(info, expr) == ""
}
