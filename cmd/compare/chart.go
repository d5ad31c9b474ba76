package main

import (
	"errors"
	"fmt"
	"html"
	"slices"
	"strconv"
	"strings"
)

// The chart shows the Markdown table that follows chartMarker, and is saved beside the page as chartFile.
const (
	chartMarker = "<!-- make compare writes the jobs from here -->\n"
	chartFile   = "jobs.svg"
)

// Dimensions of the chart in pixels. Each job has a panel with its own scale.
const (
	panelColumns = 2
	panelWidth   = 430
	labelWidth   = 150
	barWidth     = 220
	lineHeight   = 20
	margin       = 16
)

// jobTable has the seconds that each system took for each job.
type jobTable struct {
	systems []string
	jobs    []string
	seconds [][]float64 // by job, then by system
}

// parseJobTable reads the table that follows chartMarker in a page.
func parseJobTable(page string) (jobTable, error) {
	_, rest, _ := strings.Cut(page, chartMarker)
	text, _, _ := strings.Cut(strings.TrimSpace(rest), "\n\n")
	lines := strings.Split(text, "\n")
	if len(lines) < 3 {
		return jobTable{}, errors.New("the page has no table after " + strings.TrimSpace(chartMarker))
	}

	cells := func(line string) []string { return strings.Split(strings.Trim(line, "| "), " | ") }
	t := jobTable{systems: cells(lines[0])[1:]}
	for _, line := range lines[2:] {
		row := cells(line)
		if len(row) != 1+len(t.systems) {
			return jobTable{}, fmt.Errorf("the row %q has %d times for %d systems", row[0], len(row)-1, len(t.systems))
		}

		times := make([]float64, len(t.systems))
		for i, cell := range row[1:] {
			seconds, _, _ := strings.Cut(cell, " ") // without the spread
			var err error
			if times[i], err = strconv.ParseFloat(strings.ReplaceAll(seconds, ",", ""), 64); err != nil {
				return jobTable{}, fmt.Errorf("the row %q: %w", row[0], err)
			}
		}

		t.jobs = append(t.jobs, row[0])
		t.seconds = append(t.seconds, times)
	}
	return t, nil
}

// drawChart returns the comparison table of a page as an SVG bar chart.
func drawChart(page string) (string, error) {
	t, err := parseJobTable(page)
	if err != nil {
		return "", err
	}

	panelHeight := (len(t.systems) + 2) * lineHeight
	panelRows := (len(t.jobs) + panelColumns - 1) / panelColumns
	width := margin + panelColumns*panelWidth
	height := margin + panelRows*panelHeight

	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="13">`+"\n", width, height)
	b.WriteString("<title>Seconds for each job; shorter is better</title>\n" + `<rect width="100%" height="100%" fill="#fff"/>` + "\n")

	for j, job := range t.jobs {
		x := margin + j%panelColumns*panelWidth
		y := margin + j/panelColumns*panelHeight + lineHeight/2
		fmt.Fprintf(&b, `<text x="%d" y="%d" font-weight="bold">%s</text>`+"\n", x, y, html.EscapeString(job))

		for i, system := range t.systems {
			y += lineHeight
			length := int(barWidth * t.seconds[j][i] / slices.Max(t.seconds[j]))
			color := "#9aa3ad"
			if strings.HasPrefix(system, "ringbin") {
				color = "#1f6feb"
			}
			fmt.Fprintf(&b, `<text x="%d" y="%d">%s</text><rect x="%d" y="%d" width="%d" height="14" fill="%s"/><text x="%d" y="%[2]d">%.1[9]f s</text>`+"\n",
				x, y, html.EscapeString(system), x+labelWidth, y-12, length, color, x+labelWidth+length+6, t.seconds[j][i])
		}
	}
	return b.String() + "</svg>\n", nil
}
