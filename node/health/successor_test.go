package health

import (
	"strings"
	"testing"
)

func TestAdviceForAMemberWhoseReplacementIsRunning(t *testing.T) {
	t.Parallel()
	replaced := DownMember{ID: "old", Name: "n2", ReplacedBy: "new"}
	advise := func(down ...DownMember) string { return Diagnose([]Reason{{Code: CodeNodeDown, Members: down}})[0].Do }
	for _, do := range []string{advise(replaced), replaced.RemovalAdvice()} {
		if strings.Contains(do, "--replace") || strings.Contains(do, "NAME") || !strings.Contains(do, "cluster remove old --force") {
			t.Error(do)
		}
	}
	if do := advise(replaced, DownMember{ID: "other", Name: "n3"}); !strings.Contains(do, "--replace") || !strings.Contains(do, "n2 (old) is running") {
		t.Errorf("beside another member that is down: %s", do)
	}
}
