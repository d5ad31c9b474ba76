package operations

import "fmt"

// CopiesPlan describes a change that leaves content with fewer replicas. The operator must confirm it.
type CopiesPlan struct {
	Contents int64    `json:"contents"` // the blobs that the cluster stores
	Warnings []string `json:"warnings"`
}

// planCopies returns nil unless the ring keeps more replicas than the new replication factor.
func (s *Service) planCopies(to int) *CopiesPlan {
	ring, _ := s.fsm.Ring()
	if ring == nil || to >= ring.R {
		return nil
	}

	warnings := []string{fmt.Sprintf("Content that is not erasure-coded gets %d instead of %d replicas. The others are erased after the grace period.", to, ring.R)}
	switch to {
	case 1:
		warnings = append(warnings, "The loss of any one disk then loses content, and a node's content is unavailable whenever that node is down.")
	case 2:
		warnings = append(warnings, "Content then survives the loss of only one disk, and uploads that need a node fail while that node is down.")
	}
	return &CopiesPlan{Contents: s.fsm.RecordCounts().Blobs, Warnings: warnings}
}
