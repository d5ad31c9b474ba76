package main

import (
	"fmt"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// module has the packages of one version of ringbin, by their paths.
type module map[string]*types.Package

// checkAPI finds the covered names that the module at root lacks, or has changed since the last release.
func checkAPI(root string) ([]string, error) {
	page, err := os.ReadFile(filepath.Join(root, coveredPage))
	if err != nil {
		return nil, err
	}
	covered, err := parseCovered(string(page))
	if err != nil {
		return nil, err
	}

	l := newLoader()
	current, err := l.loadModule(root)
	if err != nil {
		return nil, err
	}

	released, err := l.loadCommit(root, releaseCommit)
	if err != nil {
		return nil, err
	}
	return findBreaks(covered, released, current), nil
}

// findBreaks returns a line for each broken name. A name that the release lacks is new, and only has to exist.
func findBreaks(covered []coveredName, released, current module) []string {
	before, after := newSurface(released, covered), newSurface(current, covered)

	var lines []string
	for _, name := range covered {
		facts := after.describe(name)
		if facts == nil {
			lines = append(lines, fmt.Sprintf("%s does not exist, but %s covers it", name, coveredPage))
			continue
		}
		for _, fact := range before.describe(name) {
			if !slices.Contains(facts, fact) {
				lines = append(lines, fmt.Sprintf("%s breaks the Go API of %s: it was %s, and is now %s",
					name, releaseVersion, fact, strings.Join(facts, " and ")))
			}
		}
	}
	return lines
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
