package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"ringbin/cmd/internal/bench"
	"ringbin/cmd/internal/slowdisk"
)

// The jobs of these groups run in trials of their own, on simulated hardware.
const (
	groupSlowDisk   = "slow-disk"
	groupSlowDrives = "slow-drives"
	groupSlowMember = "slow-member"
	groupDistant    = "distant"
	groupPowerCut   = "power-cut"
)

const (
	slowFlush        = 8 * time.Millisecond
	slowMemberRate   = 2 * mib
	distantRoundTrip = 20 * time.Millisecond
)

// hardware is what the servers of a trial run on. The zero value is the machine as it is.
type hardware struct {
	group   string // also the name of its part of the page
	heading string // of its table
	runsOn  func(system) bool

	hasDisks     bool          // each node keeps its data on a simulated disk
	hasDrives    bool          // each node has a second one as its drive
	flush        time.Duration // of every disk
	lastNodeRate int64         // bytes per second of the last node's disk
	losesPower   bool
	roundTrip    time.Duration // between the nodes
}

// simulatedHardware returns the kinds of hardware in the order of the page.
func simulatedHardware() []hardware {
	isRingbinOrMinIO := func(s system) bool { return s.isRingbin() || s.name == minIO || s.name == minIO3 }
	inCluster := func(is func(system) bool) func(system) bool {
		return func(s system) bool { return s.replicas > 1 && is(s) }
	}

	return []hardware{
		{
			group: groupPowerCut, heading: "After a power cut", runsOn: func(system) bool { return true },
			hasDisks: true, losesPower: true,
		},
		{
			group: groupSlowDisk, heading: "Seconds with slow flushes", runsOn: isRingbinOrMinIO,
			hasDisks: true, flush: slowFlush,
		},
		{
			group: groupSlowDrives, heading: "Seconds with slow flushes and drives", runsOn: system.isRingbin,
			hasDisks: true, hasDrives: true, flush: slowFlush,
		},
		{
			group: groupSlowMember, heading: "Seconds with a slow member", runsOn: inCluster(isRingbinOrMinIO),
			hasDisks: true, lastNodeRate: slowMemberRate,
		},
		{
			group: groupDistant, heading: "Seconds with distant nodes", runsOn: inCluster(system.isRingbin),
			roundTrip: distantRoundTrip,
		},
	}
}

func allHardware() []hardware { return append([]hardware{{}}, simulatedHardware()...) }

func simulatedGroups() (names []string) {
	for _, h := range simulatedHardware() {
		names = append(names, h.group)
	}
	return names
}

func (h hardware) isSimulated() bool { return h.group != "" }

func (h hardware) has(j job) bool { return j.hardware().group == h.group }

func (j job) hardware() hardware {
	for _, h := range simulatedHardware() {
		if h.group == j.group {
			return h
		}
	}
	return hardware{}
}

// Names of the jobs on simulated hardware that other code refers to.
const (
	jobSlowSmall  = "slow-upload-small"
	jobSlowMedium = "slow-upload-medium"
	jobSlowPhotos = "slow-upload-photos"
	jobSlowVideo  = "slow-upload-video"
)

func mediumJob(name string) job {
	return uploadJob(name, fmt.Sprintf("Upload %d files of 200 KB", mediumFiles), mediumDir)
}

func photosJob(name string) job {
	return uploadJob(name, fmt.Sprintf("Upload %d files of 2 MB", photoFiles), photosDir)
}

func videoJob(name string) job { return uploadJob(name, "Upload "+formatSize(videoBytes), videoDir) }

func slowDiskJobs() []job {
	deleteFew := func(ctx context.Context, t *trial, _ *measurement) error {
		_, err := t.rclone(ctx, "delete", t.remote(fewDir))
		return err
	}

	return inGroup(groupSlowDisk,
		uploadJob(jobSlowSmall, fmt.Sprintf("Upload %d small files", fewFiles), fewDir),
		job{name: "slow-delete", title: "Delete them one by one", needs: jobSlowSmall, run: deleteFew},
		mediumJob(jobSlowMedium),
		photosJob(jobSlowPhotos),
		videoJob(jobSlowVideo),
	)
}

// slowDriveJobs have no small files, which never go to a drive.
func slowDriveJobs() []job {
	return inGroup(groupSlowDrives, mediumJob("drives-upload-medium"), photosJob("drives-upload-photos"), videoJob("drives-upload-video"))
}

// slowMemberJobs repeat their work with the slow node off, which is the least that a cluster should achieve.
func slowMemberJobs() []job {
	withoutIt := uploadJob("off-upload", "Upload "+formatSize(videoBytes)+" with that node off", otherVideoDir)
	withoutIt.prepare = killLastNode

	return inGroup(groupSlowMember,
		videoJob("member-upload"),
		downloadJob("member-download", "Download it", videoDir, "member-upload"),
		withoutIt,
		downloadJob("off-download", "Download that", otherVideoDir, withoutIt.name),
	)
}

// distantJobs choose their node, because a follower needs more round trips than the leader.
func distantJobs() []job {
	// through gives a job the node that is so many places after the leader.
	through := func(places int, j job) job {
		j.prepare = func(ctx context.Context, t *trial) error {
			leader, err := bench.LeaderIndex(ctx, t.target.AdminURLs)
			t.endpoint = (leader + places) % t.system.replicas
			return err
		}
		return j
	}
	const leader, follower = 0, 1

	small := fmt.Sprintf("Upload %d small files", distantFiles)
	photos := photosJob("distant-upload-photos")
	photos.title += " through a follower"
	return inGroup(groupDistant,
		through(leader, uploadJob("distant-upload-leader", small+" through the leader", leaderDir)),
		through(follower, uploadJob("distant-upload-follower", small+" through a follower", followerDir)),
		through(follower, downloadJob("distant-download", "Download them there", followerDir, "distant-upload-follower")),
		through(follower, photos),
	)
}

func inGroup(group string, jobs ...job) []job {
	for i := range jobs {
		jobs[i].group = group
	}
	return jobs
}

// withoutImpossibleJobs leaves out the jobs with simulated disks if there are none, unless the options name jobs.
func withoutImpossibleJobs(o *options, jobs []job, notes io.Writer) ([]job, error) {
	needsDisks := func(j job) bool { return j.hardware().hasDisks }
	if !slices.ContainsFunc(jobs, needsDisks) {
		return jobs, nil
	}

	err := slowdisk.Check(slowdisk.Ext4)
	if err == nil || o.jobs != nil {
		return jobs, err
	}

	_, _ = fmt.Fprintf(notes, "Skipping the jobs with simulated disks: %v.\n", err)
	return slices.DeleteFunc(jobs, needsDisks), nil
}
