package main

import (
	"fmt"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

const modulePath = "ringbin"

// publicAPI is a set of routes that has its own wording of errors.
type publicAPI struct {
	name     string
	packages []string // with its handlers and its tables of messages, including the packages below these
	borrows  []string // other APIs whose errors it has to word
}

var publicAPIs = []publicAPI{
	{name: "HashBin", packages: []string{"api/hashbin", "api/admin", "api/internal/rest"}},
	{name: "Paste69", packages: []string{"api/paste69"}},
	{name: "JSONBin", packages: []string{"api/jsonbin"}},
	{name: "PasteWizard", packages: []string{"api/pastewizard"}},
	{name: "S3", packages: []string{"api/s3"}},
	{name: "the web pages", packages: []string{"api/site"}, borrows: []string{"api/paste69", "api/jsonbin"}},
}

// sharedMessages is the package whose tables every API falls back to.
const sharedMessages = "node/service/explain"

// middleware is the method that every request passes before it reaches its API.
const middleware = "(*" + modulePath + "/api.front).ServeHTTP"

// checkMessages finds each error code that the routes of an API can return without a message. An error has one if it is
// created with a text, or if its code is the key of a table in the API, in a service on its way, or in [sharedMessages].
func checkMessages(root string) ([]string, error) {
	l := newLoader()
	packages, err := l.loadProduct(root)
	if err != nil {
		return nil, err
	}
	graph := newCallGraph(packages)

	var violations []string
	for _, api := range publicAPIs {
		for code, source := range api.unexplainedCodes(graph) {
			place := strings.TrimPrefix(l.positions.Position(source.at).String(), root+string(filepath.Separator))
			violations = append(violations, fmt.Sprintf("%s: %q has no message in %s, which reaches it through %s: "+
				"give the error a text, or add the code to the API's table or to %s", place, code, api.name, source.path, sharedMessages))
		}
	}
	slices.Sort(violations)
	return violations, nil
}

// codeSource is a place that creates an error, and how an API reaches it.
type codeSource struct {
	at   token.Pos
	path string
}

// unexplainedCodes returns the codes that no table of the API has, and that reach it past all services that word them.
func (a publicAPI) unexplainedCodes(graph *callGraph) map[string]codeSource {
	roots := a.roots(graph)
	enters := func(object types.Object) bool { return mayPassErrorsOn(object) && !a.isForeign(object.Pkg()) }
	reached := graph.reach(roots, enters)

	translated := map[types.Object][]string{}
	var explained []string
	for object := range reached {
		if isIn(object.Pkg(), a.packages) || isIn(object.Pkg(), []string{sharedMessages}) {
			explained = append(explained, codesInTables(graph, object)...)
		} else {
			translated[object] = translatedCodes(graph, object)
		}
	}

	unexplained := map[string]codeSource{}
	for code, places := range creatorsByCode(graph, reached) {
		if slices.Contains(explained, code) {
			continue
		}
		untranslated := graph.reach(roots, func(object types.Object) bool { return enters(object) && !slices.Contains(translated[object], code) })
		for _, creator := range slices.SortedFunc(maps.Keys(places), byPosition) {
			if _, isReached := untranslated[creator]; isReached {
				unexplained[code] = codeSource{places[creator], pathTo(creator, untranslated)}
			}
		}
	}
	return unexplained
}

// creatorsByCode returns the reached objects that create an error without a text, each with the place.
func creatorsByCode(graph *callGraph, reached map[types.Object]types.Object) map[string]map[types.Object]token.Pos {
	creators := map[string]map[types.Object]token.Pos{}
	for object := range reached {
		for _, d := range graph.declarations[object] {
			for code, at := range codesWithoutText(graph, d) {
				if creators[code] == nil {
					creators[code] = map[types.Object]token.Pos{}
				}
				creators[code][object] = at
			}
		}
	}
	return creators
}

// translatedCodes returns the codes that a service words for everything that it calls. It does so with a table,
// or through a function that takes an error or a command and has one.
func translatedCodes(graph *callGraph, service types.Object) []string {
	codes := codesInTables(graph, service)
	for _, used := range graph.edges[service] {
		switch helper := used.(type) {
		case *types.Var:
			codes = append(codes, codesInTables(graph, helper)...)
		case *types.Func:
			if takesErrorOrCommand(helper) {
				codes = append(codes, codesInTables(graph, helper)...)
				codes = append(codes, codesInTables(graph, graph.edges[helper]...)...)
			}
		}
	}
	return codes
}

func takesErrorOrCommand(function *types.Func) bool {
	return slices.ContainsFunc(slices.Collect(function.Signature().Params().Variables()), func(param *types.Var) bool {
		return isError(param.Type()) || types.TypeString(param.Type(), nil) == modulePath+"/storage/meta.Command"
	})
}

func codesInTables(graph *callGraph, objects ...types.Object) []string {
	var codes []string
	for _, object := range objects {
		for _, d := range graph.declarations[object] {
			codes = append(codes, codesWithMessage(d)...)
		}
	}
	return codes
}

// roots returns everything that the API's packages declare, and the middleware.
func (a publicAPI) roots(graph *callGraph) []types.Object {
	var roots []types.Object
	for object := range graph.declarations {
		function, isFunction := object.(*types.Func)
		if isIn(object.Pkg(), a.packages) || isFunction && function.FullName() == middleware {
			roots = append(roots, object)
		}
	}
	slices.SortFunc(roots, byPosition)
	return roots
}

// isForeign reports whether a package belongs to another API, which words its errors itself.
func (a publicAPI) isForeign(pkg *types.Package) bool {
	if isIn(pkg, a.packages) || isIn(pkg, a.borrows) {
		return false
	}
	return slices.ContainsFunc(publicAPIs, func(other publicAPI) bool { return isIn(pkg, other.packages) })
}

// mayPassErrorsOn reports whether the errors that arise in an object can reach its user. A function must return them,
// except in the state machine, which aborts a command instead, and in the packages that word them.
func mayPassErrorsOn(object types.Object) bool {
	signature, isFunction := object.Type().Underlying().(*types.Signature)
	if !isFunction || !isProduct(object.Pkg()) || isIn(object.Pkg(), []string{"storage/meta", "api/web", sharedMessages}) {
		return true
	}
	return slices.ContainsFunc(slices.Collect(signature.Results().Variables()), func(result *types.Var) bool {
		return holdsError(result.Type())
	})
}

// holdsError reports whether a type is an error, or has one as an element or field, as the result of a batch does.
func holdsError(t types.Type) bool {
	switch u := t.Underlying().(type) {
	case *types.Slice:
		return holdsError(u.Elem())
	case *types.Struct:
		return slices.ContainsFunc(slices.Collect(u.Fields()), func(field *types.Var) bool { return isError(field.Type()) })
	}
	return isError(t)
}

func isError(t types.Type) bool { return types.AssignableTo(t, types.Universe.Lookup("error").Type()) }

func byPosition(a, b types.Object) int { return int(a.Pos() - b.Pos()) }

func pathTo(object types.Object, reached map[types.Object]types.Object) string {
	if before := reached[object]; before != nil {
		return pathTo(before, reached) + " > " + object.Name()
	}
	return object.Name()
}

// isIn reports whether a package is in one of these folders of the module, or below one.
func isIn(pkg *types.Package, folders []string) bool {
	return isProduct(pkg) && slices.ContainsFunc(folders, func(folder string) bool {
		return strings.HasPrefix(pkg.Path()+"/", modulePath+"/"+folder+"/")
	})
}

func isProduct(pkg *types.Package) bool {
	return pkg != nil && strings.HasPrefix(pkg.Path(), modulePath+"/")
}
