package mistakes_test

import (
	"strings"

	"ringbin/node/standby"
	"ringbin/testcluster/internal/secondsite"
)

// The standby sees every mistake at the primary's address: other clusters, older histories and missing content.

func (s *sequence) setUpStandby() {
	s.standby = secondsite.New(s.t, s, s.rng.Uint64(), 1)
	s.standby.Options.Logger = s.Config(0).Logger.With("process", "standby")
	s.startStandby()
	s.standby.Await("the first copy", secondsite.CaughtUp())
}

func (s *sequence) startStandby() {
	if err := s.standby.Start(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *sequence) cutStandbyPower() {
	s.note("power loss of the standby", "")
	s.standby.PowerLoss()
	s.startStandby()
}

// finishStandby follows the standby's advice, after which it must have all content.
func (s *sequence) finishStandby() {
	s.cutStandbyPower() // it also gets the current token
	caughtUp := secondsite.CaughtUp()
	asks := func(status standby.Status) bool { return strings.Contains(status.Problem, "--resync") }
	s.standby.Await("the standby to catch up or to ask", func(status standby.Status) bool { return caughtUp(status) || asks(status) })
	if status := s.standby.Status(); asks(status) {
		s.note("resync of the standby", "%s", status.Problem)
		s.standby.Options.Resync = true
		s.startStandby()
	}
	s.standby.Await("the standby to catch up", secondsite.CaughtUp())
	if s.standby.Stop(); s.standby.Check() > 0 {
		s.t.Error("the standby lacks content")
	}
}
