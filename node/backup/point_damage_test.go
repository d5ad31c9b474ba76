package backup

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

func TestDamagedEndLosesNoIntactEntry(t *testing.T) {
	t.Parallel()
	advice := regexp.MustCompile(`is (\S+Z): .* --at (\S+) --allow-lost-history`)
	withFollowRig(t, func(r *followRig) {
		r.put("a", "1")
		r.put("a", "2")
		r.ship()
		intact := r.s.segments.end().last
		lost := r.put("a", "3")
		r.put("a", "4")
		r.ship()
		r.files.set(r.s.segments.end().name(), []byte("rotten"))

		expectIntact := func(at string) {
			p, err := r.protectedPoint(at, true)
			if err != nil || p.Index != intact || !strings.Contains(fmt.Sprint(p.Warnings), "are lost") {
				r.t.Errorf("%s, with entries up to %d: %+v, %v", at, intact, p, err)
			}
		}
		expectIntact(Latest)

		for at, allowsLoss := range map[string]bool{Latest: false, formatDate(lost.Date): true} {
			_, err := r.protectedPoint(at, allowsLoss)
			named := advice.FindStringSubmatch(fmt.Sprint(err))
			if named == nil {
				r.t.Fatalf("%s: %v", at, err)
			}
			expectIntact(named[1])
			expectIntact(named[2])
		}
	})
}
