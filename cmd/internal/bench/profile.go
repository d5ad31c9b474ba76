package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// profileKinds are the pprof endpoints that a benchmark fetches. All profiles are taken at the same
// time, so that they cover the same seconds.
var profileKinds = []string{"profile", "allocs", "mutex", "block"}

// profileMax is the largest size of a profile, in bytes.
const profileMax = 64 * mib

// captureProfiles takes profiles of every node during a workload, and writes them to files named after the
// workload. The returned function blocks until the profiles are complete, which may be after the end of a short
// workload.
func (b *Generator) captureProfiles(ctx context.Context, workload string) (wait func() error) {
	if b.o.Profile == "" || b.nodes.floor {
		return func() error { return nil }
	}

	seconds := max(1, int(b.o.Duration/time.Second))
	var g errgroup.Group
	for i, u := range b.nodes.urls {
		for _, kind := range profileKinds {
			url := fmt.Sprintf("%s/debug/pprof/%s?seconds=%d", strings.TrimRight(u, "/"), kind, seconds)
			name := fmt.Sprintf("%s-n%d-%s.pb.gz", workload, i+1, strings.Replace(kind, "profile", "cpu", 1))
			path := filepath.Join(b.o.Profile, name)
			g.Go(func() error { return fetchProfile(ctx, url, path) })
		}
	}
	return g.Wait
}

func fetchProfile(ctx context.Context, url, path string) error {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()

	profile, err := httpGet(ctx, url)
	if err != nil {
		return err
	}
	defer func() { _ = profile.Close() }() // it was only read

	f, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, io.LimitReader(profile, profileMax))
	return errors.Join(err, f.Close())
}
