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

// markdownFile is a page with generated parts.
type markdownFile struct{ file, text string }

// pages share the generated parts. The first has the table of jobs, and the chart lies beside it.
type pages []markdownFile

// readPages reads a comma-separated list of files.
func readPages(files string) (pages, error) {
	var all pages
	for file := range strings.SplitSeq(files, ",") {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		all = append(all, markdownFile{file: file, text: string(text)})
	}
	return all, nil
}

func (p pages) chartPath() string {
	return filepath.Join(filepath.Dir(p[0].file), chartFile)
}

// replace rewrites a part in the page that has it. If none has, the error names the first page.
func (p pages) replace(part, body string) error {
	hasPart := func(one markdownFile) bool { return strings.Contains(one.text, beginMarker(part)) }
	owner := &p[max(slices.IndexFunc(p, hasPart), 0)]

	text, err := replacePart(owner.text, part, body)
	if err != nil {
		return fmt.Errorf("%s: %w", owner.file, err)
	}
	owner.text = text
	return nil
}

// checkPages fails unless the files together have all markers, and they and the chart can be written.
func checkPages(files string) error {
	all, err := readPages(files)
	if err != nil {
		return err
	}

	// In the order of the pages, a part without an end swallows the next one, which is then missed.
	for _, part := range append([]string{"setup", "jobs", "requests", "resources"}, simulatedGroups()...) {
		if err := all.replace(part, ""); err != nil {
			return err
		}
	}
	if !strings.Contains(all[0].text, chartMarker) {
		return fmt.Errorf("%s lacks the table of jobs; name the file that has it first", all[0].file)
	}

	errs := []error{checkWritable(all.chartPath())}
	for _, p := range all {
		errs = append(errs, checkWritable(p.file))
	}
	return errors.Join(errs...)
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

// writePages rewrites the generated parts of the Markdown files, and the chart. It omits the baseline, because
// the manual describes only the current version.
func writePages(files string, all *results) error {
	r := *all
	r.Systems = slices.DeleteFunc(slices.Clone(r.Systems), func(s systemResults) bool { return systemNamed(s.Name).isBaseline() })
	parts, err := r.pageParts()
	if err != nil {
		return err
	}

	written, err := readPages(files)
	if err != nil {
		return err
	}
	for part, body := range parts {
		if err := written.replace(part, body); err != nil {
			return err
		}
	}

	chart, err := drawChart(written[0].text)
	if err != nil {
		return err
	}

	errs := []error{os.WriteFile(written.chartPath(), []byte(chart), 0o644)}
	for _, p := range written {
		errs = append(errs, os.WriteFile(p.file, []byte(p.text), 0o644))
	}
	return errors.Join(errs...)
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
