package pattern

import (
	"context"
	"errors"
	"regexp/syntax"
	"strings"
	"testing"

	"ringbin/api/web/rawjson"
)

// Size is not below the number of instructions, and Compile refuses what is above its limit.
func TestSizeIsLimited(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"a", "abc", "[a-cx]", "a{10}", "a{2,10}", "a{3,}", "(a?b){100}", "(a{10}|b{10}){50}", "(?:a|b|cd)*?$", `\pL+\b`, "(?i)straße", "", "(?:(?:a*)+){30}",
		".{1,2048}", `(\S{1,63}\.){1,127}`,
	} {
		size, err := Translate(text, "").EstimateSize(1 << 18)
		if err != nil {
			t.Fatal(err)
		}
		tree, err := syntax.Parse(Translate(text, "").text, syntax.Perl)
		if err != nil {
			t.Fatal(err)
		}
		program, err := syntax.Compile(tree.Simplify())
		if err != nil {
			t.Fatal(err)
		}
		const always = 3 // instructions that begin and end each program
		if n := len(program.Inst); size+always < n {
			t.Errorf("%s has the size %d, but %d instructions", text, size, n)
		}
		if _, err := Translate(text, "").Compile(size); err != nil {
			t.Errorf("%s: %v", text, err)
		}
		if _, err := Translate(text, "").Compile(size - 1); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s with less than its size: %v", text, err)
		}
	}
	if _, err := Translate("(", "").Compile(100); err == nil || errors.Is(err, ErrTooLarge) {
		t.Errorf("no pattern: %v", err)
	}
}

// countdownContext is a context that ends when it has been looked at so many times.
type countdownContext struct {
	context.Context
	left int
}

func (l *countdownContext) Err() error {
	if l.left--; l.left < 0 {
		return context.DeadlineExceeded
	}
	return nil
}

// Short and long texts are matched in two ways. Both count their characters times the size
// of the pattern, and a long text stops when the time is over.
func TestMatch(t *testing.T) {
	t.Parallel()
	p, err := Translate("^(a?é){20}b$", "").Compile(1000)
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]bool{
		strings.Repeat("é", 20) + "b":                         true,
		strings.Repeat("aé", 20) + "b":                        true,
		strings.Repeat("aé", 20):                              false,
		strings.Repeat("é", 20) + strings.Repeat("b", 10_000): false,
	} {
		m := rawjson.NewMeter(t.Context())
		if got := p.Match(text, &m); got != want {
			t.Errorf("%.50s: %t", text, got)
		}
	}
	all, err := Translate("^(a*){20}$", "").Compile(1000)
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Repeat("a", 100_000)
	for left, want := range map[int]bool{1000: true, 10: false} {
		ctx := &countdownContext{t.Context(), left}
		m := rawjson.NewMeter(ctx)
		if got := all.Match(text, &m); got != want || want && left-ctx.left < 100 || !want && ctx.left != -1 {
			t.Errorf("%d looks: %t with %d left", left, got, ctx.left)
		}
	}
}
