// Package chart draws the charts of the web pages.
package chart

import (
	"fmt"
	"html/template"
	"math"
	"slices"
	"strings"
	"time"

	"ringbin/api/site/internal/figures"
)

// Retention holds the settings that decide how long a paste is kept.
type Retention struct {
	AnonymousMinDays, AnonymousMaxDays int64
	KeyMinDays, KeyMaxDays             int64
	Reference                          int64 // bytes
}

// Day holds a count, such as of clicks, for one day.
type Day struct {
	Day    int32 // days since 1970 in UTC
	Number int64
}

// Range is a span of days with their counts. It includes both ends.
type Range struct {
	From, To int32 // days since 1970 in UTC
	Days     []Day // ascending; days with a count of 0 may be left out
}

// A chart is an inline SVG with labels outside it. It is styled only by CSS classes, because they follow the
// reader's colour scheme, and the page's Content-Security-Policy blocks inline styles and scripts. The drawing
// stretches with the page, but labels, strokes and dots keep their size.
const (
	chartSide = 1000.0 // of the canvas, in units of the SVG
	barsMax   = 92     // with more days, a bar stands for several
)

// canvas maps values to coordinates and collects the drawing.
type canvas struct {
	out        strings.Builder
	xMax, yMax float64
}

func (c *canvas) scaleX(v float64) float64 { return v / c.xMax * chartSide }
func (c *canvas) scaleY(v float64) float64 { return chartSide - v/c.yMax*chartSide }

// openFigure opens the figure. Screen readers read title and description instead of the
// drawing.
func (c *canvas) openFigure(name, class, title, description string, scale []float64) {
	fmt.Fprintf(&c.out, `<figure class="plot%s"><div class="y" aria-hidden="true">`, class)
	for _, v := range slices.Backward(scale) {
		fmt.Fprintf(&c.out, "<span>%s</span>", figures.Count(int64(v)))
	}
	fmt.Fprintf(&c.out, `</div><svg viewBox="0 0 %g %g" preserveAspectRatio="none" role="img" aria-labelledby="%s-title %s-desc">`,
		chartSide, chartSide, name, name)
	fmt.Fprintf(&c.out, `<title id="%s-title">%s</title>`, name, template.HTMLEscapeString(title))
	fmt.Fprintf(&c.out, `<desc id="%s-desc">%s</desc>`, name, template.HTMLEscapeString(description))
	for _, v := range scale {
		class := "grid"
		if v == 0 {
			class = "axis"
		}
		fmt.Fprintf(&c.out, `<path class="%s" d="M0 %.1fH%g"/>`, class, c.scaleY(v), chartSide)
	}
}

// closeFigure finishes the chart and returns its HTML. The argument `below` has the labels of the x axis. They are
// spaced evenly, with the first and the last at the edges.
func (c *canvas) closeFigure(class string, below []string, caption string) template.HTML {
	fmt.Fprintf(&c.out, `</svg><div class="x %s" aria-hidden="true">`, class)
	for _, words := range below {
		fmt.Fprintf(&c.out, "<span>%s</span>", template.HTMLEscapeString(words))
	}
	c.out.WriteString("</div>" + caption + "</figure>")
	return template.HTML(c.out.String()) //nolint:gosec // numbers and escaped words only
}

// axisTicks returns at most n+1 round values for the ticks of an axis. The first is zero, and the last is at least
// `maximum`.
func axisTicks(maximum float64, n int) []float64 {
	if maximum <= 0 {
		maximum = 1
	}
	step := math.Pow(10, math.Floor(math.Log10(maximum/float64(n))))
	for _, factor := range []float64{1, 2, 2.5, 5, 10} {
		if f := math.Max(1, step*factor); f == math.Trunc(f) && maximum/f <= float64(n) {
			step = f
			break
		}
	}
	all := []float64{0}
	for v := step; ; v += step {
		all = append(all, v)
		if v >= maximum {
			return all
		}
	}
}

// daysForSize returns how many days a paste of a given size is kept. It is used only to draw the chart; package node
// computes the real expiry.
func (r Retention) daysForSize(withKey bool, size float64) float64 {
	low, high := r.AnonymousMinDays, r.AnonymousMaxDays
	if withKey {
		low, high = r.KeyMinDays, r.KeyMaxDays
	}
	return float64(low) + float64(high-low)*(1-min(1, size/float64(max(1, r.Reference))))
}

// DrawRetention draws a chart of a paste's lifetime in days against its size, with one curve for uploads with an API
// key and, if the server accepts `anonymous` ones, another for those. The curves are flat above r.Reference bytes, and
// end at 1.25 times that size.
func DrawRetention(r Retention, anonymous bool) template.HTML {
	scale := axisTicks(float64(max(r.KeyMaxDays, r.AnonymousMaxDays, r.KeyMinDays, r.AnonymousMinDays)), 4)
	reference := float64(max(1, r.Reference))
	c := &canvas{xMax: reference * 1.25, yMax: scale[len(scale)-1]}
	summary := fmt.Sprintf("With an API key, from %d days for the smallest pastes to %d days at %s or more.", r.KeyMaxDays, r.KeyMinDays, figures.Size(r.Reference))
	legend := fmt.Sprintf(`<span class="keyed">with a key: %d to %d days</span>`, r.KeyMaxDays, r.KeyMinDays)
	if anonymous {
		summary += fmt.Sprintf(" Without one, from %d to %d days.", r.AnonymousMaxDays, r.AnonymousMinDays)
		legend += fmt.Sprintf(` <span class="anonymous">without: %d to %d days</span>`, r.AnonymousMaxDays, r.AnonymousMinDays)
	}
	c.openFigure("retention", "", "Paste retention by size", summary, scale)
	if anonymous {
		c.drawCurve(r, false)
	}
	c.drawCurve(r, true)
	below := []string{"0"}
	for i := range int64(4) {
		below = append(below, figures.Size(r.Reference*(i+1)/4))
	}
	return c.closeFigure("even", append(below, ""), `<figcaption class="legend">`+legend+`</figcaption>`)
}

func (c *canvas) drawCurve(r Retention, withKey bool) {
	class := "anonymous"
	if withKey {
		class = "keyed"
	}
	at := func(size float64) string {
		return fmt.Sprintf("%.1f %.1f", c.scaleX(size), c.scaleY(r.daysForSize(withKey, size)))
	}
	corner := float64(max(1, r.Reference))
	path := "M" + at(0) + "L" + at(corner) + "L" + at(c.xMax)
	fmt.Fprintf(&c.out, `<path class="area %s" d="%sV%gH0Z"/>`, class, path, chartSide)
	fmt.Fprintf(&c.out, `<path class="curve %s" d="%s"/>`, class, path)
}

// bar is one bar of a chart: the number of clicks in a range of one or more days.
type bar struct {
	from, to int32
	number   int64
}

// groupIntoBars groups daily counts into at most barsMax chart bars. Each bar covers the same number of days, except
// that the last may cover fewer.
func groupIntoBars(from, to int32, days []Day) []bar {
	if to < from {
		return nil
	}
	span := int64(to) - int64(from) + 1
	each := (span + barsMax - 1) / barsMax
	var all []bar
	for first := int64(from); first <= int64(to); first += each {
		all = append(all, bar{from: int32(first), to: int32(min(first+each-1, int64(to)))})
	}
	for _, d := range days {
		if d.Day >= from && d.Day <= to {
			all[(int64(d.Day)-int64(from))/each].number += d.Number
		}
	}
	return all
}

// DrawClicks draws the clicks of each day. The flag `low` makes the chart half as high.
func DrawClicks(r Range, low bool) template.HTML {
	all := groupIntoBars(r.From, r.To, r.Days)
	maximum, sum := int64(0), int64(0)
	for _, b := range all {
		maximum = max(maximum, b.number)
		sum += b.number
	}
	marks, class := 4, ""
	if low {
		marks, class = 2, " low"
	}
	scale := axisTicks(float64(maximum), marks)
	c := &canvas{xMax: float64(max(1, len(all))), yMax: scale[len(scale)-1]}
	c.openFigure("clicks", class, "Clicks by day", fmt.Sprintf("%s from %s to %s.", figures.Plural(sum, "click", "clicks"), FormatDay(r.From), FormatDay(r.To)), scale)
	gap := 0.3
	if len(all) > 45 {
		gap = 0.15
	}
	for i, b := range all {
		days := FormatDay(b.from)
		if b.to > b.from {
			days += " to " + FormatDay(b.to)
		}
		left := float64(i)
		fmt.Fprintf(&c.out, `<g class="day"><title>%s: %s</title>`, days, figures.Plural(b.number, "click", "clicks"))
		fmt.Fprintf(&c.out, `<path class="hit" d="M%.2f 0H%.2fV%gH%.2fZ"/>`, c.scaleX(left), c.scaleX(left+1), chartSide, c.scaleX(left))
		if b.number > 0 {
			fmt.Fprintf(&c.out, `<path d="M%.2f %gV%.1fH%.2fV%gZ"/>`,
				c.scaleX(left+gap/2), chartSide, c.scaleY(float64(b.number)), c.scaleX(left+1-gap/2), chartSide)
		}
		c.out.WriteString("</g>")
	}
	return c.closeFigure("ends", []string{FormatDay(r.From), FormatDay(r.To)}, "")
}

// DrawSparkline draws the clicks of each day as a sparkline for a table row, without labels.
func DrawSparkline(r Range) template.HTML {
	const step, height = 5, 20
	maximum, sum := int64(1), int64(0)
	for _, d := range r.Days {
		maximum = max(maximum, d.Number)
		sum += d.Number
	}
	var bars strings.Builder
	for _, d := range r.Days {
		tall := max(1, d.Number*height/maximum)
		fmt.Fprintf(&bars, "M%d %dv-%dh%dv%dz", (d.Day-r.From)*step, height, tall, step-1, tall)
	}
	return template.HTML(fmt.Sprintf(`<svg class="spark" viewBox="0 0 %d %d" role="img" aria-label="%s from %s to %s"><path d="%s"/></svg>`, //nolint:gosec // numbers and words only
		(r.To-r.From+1)*step, height, figures.Plural(sum, "click", "clicks"), FormatDay(r.From), FormatDay(r.To), bars.String()))
}

// FormatDay returns a day as text, such as 2030-03-20.
func FormatDay(day int32) string {
	return time.Unix(int64(day)*86400, 0).UTC().Format(time.DateOnly)
}
