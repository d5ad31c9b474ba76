package standby

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/node/internal/secrets"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestWhichRecordPermitsAPromotion(t *testing.T) {
	t.Parallel()
	some := datadir.StandbyState{Folder: "f"}
	incomplete := datadir.StandbyState{Folder: "f", Incomplete: true}
	for name, c := range map[string]struct {
		record    datadir.Standby
		allowLost bool
		refusal   string
	}{
		"following":     {record: datadir.Standby{State: some}},
		"stopped":       {record: datadir.Standby{State: some, Stopped: "x"}},
		"resync":        {record: datadir.Standby{State: some, Resync: true}},
		"no state":      {allowLost: true, refusal: "nothing to promote"},
		"former state":  {record: datadir.Standby{State: some, Former: some}, allowLost: true, refusal: "would erase"},
		"incomplete":    {record: datadir.Standby{State: incomplete}, refusal: "lacks some content"},
		"accepted loss": {record: datadir.Standby{State: incomplete}, allowLost: true},
	} {
		p := &promotion{o: PromoteOptions{Force: true, AllowLost: c.allowLost, AllowLostSecret: true}}
		wantRefusal(t, name, p.checkRunning(datadir.Identity{Standby: c.record}), c.refusal)
	}
}

func TestPromotionNamesAStopWithoutItsAdvice(t *testing.T) {
	t.Parallel()
	const summary = "stopped, because the primary's history was rewound"
	for _, stored := range []string{
		stopNotice{summary: summary, advice: "Do this. Then do that"}.encode(),
		summary + `. Promote this standby, or run "ringbin standby follow --resync" once to copy the primary's state`, // 1.3.0
	} {
		var p promotion
		p.warnAboutRecord(datadir.Identity{Standby: datadir.Standby{Stopped: stored}})
		if !slices.Contains(p.report.Warnings, "the standby had "+summary) {
			t.Errorf("%q", p.report.Warnings)
		}
	}
}

func TestWhenContentIsNotChecked(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		doubts       contentDoubts
		dryRun, want bool
	}{
		{want: true},
		{dryRun: true},
		{doubts: contentDoubts{incomplete: true}},
		{doubts: contentDoubts{absentCopies: true}},
		{doubts: contentDoubts{rebuilding: true}},
	} {
		if skipsContentCheck(c.doubts, c.dryRun) != c.want {
			t.Errorf("%+v", c)
		}
	}
}

// sealedBy returns the header of a value that the cluster secret with this number has encrypted.
func sealedBy(number byte) []byte { return []byte{1, 0, 0, 0, number} }

func TestWhichSecretsAreInUse(t *testing.T) {
	t.Parallel()
	p := newScriptedPrimary(t, meta.LevelNewest)
	p.commit(meta.PutMasterKey{Key: meta.MasterKey{Number: 1, Sealed: sealedBy(1)}})
	p.commit(meta.SetWebhook{Name: "token", URL: "http://127.0.0.1", Sealed: sealedBy(2)})
	p.commit(meta.SetWebhook{Name: "none", URL: "http://127.0.0.1"})
	p.putNote("note", sealedBy(3))
	for id, number := range map[string]byte{"VALIDKEY": 4, "REVOKEDKEY": 5} {
		p.commit(meta.CreateS3Key{
			ID: id, Account: "owner", Name: id, Hash: [32]byte{number}, Sealed: sealedBy(number), Scopes: []string{"read"},
		})
	}
	p.commit(meta.RevokeKey{Account: "owner", ID: "REVOKEDKEY"})

	numbers, err := secrets.NumbersInUse(p.fsm)
	if got := slices.Sorted(maps.Keys(numbers)); !slices.Equal(got, []uint32{1, 2, 3, 4}) {
		t.Errorf("%v, %v", got, err)
	}
}

func TestWhichSecretsPermitAPromotion(t *testing.T) {
	t.Parallel()
	primary := newScriptedPrimary(t, meta.LevelNewest)
	primary.commit(meta.PutMasterKey{Key: meta.MasterKey{Number: 1, Sealed: sealedBy(2)}})

	lines := map[string]string{}
	for name, number := range map[string]int{"first": 3, "used": 2, "retired": 1, "foreign": 2} {
		_, key, _ := strings.Cut(cluster.NewSecret(), ":")
		lines[name] = fmt.Sprintf("%d:%s\n", number, key)
	}
	trustOf := func(names string) *cluster.Trust {
		if names == "" {
			return nil
		}
		var file []byte
		for name := range strings.FieldsSeq(names) {
			file = append(file, lines[name]...)
		}
		trust, err := cluster.ParseTrust(file)
		must(t, err)
		return trust
	}
	marks := trustOf("first used retired").Fingerprints()

	for _, c := range []struct {
		given           string
		running, enough bool
	}{
		{given: "first used retired", enough: true},
		{given: "first used", enough: true},
		{given: "first retired"},
		{given: "used retired"},
		{given: "first foreign retired"},
		{given: ""},
		{given: "first", running: true, enough: true},
		{given: "used retired", running: true},
	} {
		for _, allowed := range []bool{false, true} {
			p := &promotion{o: PromoteOptions{Trust: trustOf(c.given), Force: true, AllowLost: true, AllowLostSecret: allowed}}
			if !c.running {
				p.site = &site{current: &state{fsm: primary.fsm}}
			}

			known := datadir.StandbyState{Folder: "f", Cluster: "a", Secrets: marks}
			err := p.checkRecord(datadir.Identity{Standby: datadir.Standby{State: known}})
			if (err == nil) != (c.enough || allowed) || p.report.LostSecret == c.enough {
				t.Errorf("%+v, loss allowed: %t: lost: %t, %v", c, allowed, p.report.LostSecret, err)
			}
		}
	}
}

// TestPromotionObeysItsChecks begins with a primary that is handed over to the standby, and changes one thing.
func TestPromotionObeysItsChecks(t *testing.T) {
	t.Parallel()
	trust, err := cluster.ParseTrust([]byte(cluster.NewSecret()))
	must(t, err)

	serving := func(r *rig) { r.primary.about.HandedTo = "" }
	silent := func(r *rig) { r.primary.logErr = errTest }
	rejecting := func(r *rig) { r.primary.logErr = &storage.Error{Kind: storage.KindUnauthenticated, Text: "401"} }
	forked := func(r *rig) { r.primary.tamper = fork }
	cancelled := func(r *rig) { r.primary.takeOverErr = errTest }
	rotated := func(r *rig) { r.primary.about.Secrets = []string{"new"} }
	force := PromoteOptions{Force: true}

	scenarios := map[string]func(*rig){}
	for name, c := range map[string]struct {
		change            func(*rig)
		o                 PromoteOptions
		refusal           string
		planned, tookOver bool
	}{
		"planned":                 {planned: true, tookOver: true},
		"dry run":                 {o: PromoteOptions{DryRun: true}},
		"serving":                 {change: serving, o: force, refusal: "two clusters"},
		"silent":                  {change: silent, refusal: "has not confirmed"},
		"silent, forced":          {change: silent, o: force},
		"rejecting":               {change: rejecting, refusal: "cannot be asked"},
		"rejecting, forced":       {change: rejecting, o: force, refusal: "cannot be asked"},
		"no last writes":          {change: forked, refusal: "were not fetched"},
		"no last writes, forced":  {change: forked, o: force, tookOver: true},
		"cancelled":               {change: cancelled, o: force, refusal: errTest.Error(), planned: true, tookOver: true},
		"new secret at the end":   {change: rotated, refusal: "cluster-secret-file", planned: true},
		"lost content":            {change: (*rig).loseNote, o: force, refusal: "1 of 2 blobs", planned: true},
		"lost content is allowed": {change: (*rig).loseNote, o: PromoteOptions{AllowLost: true}, planned: true, tookOver: true},
	} {
		scenarios[name] = func(r *rig) {
			r.follow(func() {
				r.primary.about.HandedTo = string(r.f.dir.Identity().Node)
				if c.change != nil {
					c.change(r)
				}
			})
			r.primary.putNote("last", nil)

			c.o.Options = r.o.Options
			c.o.Primary = []Endpoint{{Source: r.primary, URL: "its URL"}}
			c.o.Trust = trust
			p, err := Promote(r.t.Context(), c.o)

			wantRefusal(r.t, "promotion", err, c.refusal)
			r.check(p.Done == (c.refusal == "" && !c.o.DryRun), "only an accepted promotion is done")
			r.check(p.Planned == c.planned, "it is planned only with the last writes")
			r.check((r.primary.takeover.Copy != "") == c.tookOver, "the handover is completed only after all checks")
			r.check(r.primary.takeover.Forced == (c.tookOver && !c.planned), "the primary learns of missing writes")
		}
	}
	runScenarios(t, scenarios)
}
