package main

import (
	"fmt"
	"go/types"
	"maps"
	"slices"
)

// exposure has the declarations that another module can reach. It covers what apidiff misses, because that compares
// a type from another package only by name: the members of an internal type, and the T in iter.Seq[T].
type exposure struct {
	module    module
	instances map[string][]string // for each declaration, the instances of generic types that it mentions
}

func findExposure(m module) exposure {
	e := exposure{module: m, instances: map[string][]string{}}
	for path, pkg := range m {
		if isInternal(path) {
			continue
		}
		for _, name := range pkg.Scope().Names() {
			if object := pkg.Scope().Lookup(name); object.Exported() {
				e.add(path, object)
			}
		}
	}
	return e
}

func (e exposure) has(name string) bool {
	_, ok := e.instances[name]
	return ok
}

// add adds a declaration of a package or a member of a type, with all that it leads to.
func (e exposure) add(owner string, object types.Object) {
	name := owner + "." + object.Name()
	if e.has(name) {
		return
	}
	e.instances[name] = nil

	defined, ok := object.Type().(*types.Named)
	if !ok || defined.Obj() != object {
		e.follow(name, object.Type())
		return
	}
	e.follow(name, defined.Underlying())
	for method := range defined.Methods() {
		if method.Exported() {
			e.add(name, method)
		}
	}
}

// follow walks a type that the named declaration mentions.
func (e exposure) follow(name string, typ types.Type) {
	switch typ := types.Unalias(typ).(type) {
	case *types.Named:
		e.followNamed(name, typ)
	case *types.Struct:
		for field := range typ.Fields() {
			if field.Exported() || field.Embedded() {
				e.add(name, field)
			}
		}
	case *types.Interface:
		for method := range typ.Methods() {
			if method.Exported() {
				e.add(name, method)
			}
		}
	case *types.Signature:
		e.follow(name, typ.Params())
		e.follow(name, typ.Results())
	case *types.Tuple:
		for v := range typ.Variables() {
			e.follow(name, v.Type())
		}
	case *types.Map:
		e.follow(name, typ.Key())
		e.follow(name, typ.Elem())
	case interface{ Elem() types.Type }:
		e.follow(name, typ.Elem())
	}
}

func (e exposure) followNamed(name string, typ *types.Named) {
	if typ.TypeArgs().Len() > 0 {
		e.instances[name] = append(e.instances[name], typ.String())
	}
	for argument := range typ.TypeArgs().Types() {
		e.follow(name, argument)
	}
	if pkg := typ.Obj().Pkg(); pkg != nil && e.module[pkg.Path()] != nil {
		e.add(pkg.Path(), typ.Obj())
	}
}

func (e exposure) changedInstances(current exposure) []change {
	var changes []change
	for _, name := range slices.Sorted(maps.Keys(e.instances)) {
		was := e.instances[name]
		is := current.instances[name]
		if len(was) == len(is) && !slices.Equal(was, is) { // apidiff reports the other cases
			changes = append(changes, change{name, fmt.Sprintf("changed from %s to %s", was, is)})
		}
	}
	return changes
}
