package backupschedule

import (
	"testing"
	"testing/synctest"
	"time"

	"ringbin/node/internal/statetest"
	"ringbin/node/internal/viewtest"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/wait"
)

func TestWhenBackupsArePruned(t *testing.T) {
	t.Parallel()
	v, st := viewtest.New(t)

	for name, c := range map[string]struct {
		cfg  Config
		want bool
	}{
		"a retention is set": {Config{Keep: time.Hour}, true},
		"none is set":        {Config{}, false},
	} {
		c.cfg.To = "s3:http://127.0.0.1:1/bucket" // never dialed
		o, err := New(v, c.cfg, st, nil).prepare()
		if err != nil || o.Prune != c.want || o.Keep != c.cfg.Keep {
			t.Errorf("%s: prunes %t, keeps %v, %v", name, o.Prune, o.Keep, err)
		}
	}
}

func TestWhoOwnsTheTarget(t *testing.T) {
	t.Parallel()
	v, st := viewtest.New(t)
	statetest.MustRun(t, st, meta.ReportFollower{Name: "b", Log: "1", Index: 1})
	follows := Config{To: "b", Follow: true}

	for name, c := range map[string]struct {
		cfg      Config
		handover meta.SiteHandover
		want     bool
	}{
		"no handover":                    {Config{To: "b"}, meta.SiteHandover{}, true},
		"no successor yet":               {Config{To: "b"}, meta.SiteHandover{Index: 1}, true},
		"the last writes are not stored": {follows, meta.SiteHandover{Index: 2, Successor: "s"}, true},
		"they are stored":                {follows, meta.SiteHandover{Index: 1, Successor: "s"}, false},
		"the backup is not continuous":   {Config{To: "b"}, meta.SiteHandover{Index: 2, Successor: "s"}, false},
		"another target is behind":       {Config{To: "c", Follow: true}, meta.SiteHandover{Index: 2, Successor: "s"}, false},
	} {
		if got := New(v, c.cfg, st, nil).ownsTarget(c.handover); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestOnlyThePrimaryLeaderMakesBackups(t *testing.T) {
	t.Parallel()
	v, st := viewtest.New(t)
	s := New(v, Config{To: "b"}, st, nil)
	voter, raft := viewtest.NewWithRaft(t)
	if s.isInCharge(raft) {
		t.Error("a node is in charge before it leads")
	}

	viewtest.Must(t, raft.Bootstrap([]storage.NodeID{voter.SelfID()}))
	wait.For(t, time.Minute, "the leader to be in charge", func() bool { return s.isInCharge(raft) })

	statetest.MustRun(t, st, meta.ReportFollower{Name: "standby", Log: "1", Index: 1, Standby: true})
	statetest.MustRun(t, st, meta.BeginHandover{Name: "standby"})
	statetest.MustRun(t, st, meta.CompleteHandover{Log: "1", Applied: v.FSM.AppliedIndex(), Successor: "next"})
	if s.isInCharge(raft) {
		t.Error("the leader is in charge after a handover")
	}
}

func TestBackupOfAnUnnamedMemberWaitsForTheName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		v, st := viewtest.New(t)
		viewtest.PutMember(t, st, meta.Node{ID: v.SelfID(), Capacity: 1}) // as after a promotion or a restore
		recorded := make(chan error, 1)
		go func() { recorded <- New(v, Config{}, st, nil).RecordBackup(t.Context(), "b", false) }()
		synctest.Wait()

		viewtest.PutMember(t, st, meta.Node{ID: v.SelfID(), Name: "a", Capacity: 1})
		viewtest.Must(t, <-recorded)
		if _, last, err := v.FSM.LastObservation(); err != nil || last.Node != "a" {
			t.Errorf("the last backup: %+v, %v", last, err)
		}
	})
}
