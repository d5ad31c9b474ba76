package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A generated part of the page lies between the line that beginMarker returns and endMarker.
const endMarker = "<!-- to here -->\n"

func beginMarker(part string) string {
	return "<!-- make compare writes the " + part + " from here -->\n"
}

// checkPage fails unless the page has all its markers, and both it and its chart can be written.
func checkPage(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}

	page := string(text)
	// In the order of the page, a part without an end swallows the next one, which is then missed.
	for _, part := range append([]string{"setup", "jobs", "requests", "resources"}, simulatedGroups()...) {
		if page, err = replacePart(page, part, ""); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
	}

	return errors.Join(checkWritable(file), checkWritable(filepath.Join(filepath.Dir(file), chartFile)))
}

// omittedSystems returns the names of the systems that a complete page has, but the results lack.
func (r *results) omittedSystems() []string {
	var names []string
	for _, s := range allSystems(&options{}) {
		isOnPage := !s.isBaseline() && s.name != minIO3
		isMeasured := slices.ContainsFunc(r.Systems, func(have systemResults) bool { return have.Name == s.name })
		if isOnPage && !isMeasured {
			names = append(names, s.name)
		}
	}
	return names
}

// writePage rewrites the generated parts of a Markdown file, and the chart beside it. It omits the baseline, because
// the manual describes only the current version.
func writePage(file string, all *results) error {
	r := *all
	r.Systems = slices.DeleteFunc(slices.Clone(r.Systems), func(s systemResults) bool { return systemNamed(s.Name).isBaseline() })
	parts, err := r.pageParts()
	if err != nil {
		return err
	}

	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	page := string(text)
	for part, body := range parts {
		if page, err = replacePart(page, part, body); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
	}

	chart, err := drawChart(page)
	if err != nil {
		return err
	}

	return errors.Join(
		os.WriteFile(file, []byte(page), 0o644),
		os.WriteFile(filepath.Join(filepath.Dir(file), chartFile), []byte(chart), 0o644),
	)
}

// pageParts returns the parts of the page for each kind of hardware that was measured. The others stay as they are.
func (r *results) pageParts() (map[string]string, error) {
	parts := map[string]string{}
	for _, h := range allHardware() {
		some := r.on(h)
		if err := some.checkComplete(h); err != nil {
			return nil, err
		}

		switch {
		case len(some.Systems) == 0:
		case !h.isSimulated():
			parts["setup"] = "\n" + some.describe()
			parts["jobs"] = formatTables(some.secondsTable())
			parts["requests"] = formatTables(some.requestTables()...)
			parts["resources"] = formatTables(some.resourceTable())
		default:
			parts[h.group] = formatTables(some.simulatedTables(h)...)
		}
	}
	return parts, nil
}

func formatTables(tables ...table) string {
	var body strings.Builder
	for _, t := range tables {
		body.WriteString("\n" + t.markdown())
	}
	return body.String()
}

// checkComplete fails unless every system has a result for each of its jobs on some hardware.
func (r *results) checkComplete(h hardware) error {
	for _, s := range r.Systems {
		for _, j := range allJobs(r.Sizes) {
			isExpected := h.has(j) && j.runsOn(systemNamed(s.Name))
			if isExpected && s.values(j.name, timeOf) == nil {
				return fmt.Errorf("-page needs all jobs, but the results of %s lack %s", s.Name, j.name)
			}
		}
	}
	return nil
}

func replacePart(page, part, body string) (string, error) {
	begin := beginMarker(part)
	before, rest, _ := strings.Cut(page, begin)
	_, after, found := strings.Cut(rest, endMarker)
	if !found {
		return "", fmt.Errorf("expected the lines %q and %q", strings.TrimSpace(begin), strings.TrimSpace(endMarker))
	}
	return before + begin + body + "\n" + endMarker + after, nil
}

func (t *table) markdown() string {
	var b strings.Builder
	for i, row := range *t {
		b.WriteString("| " + strings.Join(row, " | ") + " |\n")
		if i == 0 {
			b.WriteString(strings.Repeat("|---", len(row)) + "|\n")
		}
	}
	return b.String()
}
