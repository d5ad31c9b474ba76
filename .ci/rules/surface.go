package main

import (
	"fmt"
	"go/types"
	"strings"
)

// surface describes the covered names of one version in words that can be compared with another version's.
// Package apidiff compares a type from another package only by name, so it would miss the members behind an alias.
type surface struct {
	module    module
	typeNames map[*types.TypeName]string // the covered name of a defined type, which may be that of an alias
}

func newSurface(m module, covered []coveredName) surface {
	s := surface{module: m, typeNames: map[*types.TypeName]string{}}
	for _, n := range covered {
		declared, ok := s.lookup(n).(*types.TypeName)
		if !ok {
			continue
		}
		if defined, ok := types.Unalias(declared.Type()).(*types.Named); ok {
			s.typeNames[defined.Obj()] = n.String()
		}
	}
	return s
}

// lookup returns nil if this version does not export the name.
func (s surface) lookup(n coveredName) types.Object {
	pkg := s.module[n.pkg]
	if pkg == nil {
		return nil
	}

	object := pkg.Scope().Lookup(n.name)
	if object != nil && n.member != "" {
		object, _, _ = types.LookupFieldOrMethod(object.Type(), true, nil, n.member)
	}
	if object == nil || !object.Exported() {
		return nil
	}
	return object
}

// describe returns the facts about a name that a program can rely on, or nil if the name does not exist.
func (s surface) describe(n coveredName) (facts []string) {
	switch object := s.lookup(n).(type) {
	case *types.Const:
		facts = append(facts, fmt.Sprintf("the constant %s(%s)", s.format(object.Type()), object.Val().ExactString()))
	case *types.Var:
		facts = append(facts, "a variable of type "+s.format(object.Type()))
	case *types.Func:
		facts = append(facts, "a "+s.format(object.Type()))
		if receiver := object.Signature().Recv(); receiver != nil && !isPointer(receiver.Type()) {
			facts = append(facts, "callable on a value")
		}
	case *types.TypeName:
		if _, isStruct := object.Type().Underlying().(*types.Struct); isStruct { // its fields are names of their own
			facts = append(facts, "a struct")
		} else {
			facts = append(facts, "a type based on "+s.format(object.Type().Underlying()))
		}
		if types.Comparable(object.Type()) {
			facts = append(facts, "comparable")
		}
	}
	return facts
}

func isPointer(typ types.Type) bool {
	_, ok := typ.(*types.Pointer)
	return ok
}

// format writes a type without the names of parameters, and calls a covered type by its covered name.
func (s surface) format(typ types.Type) string {
	switch typ := types.Unalias(typ).(type) {
	case *types.Named:
		if name, covered := s.typeNames[typ.Obj()]; covered && typ.TypeArgs().Len() == 0 {
			return name
		}
		return typ.String()
	case *types.Pointer:
		return "*" + s.format(typ.Elem())
	case *types.Slice:
		return "[]" + s.format(typ.Elem())
	case *types.Map:
		return "map[" + s.format(typ.Key()) + "]" + s.format(typ.Elem())
	case *types.Signature:
		params := s.formatList(typ.Params())
		if typ.Variadic() {
			params += "..."
		}
		return fmt.Sprintf("func(%s) (%s)", params, s.formatList(typ.Results()))
	default:
		return typ.String()
	}
}

func (s surface) formatList(list *types.Tuple) string {
	var formatted []string
	for v := range list.Variables() {
		formatted = append(formatted, s.format(v.Type()))
	}
	return strings.Join(formatted, ", ")
}
