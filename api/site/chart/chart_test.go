package chart

import (
	"strings"
	"testing"

	"golang.org/x/net/html"
	"pgregory.net/rapid"

	"ringbin/testcluster/browser"
)

// A scale starts at zero, reaches the largest value, and has few round steps.
func TestTicks(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		maximum := float64(rapid.Int64Range(0, 1<<50).Draw(t, "most"))
		scale := axisTicks(maximum, 4)
		if scale[0] != 0 || scale[len(scale)-1] < maximum || len(scale) < 2 || len(scale) > 6 {
			t.Fatalf("%v: %v", maximum, scale)
		}
		for i, v := range scale {
			if v != float64(int64(v)) || i > 0 && v <= scale[i-1] {
				t.Fatalf("%v: %v", maximum, scale)
			}
		}
	})
}

// The bars cover each click and each day of the range, and there are at most barsMax.
func TestBars(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		from := rapid.Int32Range(-3_000_000, 3_000_000).Draw(t, "from")
		to := from + rapid.Int32Range(0, 40_000).Draw(t, "span")
		var days []Day
		inside := int64(0)
		for range rapid.IntRange(0, 50).Draw(t, "days") {
			d := Day{rapid.Int32Range(from-3, to+3).Draw(t, "day"), rapid.Int64Range(0, 1000).Draw(t, "clicks")}
			days = append(days, d)
			if d.Day >= from && d.Day <= to {
				inside += d.Number
			}
		}
		all := groupIntoBars(from, to, days)
		drawn, next := int64(0), from
		for _, b := range all {
			if b.from != next || b.to < b.from {
				t.Fatalf("bar %+v, want one from %d", b, next)
			}
			drawn, next = drawn+b.number, b.to+1
		}
		if next != to+1 || drawn != inside || len(all) > barsMax {
			t.Fatalf("%d bars to %d of %d clicks; want to %d of %d", len(all), next-1, drawn, to, inside)
		}
	})
	if got := groupIntoBars(5, 4, nil); got != nil {
		t.Errorf("a range of no days: %v", got)
	}
}

func TestChartsSayWhatTheyShow(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		chart string
		words []string
		paths int
	}{
		"retention": {string(DrawRetention(Retention{7, 128, 30, 730, 64 << 20}, true)), []string{"from 730 days", "to 30 days", "at 64\u00a0MiB or more", "from 128 to 7"}, 9},
		"flat":      {string(DrawRetention(Retention{1, 1, 1, 1, 1}, true)), []string{"from 1 days"}, 6},
		"none":      {string(DrawRetention(Retention{}, true)), []string{"from 0 days"}, 6},
		"clicks":    {string(DrawClicks(Range{From: 0, To: 1, Days: []Day{{1, 3}}}, false)), []string{"3\u00a0clicks from 1970-01-01 to 1970-01-02", "1970-01-02: 3\u00a0clicks", "1970-01-01: 0\u00a0clicks"}, 7},
	} {
		document, err := html.Parse(strings.NewReader(c.chart))
		if err != nil {
			t.Fatal(err)
		}
		paths := 0
		for _, n := range browser.Elements(document) {
			if n.Data == "path" {
				paths++
				if d := browser.Attr(n, "d"); strings.Contains(d, "NaN") || strings.Contains(d, "Inf") {
					t.Errorf("%s: %s", name, d)
				}
			}
		}
		if paths != c.paths {
			t.Errorf("%s: %d paths, want %d", name, paths, c.paths)
		}
		for _, words := range c.words {
			if !strings.Contains(c.chart, words) {
				t.Errorf("%s does not say %q", name, words)
			}
		}
	}
}

func TestSpark(t *testing.T) {
	t.Parallel()
	got := string(DrawSparkline(Range{From: 10, To: 13, Days: []Day{{10, 40}, {12, 1}, {13, 20}}}))
	for _, want := range []string{`viewBox="0 0 20 20"`, "aria-label=\"61\u00a0clicks from 1970-01-11 to 1970-01-14\"", `d="M0 20v-20h4v20zM10 20v-1h4v1zM15 20v-10h4v10z"`} {
		if !strings.Contains(got, want) {
			t.Errorf("%s lacks %s", got, want)
		}
	}
}
