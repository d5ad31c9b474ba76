package main

import (
	"fmt"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

// module has the packages of one version of ringbin, by their paths.
type module map[string]*types.Package

// checkAPI finds the documented names of the last release that the module at root has removed or changed.
func checkAPI(root string) ([]string, error) {
	l := newLoader()
	current, err := l.loadModule(root)
	if err != nil {
		return nil, err
	}

	released, err := l.loadCommit(root, releaseCommit)
	if err != nil {
		return nil, err
	}
	return breaks(incompatibleChanges(released, current)), nil
}

func (l *loader) loadModule(root string) (module, error) {
	listed, err := listPackages(root, false)
	if err != nil {
		return nil, err
	}

	m := module{}
	for _, p := range listed {
		pkg, err := l.load(p, nil)
		if err != nil {
			return nil, err
		}
		if !p.DepOnly && pkg.Name() != "main" {
			m[pkg.Path()] = pkg
		}
	}
	return m, nil
}

func (l *loader) loadCommit(root, commit string) (module, error) {
	dir, err := os.MkdirTemp("", "ringbin-api-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()

	archive := filepath.Join(dir, "source.tar")
	if _, err := output(root, "git", "archive", "--output", archive, commit, ":!testcluster/release/testdata"); err != nil {
		return nil, fmt.Errorf("reading a release (a shallow clone needs git fetch --unshallow): %w", err)
	}
	if _, err := output(dir, "tar", "-xf", archive); err != nil {
		return nil, err
	}
	return l.loadModule(dir)
}

// change is an incompatible change of one declaration.
type change struct {
	name string // such as ringbin/node.Config.DataDir
	what string
}

// incompatibleChanges compares the packages outside internal, and the internal types that they expose.
func incompatibleChanges(released, current module) []change {
	exposed := findExposure(released)

	var changes []change
	for _, path := range slices.Sorted(maps.Keys(released)) {
		pkg := current[path]
		if pkg == nil {
			pkg = types.NewPackage(path, released[path].Name())
		}
		for _, c := range apidiff.Changes(released[path], pkg).Changes {
			name, what := splitMessage(c.Message)
			topLevel, _, _ := strings.Cut(name, ".")
			isPromised := !isInternal(path) || exposed.has(path+"."+topLevel)
			if isPromised && !c.Compatible {
				changes = append(changes, change{path + "." + name, what})
			}
		}
	}
	return append(changes, exposed.changedInstances(findExposure(current))...)
}

// splitMessage splits a message of apidiff, such as "(*T).M: removed", into "T.M" and "removed".
func splitMessage(message string) (name, what string) {
	name, what, _ = strings.Cut(message, ": ")
	return strings.NewReplacer("(*", "", ")", "").Replace(name), what
}

func isInternal(path string) bool {
	return slices.Contains(strings.Split(path, "/"), "internal")
}
