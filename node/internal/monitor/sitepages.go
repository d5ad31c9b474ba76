package monitor

import (
	"slices"
	"strings"
	"sync"
	"time"

	"ringbin/node/health"
	"ringbin/storage/meta"
)

// Limits of the search for public pages that browsers download.
const (
	pageSearchEvery = time.Minute
	pageSearchMax   = 5000 // objects of each bucket
)

// sitePages finds the public sites that 1.1.0 displayed, and that are downloads now because their bucket is named like
// one of the site's own paths.
type sitePages struct {
	mu       sync.Mutex // protects the fields below
	segments []string
	searched time.Time
	buckets  []string // found by the last search
}

// SetSiteSegments sets the first path segments of the site's own routes.
func (mon *Monitor) SetSiteSegments(names []string) {
	p := &mon.sitePages
	p.mu.Lock()
	defer p.mu.Unlock()
	p.segments = names
	p.searched = time.Time{}
}

func (mon *Monitor) downloadedPageReasons() []health.Reason {
	hasOtherAddress := mon.cfg.S3Domain != "" || mon.cfg.S3 != ""
	if hasOtherAddress || mon.view.FSM.Settings().S3.ConfinePublicObjects || !mon.logCheck.HasPassed() {
		return nil // the pages have another address, are not wanted at this one, or are not known yet
	}

	p := &mon.sitePages
	p.mu.Lock()
	found := p.buckets
	segments := p.segments
	due := time.Since(p.searched) >= pageSearchEvery
	p.mu.Unlock()

	if due {
		found = slices.DeleteFunc(slices.Clone(segments), func(name string) bool { return !mon.hasOldPublicPages(name) })
		p.mu.Lock()
		p.buckets = found
		p.searched = time.Now()
		p.mu.Unlock()
	}

	if len(found) == 0 {
		return nil
	}

	return []health.Reason{{
		Code:  health.CodePagesDownloaded,
		Count: int64(len(found)),
		Text:  "browsers save the pages of these public buckets as files: " + strings.Join(found, ", "),
	}}
}

// hasOldPublicPages ignores errors, after which the node halts.
func (mon *Monitor) hasOldPublicPages(bucket string) bool {
	b, found, _ := mon.view.FSM.Bucket(bucket)
	if !found || b.Level >= meta.Level6 || !b.WithoutDomain().HasPublicAccess() {
		return false
	}

	page, _ := mon.view.FSM.Objects(meta.ObjectList{
		Bucket: bucket,
		Limit:  pageSearchMax,
		Now:    mon.clock.NowForExpiry(),
		Detail: meta.DetailBrief,
	})

	return slices.ContainsFunc(page.Objects, func(o meta.Object) bool {
		return strings.HasSuffix(o.Key, ".html") || strings.HasSuffix(o.Key, ".htm")
	})
}
