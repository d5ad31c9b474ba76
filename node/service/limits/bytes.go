package limits

import (
	"errors"
	"fmt"
	"time"

	"ringbin/node/fairshare"
	"ringbin/storage"
)

// contentBytesMin is the smallest number of bytes that a piece of content counts as.
// Even small content takes room in the metadata of every node.
const contentBytesMin = 1 << 10

// TakeBytes charges `size` bytes to the daily upload allowance of an anonymous client on this node. If the allowance is
// used up, it returns KindRateLimited with RetryAfter and the details "limit" and "scope". The zero Tenant has no
// limit. A client that has used none of its allowance may make one upload of any size.
func (s *Service) TakeBytes(tenant fairshare.Tenant, size int64) error {
	size = max(size, contentBytesMin)
	return s.chargeDailyUploadBytes(tenant, size, size)
}

// CheckBytes returns the error that TakeBytes would return, without charging the client's upload allowance.
func (s *Service) CheckBytes(tenant fairshare.Tenant, size int64) error {
	return s.chargeDailyUploadBytes(tenant, max(size, contentBytesMin), 0)
}

func (s *Service) chargeDailyUploadBytes(tenant fairshare.Tenant, need, take int64) error {
	daily := s.state.Settings().AnonymousDailyBytes
	if tenant == (fairshare.Tenant{}) {
		return nil
	}
	_, err := takeTokens(s.rates.stored, tenant, allowancePer(24*time.Hour, daily), "ip", need, take)
	if e, ok := errors.AsType[*storage.Error](err); ok {
		e.Op, e.Details["limit"] = "limits.TakeBytes", daily
		e.Text = fmt.Sprintf("Your IP address has reached the daily upload limit for requests without an API key, which is %d bytes. Use a key, or try again later", daily)
	}
	return err
}

// GiveBackBytes undoes a TakeBytes for content that was not stored.
func (s *Service) GiveBackBytes(tenant fairshare.Tenant, size int64) {
	for name := range tenant.Counted {
		if b, found := s.rates.stored.Lookup(name); found {
			b.mu.Lock()
			b.used = max(0, b.used-float64(max(size, contentBytesMin)))
			b.mu.Unlock()
		}
	}
}
