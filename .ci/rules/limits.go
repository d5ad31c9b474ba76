package main

import (
	"fmt"
	"go/constant"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// markedLimit matches a number of the manual, its unit, and the comment that names its constant, such as
// 64 KiB<!--web.JSONMax-->. The package is named by as many of its last folders as identify it.
var markedLimit = regexp.MustCompile(`(?:(\d[\d,]*(?:\.\d+)?)(?: (\w+))?)?<!--([\w/]+)\.(\w+)-->`)

var limitUnits = map[string]int64{
	"": 1, "million": 1e6, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30,
	"second": int64(time.Second), "seconds": int64(time.Second), "minutes": int64(time.Minute), "days": int64(24 * time.Hour),
}

// checkLimits finds each marked number in docs/reference that differs from its constant.
func checkLimits(root string) ([]string, error) {
	listed, err := listPackages(root, false)
	if err != nil {
		return nil, err
	}
	l := newLoader()
	for _, p := range listed {
		if _, err := l.load(p, nil); err != nil {
			return nil, err
		}
	}

	pages, err := filepath.Glob(filepath.Join(root, "docs/reference/*.md"))
	if err != nil {
		return nil, err
	}
	var violations []string
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			return nil, err
		}
		for _, mark := range markedLimit.FindAllStringSubmatch(string(text), -1) {
			if err := compareLimit(mark[1], mark[2], l.constants(mark[3], mark[4])); err != nil {
				violations = append(violations, fmt.Sprintf("docs/reference/%s: %s: %v", filepath.Base(page), mark[0], err))
			}
		}
	}
	return violations, nil
}

// constants returns the constants of this name in the product's packages whose paths end with these folders.
func (l *loader) constants(folders, name string) []*types.Const {
	var found []*types.Const
	for path, pkg := range l.packages {
		c, ok := pkg.Scope().Lookup(name).(*types.Const)
		if ok && isProduct(pkg) && strings.HasSuffix(path, "/"+folders) {
			found = append(found, c)
		}
	}
	return found
}

func compareLimit(number, unit string, named []*types.Const) error {
	if len(named) != 1 {
		return fmt.Errorf("%d constants have this name instead of one", len(named))
	}
	factor, known := limitUnits[unit]
	if number == "" || !known {
		return fmt.Errorf("the comment must directly follow a number or its unit, not %q", unit)
	}

	written := constant.MakeFromLiteral(strings.ReplaceAll(number, ",", ""), token.FLOAT, 0)
	if !constant.Compare(constant.BinaryOp(written, token.MUL, constant.MakeInt64(factor)), token.EQL, named[0].Val()) {
		return fmt.Errorf("the constant is %s: correct the page, and the message of its refusal", named[0].Val())
	}
	return nil
}
