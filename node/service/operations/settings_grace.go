package operations

import (
	"fmt"
	"time"

	"github.com/dustin/go-humanize"

	"ringbin/storage/meta"
	"ringbin/storage/quantity"
)

// GracePlan describes what a shorter deletion grace period makes final. The operator must confirm it.
type GracePlan struct {
	meta.GraceLoss

	Warnings []string `json:"warnings"` // the figures, as sentences
}

// planGrace plans a change to a shorter deletion grace period.
func (s *Service) planGrace(from, to int64) (*GracePlan, error) {
	loss, err := s.fsm.GraceLoss(to, s.clock.EstimateTimes().Running)
	if err != nil {
		return nil, err
	}

	period := func(seconds int64) string { return quantity.FormatRetention(time.Duration(seconds) * time.Second) }
	bound := ""
	if loss.Incomplete {
		bound = "at least "
	}

	return &GracePlan{GraceLoss: loss, Warnings: []string{
		fmt.Sprintf("The grace period shrinks from %s to %s. Whatever was deleted, overwritten or taken down, or has expired, more than %[2]s ago "+
			"becomes final immediately, and a longer period does not bring it back.", period(from), period(to)),
		fmt.Sprintf("Blobs that are erased: %s%d (%s).", bound, loss.Contents, humanize.IBytes(uint64(loss.Bytes))),
		fmt.Sprintf("Deletions and overwrites that can no longer be undone: %s%d.", bound, loss.Changes),
		fmt.Sprintf("Takedowns that can no longer be undone: %s%d.", bound, loss.Takedowns),
		fmt.Sprintf("Expired uploads that can no longer be extended: %s%d.", bound, loss.Uploads),
	}}, nil
}
