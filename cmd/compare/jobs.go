package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"ringbin/cmd/internal/bench"
)

// Names of jobs that other code refers to, and of the groups that -jobs accepts.
const (
	jobIdle        = "idle"
	jobUploadSmall = "upload-small"
	jobUploadLarge = "upload-large"

	groupRclone   = "rclone"
	groupRequests = "requests"
)

// job is one thing that is timed.
type job struct {
	name, group, title string
	needs              string // the job that uploads what this one reads
	onlyRingbin        bool
	uploads            string // the directory of local files that it needs
	// prepare, if not nil, is called first. It is not timed.
	prepare func(context.Context, *trial) error
	// run does the work, and adds what only it knows to the measurement.
	run func(context.Context, *trial, *measurement) error
	// verify, if not nil, checks the outcome. It is not timed.
	verify func(context.Context, *trial) error
}

func (j job) runsOn(s system) bool {
	if h := j.hardware(); h.isSimulated() {
		return h.runsOn(s)
	}
	return s.isRingbin() || !j.onlyRingbin && s.name != minIO3
}

// allJobs returns the jobs in the order in which they run.
func allJobs(s sizes) []job {
	large := formatSize(s.LargeBytes)
	return slices.Concat(
		[]job{
			{name: jobIdle, run: func(ctx context.Context, t *trial, _ *measurement) error { return pause(ctx, t.o.idle) }},
			uploadJob(jobUploadSmall, "Upload "+humanize.Comma(int64(s.SmallFiles))+" small files", smallDir),
			{name: "list", group: groupRclone, title: "List them", needs: jobUploadSmall, run: listSmall},
			downloadJob("download-small", "Download them", smallDir, jobUploadSmall),
			{name: "delete", group: groupRclone, title: "Delete them one by one", needs: jobUploadSmall, run: deleteSmall, verify: verifyDeleted},
			uploadJob(jobUploadLarge, "Upload "+large, largeDir),
			downloadJob("download-large", "Download "+large, largeDir, jobUploadLarge),
		},
		requestJobs("s3", 1<<10, 1),
		requestJobs("s3", 1<<10, 64),
		requestJobs("hashbin", 1<<10, 64),
		requestJobs("s3", 64<<10, 8)[:1],
		requestJobs("s3", 200<<10, 8),
		requestJobs("s3", 1<<20, 8),
		requestJobs("hashbin", 1<<20, 8),
		[]job{powerCutJob()},
		slowDiskJobs(),
		slowDriveJobs(),
		slowMemberJobs(),
		distantJobs(),
	)
}

func jobNames() []string {
	names := append([]string{groupRclone, groupRequests}, simulatedGroups()...)
	for _, j := range allJobs(sizes{}) {
		names = append(names, j.name)
	}
	return names
}

// selectJobs returns the jobs that the options name, with those that they need.
func selectJobs(o *options) []job {
	all := allJobs(o.sizes)
	named := func(j job) bool {
		return o.jobs == nil || slices.Contains(o.jobs, j.name) || slices.Contains(o.jobs, j.group)
	}
	needed := func(j job) bool {
		return slices.ContainsFunc(all, func(other job) bool { return other.needs == j.name && named(other) })
	}
	return slices.DeleteFunc(slices.Clone(all), func(j job) bool { return !named(j) && !needed(j) })
}

// requestJobs returns an upload and a download job for the load generator, named like s3-put-1KiB-64.
func requestJobs(api string, size int64, clients int) []job {
	newJob := func(verb, kind string) job {
		return job{
			name:        fmt.Sprintf("%s-%s-%s-%d", api, verb, strings.ReplaceAll(formatSize(size), " ", ""), clients),
			title:       fmt.Sprintf("%s, %s × %d", (&bench.Row{Kind: kind}).RequestName(), formatSize(size), clients),
			group:       groupRequests,
			onlyRingbin: api != "s3",
			run: func(ctx context.Context, t *trial, m *measurement) error {
				row, err := t.generator.Measure(ctx, kind, size, clients)
				if err == nil && row.Failed > 0 { // failures would distort the figures
					err = fmt.Errorf("%d requests failed: %s", row.Failed, row.FirstError)
				}
				m.Requests = &row
				return err
			},
		}
	}

	put := newJob("put", bench.S3Upload)
	get := newJob("get", bench.S3Download)
	if put.onlyRingbin {
		put = newJob("put", bench.HashBinUpload)
		get = newJob("get", bench.HashBinDownload)
	}
	get.needs = put.name
	return []job{put, get}
}

func uploadJob(name, title, dir string) job {
	return job{
		name:    name,
		group:   groupRclone,
		title:   title,
		uploads: dir,
		run: func(ctx context.Context, t *trial, m *measurement) error {
			m.UploadedBytes = t.files.bytes[dir]
			_, err := t.rclone(ctx, "copy", filepath.Join(t.files.dir, dir), t.remote(dir))
			return err
		},
	}
}

func downloadJob(name, title, dir, upload string) job {
	return job{
		name:  name,
		group: groupRclone,
		title: title,
		needs: upload,
		run: func(ctx context.Context, t *trial, _ *measurement) error {
			_, err := t.rclone(ctx, "copy", t.remote(dir), t.files.downloads())
			return err
		},
		verify: func(_ context.Context, t *trial) error {
			if err := compareTrees(filepath.Join(t.files.dir, dir), t.files.downloads()); err != nil {
				return err
			}
			return os.RemoveAll(t.files.downloads())
		},
	}
}

func listSmall(ctx context.Context, t *trial, _ *measurement) error {
	return t.expectListed(ctx, t.o.sizes.SmallFiles)
}

func deleteSmall(ctx context.Context, t *trial, _ *measurement) error {
	_, err := t.rclone(ctx, "delete", t.remote(smallDir))
	return err
}

func verifyDeleted(ctx context.Context, t *trial) error { return t.expectListed(ctx, 0) }

// expectListed lists the small files, which takes a HEAD request for each, and checks their number.
func (t *trial) expectListed(ctx context.Context, want int) error {
	out, err := t.rclone(ctx, "lsl", t.remote(smallDir))
	if err != nil {
		return err
	}

	got := len(slices.Collect(strings.Lines(out)))
	if got != want {
		return fmt.Errorf("rclone listed %d files instead of %d", got, want)
	}
	return nil
}

func (t *trial) remote(dir string) string { return ":s3:" + t.target.S3.Bucket + "/" + dir }

// rclone runs rclone with its default options against one endpoint.
func (t *trial) rclone(ctx context.Context, args ...string) (string, error) {
	s := t.target.S3
	env := append(bench.Environment(t.files.dir),
		"RCLONE_S3_PROVIDER=Other",
		"RCLONE_S3_ENDPOINT="+s.URLs[t.endpoint],
		"RCLONE_S3_REGION="+s.Region,
		"RCLONE_S3_ACCESS_KEY_ID="+s.AccessKey,
		"RCLONE_S3_SECRET_ACCESS_KEY="+s.Secret,
	)
	return command(ctx, env, "", append([]string{"rclone"}, args...)...)
}
