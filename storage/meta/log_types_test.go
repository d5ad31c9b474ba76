package meta

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// TestEveryRowDecidesItsRules fails for a row that omits a rule. The compiler requires its level and its targets.
func TestEveryRowDecidesItsRules(t *testing.T) {
	t.Parallel()
	for _, s := range byCommand {
		for name, rule := range map[string]yesOrNo{"withdraws": s.withdraws, "duringHandover": s.duringHandover, "anonymous": s.anonymous} {
			if rule != yes && rule != no {
				t.Errorf("the row of %s in log_types.go must say %s: yes or no", s.name, name)
			}
		}
	}
}

// TestAuditTargetsAreNamed fails for a target that the audit log would drop, such as one whose row reads the id from a
// result of another type. It panics for a row that has nil in place of notAudited.
func TestAuditTargetsAreNamed(t *testing.T) {
	t.Parallel()
	values := map[reflect.Type]any{}
	for _, v := range slices.Concat(goldenValues(), goldenBinValues(), goldenNoteValues(), goldenObjectValues()) {
		values[reflect.TypeOf(v)] = v
	}
	deletedPaste := displacedID{group: changeGroup{owner: "ann", place: place{kind: InPastes}}, name: "abc12345"}
	record := RecordID{Owner: "ann", Row: deletedPaste.key()[len(displacedPrefix("ann")):]}

	for _, c := range allGoldenCommands() {
		s := commandSpec(c)
		zero, err := s.decodeValue([]byte{cborNull})
		if err != nil {
			t.Fatal(err)
		}
		if s.name == "RestoreItem" {
			c = RestoreItem{Record: record}
		}

		needsName := s.name != "CancelHandover" // its target serves only the event log
		for _, target := range AuditTargets(c, Result{Value: values[reflect.TypeOf(zero)]}) {
			if target.Action == "" || target.Kind == "" || needsName && target.Bucket+target.ID == "" {
				t.Errorf("the target of %s needs an action, a kind, and a bucket or an id: %+v", s.name, target)
			}
		}
	}
}

// TestWhichCommandsWithdraw covers every command. One that is missing here lets other nodes serve a deleted item.
func TestWhichCommandsWithdraw(t *testing.T) {
	t.Parallel()
	withdrawing := []storedOp{
		"DeleteReference", "DeletePaste", "SetPasteExpiry", "DeleteLink", "SetLinkExpiry", "UpdateLink",
		"BlockContent", "BlockTarget", "AddReport", "DismissReports",
	}
	for command, s := range byCommand {
		equal(t, string(s.name), Withdraws(reflect.Zero(command).Interface(), Result{}), slices.Contains(withdrawing, s.name))
	}

	first, repeated := Result{Value: UploadResult{}}, Result{Value: UploadResult{Existing: true}}
	equal(t, "a first upload", Withdraws(CommitUpload{TypeDeclared: true}, first), false)
	equal(t, "a repeated upload without a type", Withdraws(CommitUpload{}, repeated), false)
	equal(t, "a repeated upload with a type", Withdraws(CommitUpload{TypeDeclared: true}, repeated), true)
}

// TestLoggedEditsHaveSubjects keeps the rule logsEdits in step with readSubjects. Otherwise the event log would miss
// a change, or record it twice.
func TestLoggedEditsHaveSubjects(t *testing.T) {
	t.Parallel()
	newWorld(t).poke(func(x *tx) {
		for command, s := range byCommand {
			subjects := x.readSubjects(reflect.Zero(command).Interface())
			logsSomeEdits := s.logsEdits || s.name == "CreateToken" // which also creates a key
			equal(t, string(s.name), len(subjects) > 0, logsSomeEdits)
		}
	})
}

// TestCommandTypesStandBesideApply requires one file to declare both a command and the function that applies it.
func TestCommandTypesStandBesideApply(t *testing.T) {
	t.Parallel()
	paths, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}

	declaredIn := map[string]string{} // by the name of a type, or "(*tx).name"
	var rows []*ast.CallExpr
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			if name := declaredName(node); name != "" {
				declaredIn[name] = path
			}
			if call, ok := node.(*ast.CallExpr); ok && types.ExprString(call.Fun) == "defineCommand" {
				rows = append(rows, call)
			}
		}
	}

	equal(t, "rows", len(rows), len(byCommand))
	applyByName := map[string]string{}
	for _, row := range rows {
		name, apply := row.Args[1], row.Args[2]
		applyByName[strings.Trim(types.ExprString(name), `"`)] = types.ExprString(apply)
	}
	for command, s := range byCommand {
		apply := applyByName[string(s.name)]
		if declaredIn[command.Name()] != declaredIn[apply] {
			t.Errorf("%s is in %s: move it beside %s in %s", command.Name(), declaredIn[command.Name()], apply, declaredIn[apply])
		}
	}
}

// declaredName returns the name of the type or method that a node declares, or "".
func declaredName(node ast.Node) string {
	switch d := node.(type) {
	case *ast.TypeSpec:
		return d.Name.Name
	case *ast.FuncDecl:
		if d.Recv != nil {
			return "(" + types.ExprString(d.Recv.List[0].Type) + ")." + d.Name.Name
		}
	}
	return ""
}
