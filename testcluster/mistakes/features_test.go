package mistakes_test

import (
	"os"
	"slices"
	"strings"

	"ringbin/node/health"
	"ringbin/storage"
)

// featuresVariable names the environment variable that selects the features of all sequences.
const featuresVariable = "RINGBIN_MISTAKES_FEATURES"

// features lists what a sequence can combine, in the order in which it is set up. A new feature needs only an entry here
// and its steps. Each sequence leaves some out, because the others then meet more often.
func features() []feature {
	return []feature{
		{name: "drives", percent: 70, repertoire: repertoire{incidents: driveMistakes()}},
		{name: "datadirs", percent: 60, repertoire: repertoire{incidents: dataDirMistakes()}},
		{
			name: "upgrade", percent: 30, finish: (*sequence).reclaimKeptFiles,
			repertoire: repertoire{incidents: []step{{12, (*sequence).tryUpgradeOnCopy}}},
		},
		{
			name: "encryption", percent: 40, setUp: (*sequence).setUpEncryption,
			repertoire: repertoire{work: []step{{6, (*sequence).uploadEncrypted}}},
		},
		{
			name: "rotation", percent: 25, normalReasons: []string{health.CodeSecretRetired},
			repertoire: repertoire{maintenance: []step{{12, (*sequence).rotateSecret}}},
		},
		{
			name: "coding", percent: 80, needsPeers: true, plan: (*sequence).planCoding, setUp: (*sequence).setUpCoding,
			followAdvice: (*sequence).endLongGrace,
			repertoire: repertoire{
				work:        []step{{4, (*sequence).changeScheme}},
				maintenance: []step{{12, (*sequence).changeScheme}},
				incidents:   []step{{8, (*sequence).loseDrivesAfterConversion}, {4, (*sequence).unmountToTheLimit}},
			},
		},
		{
			name: "zones", percent: 30, needsPeers: true, followAdvice: (*sequence).removeHarmfulZones,
			normalReasons: []string{health.CodeZoneMajority},
			repertoire:    repertoire{maintenance: []step{{15, (*sequence).labelZones}}},
		},
		{
			name: "unequal", percent: 25, needsPeers: true, plan: (*sequence).planUnequalNodes, followAdvice: (*sequence).forceHeldRing,
			repertoire: repertoire{maintenance: []step{{6, (*sequence).changeCapacity}}, incidents: []step{{10, (*sequence).addNode}}},
		},
		{
			name: "full", percent: 35, setUp: (*sequence).setUpFullDrives, normalReasons: []string{health.CodeDiskSoon},
			repertoire: repertoire{maintenance: []step{{8, (*sequence).fillSomeDrives}}},
		},
		{
			name: "rollback", percent: 35,
			repertoire: repertoire{incidents: []step{{15, (*sequence).rollBackCluster}, {5, (*sequence).rollBackMember}}},
		},
		{name: "backup", percent: 20, repertoire: repertoire{incidents: []step{{15, (*sequence).restoreBackup}}}},
		{
			name: "standby", percent: 25, setUp: (*sequence).setUpStandby, finish: (*sequence).finishStandby,
			normalReasons: []string{health.CodeStandbyBehind, health.CodeStandbyProblem},
			repertoire:    repertoire{work: []step{{10, (*sequence).cutStandbyPower}}},
		},
	}
}

// feature is a part of the product or of its operation. All its functions are optional.
type feature struct {
	repertoire

	name       string
	percent    int  // of the sequences that could have it
	needsPeers bool // a single node cannot have it

	plan          func(*sequence, *plan) // runs before the cluster starts
	setUp         func(*sequence)        // runs after the first uploads
	followAdvice  func(*sequence)        // runs repeatedly during a full recovery, until health is normal
	finish        func(*sequence)        // runs before the cluster's own checks
	normalReasons []string               // health reasons that it causes without any mistake
}

// repertoire has kinds of steps, by where they may occur.
type repertoire struct {
	work        []step // anywhere, also while a copy of a drive or a data directory waits for its mistake
	maintenance []step // also after a snapshot or a backup, before the return to it
	incidents   []step // only outside other steps
}

// plan describes the machines of a sequence.
type plan struct {
	nodes   []nodePlan
	members int // the first nodes; the others may join later
}

type nodePlan struct {
	capacity uint64
	drives   []int64 // sizes in bytes
}

// chooseFeatures decides on the features and the machines of a sequence.
func (s *sequence) chooseFeatures() plan {
	several := s.oneIn(clusterShare)
	if list := os.Getenv(featuresVariable); list != "" {
		s.features = s.findFeatures(strings.Split(list, ","))
		several = several || slices.ContainsFunc(s.features, func(f feature) bool { return f.needsPeers })
	}
	for len(s.features) == 0 {
		s.features = slices.DeleteFunc(features(), func(f feature) bool { return s.rng.IntN(100) >= f.percent || f.needsPeers && !several })
	}
	p, drives := plan{members: 1}, 1+s.rng.IntN(3)
	if several {
		p.members, drives = founders, 1+s.rng.IntN(2)
	}
	p.nodes = slices.Repeat([]nodePlan{{storage.DefaultCapacity, slices.Repeat([]int64{driveBytes}, drives)}}, p.members)
	s.steps.work = ordinarySteps()
	for _, f := range s.features {
		s.steps.work = append(s.steps.work, f.work...)
		s.steps.maintenance = append(s.steps.maintenance, f.maintenance...)
		s.steps.incidents = append(s.steps.incidents, f.incidents...)
		if f.plan != nil {
			f.plan(s, &p)
		}
	}
	return p
}

func (s *sequence) findFeatures(names []string) []feature {
	found := slices.DeleteFunc(features(), func(f feature) bool { return !slices.Contains(names, f.name) })
	if len(found) != len(names) {
		s.t.Fatalf("%s: %q has an unknown or repeated name; see the function features", featuresVariable, names)
	}
	return found
}
