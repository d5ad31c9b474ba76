package option

import (
	"slices"
	"testing"
	"time"

	"github.com/spf13/pflag"
)

func TestFlags(t *testing.T) {
	t.Parallel()
	var size int64
	var span time.Duration
	var days int
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	SizeVar(f, &size, "size", 64<<20, "")
	DurationVar(f, &span, "time", time.Minute, "")
	DaysVar(f, &days, "days", 30, "")
	if size != 64<<20 || span != time.Minute || days != 30 || f.Lookup("size").DefValue != "64MiB" || f.Lookup("time").DefValue != "1m" {
		t.Errorf("defaults: %d, %s, %d; %q, %q", size, span, days, f.Lookup("size").DefValue, f.Lookup("time").DefValue)
	}
	if err := f.Parse([]string{"--size=1GiB", "--time=7d", "--days=3mo"}); err != nil || size != 1<<30 || span != 7*24*time.Hour || days != 90 {
		t.Errorf("%d, %s, %d: %v", size, span, days, err)
	}
	if err := f.Parse([]string{"--size=much"}); err == nil || size != 1<<30 {
		t.Errorf("%d: %v", size, err)
	}
}

func TestListsOnSeveralLines(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][]string{
		"a, b,c": {"a", "b", "c"}, "a\nb\nc\n": {"a", "b", "c"}, "\n  a\r\n\r\n  b,\r\n  c\r\n": {"a", "b", "c"}, "\"a,b\"\n\"c\"": {"a,b", "c"}, "\n": {},
	} {
		f := pflag.NewFlagSet("", pflag.ContinueOnError)
		got := f.StringSlice("list", nil, "")
		Normalize(f.Lookup("list"))
		if err := f.Set("list", text); err != nil || !slices.Equal(*got, want) {
			t.Errorf("%q is read as %q: %v", text, *got, err)
		}
	}
}
