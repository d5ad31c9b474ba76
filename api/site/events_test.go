package site

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"ringbin/node/service/operations"
	"ringbin/storage/meta"
)

// TestEventsHaveWords checks that each kind of event has a sentence of its own.
func TestEventsHaveWords(t *testing.T) {
	t.Parallel()
	source, err := os.ReadFile("../../storage/meta/activity.go")
	if err != nil {
		t.Fatal(err)
	}
	kinds := regexp.MustCompile(`(?m)^\s*Activity\w+\s+= "(\w+)"`).FindAllSubmatch(source, -1)
	if len(kinds) < 15 {
		t.Fatalf("only %d kinds were found", len(kinds))
	}
	said := map[string]string{}
	for _, k := range kinds {
		kind := string(k[1])
		what := DescribeEvent(operations.Event{Activity: meta.Activity{Kind: kind, Subject: "it"}}).What
		if before, again := said[what]; again || what == strings.ReplaceAll(kind, "_", " ") {
			t.Errorf("%s has no words: %q, as %q", kind, what, before)
		}
		said[what] = kind
	}
}

func TestTellEvent(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		event meta.Activity
		want  EventWords
	}{
		{meta.Activity{Kind: meta.ActivityAway, Subject: "n3"}, EventWords{"n3 stopped answering", "", "bad"}},
		{meta.Activity{Kind: meta.ActivityBack, Subject: "n3", Amount: 134 * 60_000}, EventWords{"n3 is back", "was down for 2\u00a0hours", ""}},
		{meta.Activity{Kind: meta.ActivityDeposit, Text: "invoice 17", Amount: 1250}, EventWords{"$12.50 deposited for Ann", "invoice 17", ""}},
		{meta.Activity{Kind: meta.ActivitySolved, Subject: "copies_missing", Amount: 60_000}, EventWords{"All replicas are complete again", "after 1\u00a0minute", ""}},
		{meta.Activity{Kind: meta.ActivityProblem, Subject: "newer"}, EventWords{"Health reports newer", "", "bad"}},
		{meta.Activity{Kind: "newer_kind", Subject: "x"}, EventWords{"newer kind", "x", ""}},
	} {
		if got := DescribeEvent(operations.Event{Activity: c.event, Names: map[string]string{"": "Ann"}}); got != c.want {
			t.Errorf("%+v: %q, want %q", c.event, got, c.want)
		}
	}
}
