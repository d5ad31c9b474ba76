package main

import (
	"go/ast"
	"go/types"
	"slices"
)

// declaration is the source of a function or variable, or a value that is stored in a field.
type declaration struct {
	syntax ast.Node
	info   *types.Info
}

// callGraph says which functions, variables and types a function may lead to. It follows every reference, not only calls.
// It misses a function that reaches a field only through a parameter.
type callGraph struct {
	declarations map[types.Object][]declaration
	edges        map[types.Object][]types.Object
	methods      map[string][]*types.Func // by name
}

// Raft lies between a service and the function that applies its command, so the graph connects them by the command's type.
const (
	commandDefiner  = "defineCommand"  // takes the function that applies a command
	commandExecutor = "executeCommand" // has the checks that all commands pass
)

func newCallGraph(packages []sourcePackage) *callGraph {
	g := &callGraph{
		declarations: map[types.Object][]declaration{},
		edges:        map[types.Object][]types.Object{},
		methods:      map[string][]*types.Func{},
	}
	for _, p := range packages {
		for _, file := range p.files {
			g.addDeclarations(p.info, file)
			g.addFields(p.info, file)
		}
	}

	for object, declarations := range g.declarations {
		for _, d := range declarations {
			g.addReferences(object, d)
		}
	}
	return g
}

func (g *callGraph) declare(object types.Object, info *types.Info, syntax ast.Node) {
	g.declarations[object] = append(g.declarations[object], declaration{syntax, info})
}

func (g *callGraph) connect(from types.Object, to ...types.Object) {
	g.edges[from] = append(g.edges[from], to...)
}

func (g *callGraph) addDeclarations(info *types.Info, file *ast.File) {
	for _, decl := range file.Decls {
		switch d := decl.(type) {
		case *ast.FuncDecl:
			g.declare(info.Defs[d.Name], info, d)
			if function, ok := info.Defs[d.Name].(*types.Func); ok && d.Recv != nil {
				g.addMethod(function)
			}
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				if values, ok := spec.(*ast.ValueSpec); ok && len(values.Values) > 0 {
					g.declareVariables(info, values)
				}
			}
		}
	}
}

func (g *callGraph) declareVariables(info *types.Info, values *ast.ValueSpec) {
	for _, name := range values.Names {
		if variable, ok := info.Defs[name].(*types.Var); ok {
			g.declare(variable, info, values)
		}
	}
}

// calledByLibraries are the methods through which a library returns an error of the product.
var calledByLibraries = []string{"Read", "Write", "WriteTo", "Token", "UnmarshalJSON", "UnmarshalXML"}

func (g *callGraph) addMethod(method *types.Func) {
	g.methods[method.Name()] = append(g.methods[method.Name()], method)
	if slices.Contains(calledByLibraries, method.Name()) {
		g.connect(typeName(method.Signature().Recv().Type()), method)
	}
}

// addFields declares each function that a file stores in a field as a value of that field.
func (g *callGraph) addFields(info *types.Info, file *ast.File) {
	store := func(target, value ast.Expr) {
		field, ok := info.Uses[lastIdent(target)].(*types.Var)
		if !ok || !field.IsField() {
			return
		}
		if _, isFunction := field.Type().Underlying().(*types.Signature); isFunction {
			g.declare(field.Origin(), info, value)
		}
	}

	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.KeyValueExpr:
			store(n.Key, n.Value)
		case *ast.AssignStmt:
			for i, value := range n.Rhs {
				store(n.Lhs[i], value)
			}
		}
	}
}

func (g *callGraph) addReferences(from types.Object, d declaration) {
	ast.Inspect(d.syntax, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.CallExpr:
			if name := lastIdent(n.Fun); name != nil && name.Name == commandDefiner {
				g.addCommand(d.info, n)
				return false // or else the table of commands would lead to all of them
			}
		case *ast.BinaryExpr:
			isNilTest := lastIdent(n.X) != nil && d.info.Types[n.Y].IsNil()
			return !isNilTest // which calls nothing
		case *ast.CompositeLit:
			g.connect(from, typeName(d.info.TypeOf(n)))
		case *ast.ValueSpec:
			g.connect(from, typeName(d.info.TypeOf(n.Type)))
		case *ast.Ident:
			g.connect(from, g.referredBy(d.info.Uses[n])...)
		}
		return true
	})
}

// referredBy returns where the use of an object leads.
func (g *callGraph) referredBy(used types.Object) []types.Object {
	switch o := used.(type) {
	case *types.Func:
		return append(g.implementations(o), o.Origin())
	case *types.Var:
		return []types.Object{o.Origin()}
	}
	return nil
}

// addCommand connects the type of a command, which is the last parameter of its Apply function, with that function.
func (g *callGraph) addCommand(info *types.Info, definition *ast.CallExpr) {
	for _, arg := range definition.Args {
		apply, ok := info.Uses[lastIdent(arg)].(*types.Func)
		if !ok {
			continue
		}

		params := apply.Signature().Params()
		command := typeName(params.At(params.Len() - 1).Type())
		g.connect(command, apply)
		for _, executor := range g.methods[commandExecutor] {
			g.connect(command, executor)
		}
		return
	}
}

// implementations returns the methods that a method of one of the product's interfaces may stand for.
func (g *callGraph) implementations(method *types.Func) []types.Object {
	receiver := method.Signature().Recv()
	if receiver == nil || !isProduct(method.Pkg()) {
		return nil
	}
	required, ok := receiver.Type().Underlying().(*types.Interface)
	if !ok {
		return nil
	}

	var found []types.Object
	for _, candidate := range g.methods[method.Name()] {
		owner := typeName(candidate.Signature().Recv().Type())
		if types.Implements(types.NewPointer(owner.Type()), required) {
			found = append(found, candidate)
		}
	}
	return found
}

// callees returns the source of the function that a node calls by name.
func (g *callGraph) callees(info *types.Info, node ast.Node) []declaration {
	call, ok := node.(*ast.CallExpr)
	if !ok {
		return nil
	}
	return g.declarations[info.Uses[lastIdent(call.Fun)]]
}

// typeName returns the name of a type or of what it points to, and nil if there is none.
func typeName(t types.Type) types.Object {
	if pointer, ok := t.(*types.Pointer); ok {
		t = pointer.Elem()
	}
	if named, ok := types.Unalias(t).(*types.Named); ok {
		return named.Origin().Obj()
	}
	return nil
}

// reach returns all objects that the roots lead to, each with its predecessor on a shortest path. A root has nil.
// It enters only the objects that `enters` accepts.
func (g *callGraph) reach(roots []types.Object, enters func(types.Object) bool) map[types.Object]types.Object {
	reached := map[types.Object]types.Object{}
	for _, root := range roots {
		reached[root] = nil
	}

	for queue := slices.Clone(roots); len(queue) > 0; queue = queue[1:] {
		for _, next := range g.edges[queue[0]] {
			if _, seen := reached[next]; !seen && next != nil && enters(next) {
				reached[next] = queue[0]
				queue = append(queue, next)
			}
		}
	}
	return reached
}
