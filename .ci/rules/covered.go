package main

import (
	"fmt"
	"path"
	"regexp"
	"strings"
)

// The table that lists the covered names. It is the only list, so the manual and the check cannot disagree.
const (
	coveredPage   = "docs/use/go.md"
	coveredHeader = "| Package or type | Covered names |\n|---|---|\n"
)

// coveredName is a declaration of a package, or a field or method of a type.
type coveredName struct {
	pkg    string // the import path
	name   string
	member string // "": the declaration itself
}

func (n coveredName) String() string {
	return strings.TrimSuffix(n.pkg+"."+n.name+"."+n.member, ".")
}

var (
	coveredRow = regexp.MustCompile("^\\| `([\\w/]+)(?:\\.(\\w+))?` \\| (`\\w+`(?:, `\\w+`)*) \\|$")
	identifier = regexp.MustCompile(`\w+`)
)

// parseCovered returns the names in the page's table. A row begins with an import path, or with a type of the last
// package above it, such as node.Config. Such a row covers the type too.
func parseCovered(page string) ([]coveredName, error) {
	_, table, found := strings.Cut(page, coveredHeader)
	if !found {
		return nil, fmt.Errorf("%s has no table with the header %q", coveredPage, coveredHeader)
	}
	table, _, _ = strings.Cut(table, "\n\n")

	var names []coveredName
	var pkg string
	for row := range strings.SplitSeq(strings.TrimSpace(table), "\n") {
		cells := coveredRow.FindStringSubmatch(row)
		if cells == nil {
			return nil, fmt.Errorf("%s: expected a package or type and a list of names, all in backquotes: %s", coveredPage, row)
		}
		owner, typeName, listed := cells[1], cells[2], identifier.FindAllString(cells[3], -1)

		switch {
		case typeName == "":
			pkg = owner
			for _, name := range listed {
				names = append(names, coveredName{pkg: pkg, name: name})
			}
		case owner == path.Base(pkg):
			names = append(names, coveredName{pkg: pkg, name: typeName})
			for _, member := range listed {
				names = append(names, coveredName{pkg: pkg, name: typeName, member: member})
			}
		default:
			return nil, fmt.Errorf("%s: %s.%s must follow the row of its package", coveredPage, owner, typeName)
		}
	}
	return names, nil
}
