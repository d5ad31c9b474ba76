package operations

import (
	"cmp"

	"ringbin/cluster/layout"
	"ringbin/node/health"
	"ringbin/storage"
)

// CodingStatus reports how much content is stored in each form, and what it survives.
type CodingStatus struct {
	Setting string `json:"setting"` // the value of erasure_coding
	// Due is the content that should be converted now, and Waiting is what will be coded after its grace period. The
	// members that respond count them every few minutes. Obstacle explains what holds up the conversion.
	Due      ContentTally `json:"due"`
	Waiting  ContentTally `json:"waiting"`
	Obstacle string       `json:"obstacle,omitempty"`
	// ReplicaBytes and ShardBytes are what the members that respond have on disk.
	ReplicaBytes int64          `json:"replica_bytes"`
	ShardBytes   int64          `json:"shard_bytes"`
	Replicas     Survival       `json:"replicas"`
	Schemes      []SchemeStatus `json:"schemes"` // those that any content has
	// Margin is how many more shards the worst coded content can lose now, at least. If it is negative, content may
	// be unreadable. It is nil if no content is coded. It does not cover lost content, which AnyLost reports.
	Margin  *int `json:"margin,omitempty"`
	AnyLost bool `json:"any_lost,omitempty"`
	// DrivesTested is set if the members have just tested their drives. Otherwise Margin may count on an idle drive
	// that is gone.
	DrivesTested bool `json:"drives_tested,omitempty"`
}

// ContentTally is the number and size of some contents.
type ContentTally struct {
	Contents int64 `json:"contents"`
	Bytes    int64 `json:"bytes"`
}

// Survival is what content in one form survives in the current ring, if none of its replicas or shards is missing.
type Survival struct {
	Tolerance layout.Tolerance `json:"tolerance"`
	Survives  string           `json:"survives"` // Tolerance in words
}

// SchemeStatus describes the content that is coded with one scheme.
type SchemeStatus struct {
	Survival

	Scheme   string `json:"scheme"`
	Contents int64  `json:"contents"`
	Bytes    int64  `json:"bytes"` // of the content, not of its shards
}

// MarginText describes the margin in words. It returns "" if no content is coded.
func (s CodingStatus) MarginText() string {
	switch {
	case s.Margin == nil:
		return ""
	case *s.Margin < 0:
		return "coded content may have too few shards to be read"
	}

	amounts := []string{"no more shards", "one more shard", "two more shards", "three more shards"}
	text := "coded content can lose " + amounts[min(*s.Margin, 3)]
	if s.AnyLost {
		return "some content is lost; the remaining " + text
	}
	return text
}

// summarizeCoding returns nil if coding is off, no content is coded, and the ring has no places for shards.
func summarizeCoding(c health.Coding, setting storage.Scheme) *CodingStatus {
	hasCodedContent := len(c.Schemes()) > 0
	if !setting.IsCoded() && !hasCodedContent && !c.Ring.HasShardPlaces() {
		return nil
	}

	survival := func(s storage.Scheme) Survival {
		t := c.Tolerance(c.Ring, s)
		return Survival{t, t.String()}
	}
	progress := c.Progress()
	out := &CodingStatus{
		Setting:      setting.String(),
		Replicas:     survival(storage.Replicated),
		Schemes:      []SchemeStatus{},
		DrivesTested: c.Measured && hasCodedContent,
		Due:          ContentTally{progress.DueContents, progress.DueBytes},
		Waiting:      ContentTally{progress.RecentContents, progress.RecentBytes},
		Obstacle:     cmp.Or(progress.Obstacle, c.DescribeUnusableScheme(setting)),
	}

	for _, st := range c.Statuses {
		out.ReplicaBytes += st.BlobBytes - st.ShardBytes
		out.ShardBytes += st.ShardBytes
		out.AnyLost = out.AnyLost || st.Lost > 0
	}

	for _, s := range c.Schemes() {
		tally := c.Tally(s)
		out.Schemes = append(out.Schemes, SchemeStatus{survival(s), s.String(), tally.Contents, tally.Bytes})
	}

	if m := c.Margin(); m != nil {
		out.Margin = &m.Shards
	}
	return out
}
