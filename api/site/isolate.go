package site

import (
	"fmt"
	"html/template"
	"regexp"
	"slices"
	"strings"
	"text/template/parse"

	"ringbin/api/site/internal/direction"
)

// isolateName is the name of [isolate] in templates.
const isolateName = "isolate"

// isolate gives a right-to-left text its own direction, and keeps it from reordering the text around it. It returns all
// other values unchanged.
func isolate(value any) any {
	text, _ := value.(string)
	if pointer, ok := value.(*string); ok && pointer != nil {
		text = *pointer
	}
	if !direction.HasRightToLeft(text) {
		return value
	}

	var b strings.Builder
	for _, r := range template.HTMLEscapeString(text) {
		if direction.IsControl(r) { // it could end the isolation, or disguise a file's extension
			fmt.Fprintf(&b, `<span class="turn" title="U+%X"></span>`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return template.HTML("<bdi>" + b.String() + "</bdi>") //nolint:gosec // the text is escaped
}

// isolateValues passes every value that a set of templates prints as text through [isolate], so that no page can
// forget it. It must be called before the first execution.
func isolateValues(set *template.Template) {
	for _, t := range set.Templates() {
		if t.Tree != nil {
			new(markupPosition).visit(t.Tree.Root)
		}
	}
}

// markupPosition follows a template's source. It relies on each template beginning between tags, and on all branches of
// a condition ending alike.
type markupPosition struct {
	inTag   bool
	lastTag string // the name of the last start tag, or "" after an end tag
}

// textOnlyElements cannot contain other elements.
var textOnlyElements = []string{"title", "textarea", "option", "text", "script", "style"}

var tagEdge = regexp.MustCompile(`<(\w*)|>`)

func (p *markupPosition) visit(list *parse.ListNode) {
	if list == nil {
		return
	}
	for _, node := range list.Nodes {
		switch n := node.(type) {
		case *parse.TextNode:
			p.advance(string(n.Text))
		case *parse.ActionNode:
			p.isolateAction(n)
		case *parse.IfNode:
			p.visitBranches(&n.BranchNode)
		case *parse.WithNode:
			p.visitBranches(&n.BranchNode)
		case *parse.RangeNode:
			p.visitBranches(&n.BranchNode)
		}
	}
}

func (p *markupPosition) visitBranches(n *parse.BranchNode) {
	otherwise := *p
	otherwise.visit(n.ElseList)
	p.visit(n.List)
}

func (p *markupPosition) advance(markup string) {
	for _, edge := range tagEdge.FindAllStringSubmatch(markup, -1) {
		p.inTag = edge[0] != ">"
		if p.inTag {
			p.lastTag = edge[1]
		}
	}
}

func (p *markupPosition) isolateAction(n *parse.ActionNode) {
	prints := len(n.Pipe.Decl) == 0
	allowsElements := !p.inTag && !slices.Contains(textOnlyElements, p.lastTag)
	if prints && allowsElements {
		call := &parse.CommandNode{NodeType: parse.NodeCommand, Pos: n.Pos, Args: []parse.Node{parse.NewIdentifier(isolateName).SetPos(n.Pos)}}
		n.Pipe.Cmds = append(n.Pipe.Cmds, call)
	}
}
