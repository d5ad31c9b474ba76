package operations

import (
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// RecordCounts returns the numbers of accounts, buckets and other records in this node's metadata, for the operator.
func (s *Service) RecordCounts(c accounts.Caller) (meta.Counts, error) {
	if err := accounts.RequireOperator("operations.RecordCounts", c); err != nil {
		return meta.Counts{}, err
	}
	return s.fsm.RecordCounts(), nil
}
