package node

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"ringbin/storage/meta"
)

// Limits of the scan of all accounts and their buckets.
const (
	totalsPage   = 100             // accounts read at a time
	totalsWithin = 5 * time.Second // half of Prometheus' default timeout, so that the other metrics still arrive
	totalsRest   = 100             // the next scan waits this many times as long as the last one took
)

// totalsOf lists the metrics that are sums over all accounts or all buckets. Each entry has one of the two
// functions `account` and `bucket`, which returns the value to add up.
var totalsOf = []struct {
	desc    *prometheus.Desc
	kind    prometheus.ValueType
	account func(meta.Account) int64
	bucket  func(meta.Bucket) int64
}{
	{
		desc: newTotalDesc("ledger_balance_cents", "Sum of the balances of all accounts."), kind: prometheus.GaugeValue,
		account: func(a meta.Account) int64 { return a.BalanceCents },
	},
	{
		desc: newTotalDesc("ledger_deposited_cents_total", "Sum of all deposits."), kind: prometheus.CounterValue,
		account: func(a meta.Account) int64 { return a.DepositedCents },
	},
	{
		desc: newTotalDesc("ledger_reversed_cents_total", "Sum of all reversals of deposits."), kind: prometheus.CounterValue,
		account: func(a meta.Account) int64 { return a.ReversedCents },
	},
	{
		desc: newTotalDesc("ledger_charged_cents_total", "Sum of all charges."), kind: prometheus.CounterValue,
		account: func(a meta.Account) int64 { return max(0, a.DepositedCents-a.ReversedCents-a.BalanceCents) },
	},
	{
		desc: newTotalDesc("s3_object_bytes", "Sizes of the current objects of all buckets. Equal objects count each time."), kind: prometheus.GaugeValue,
		bucket: func(b meta.Bucket) int64 { return b.Bytes },
	},
	{
		desc: newTotalDesc("s3_old_version_bytes", "Sizes of the old versions of objects."), kind: prometheus.GaugeValue,
		bucket: func(b meta.Bucket) int64 { return b.OldBytes },
	},
	{
		desc: newTotalDesc("s3_unfinished_uploads", "Multipart uploads that are neither completed nor aborted."), kind: prometheus.GaugeValue,
		bucket: func(b meta.Bucket) int64 { return b.Uploads },
	},
}

func newTotalDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("ringbin_"+name, help, nil, nil)
}

// totals collects the metrics in totalsOf. The metadata keeps no such sums, so they need a scan
// of all accounts. The result is cached between scans, which limits the scans to 1 % of one core.
type totals struct {
	fsm    *meta.FSM
	logger *slog.Logger

	mu   sync.Mutex
	sums []float64 // in the order of totalsOf; nil after a scan that failed
	next time.Time // earliest start of the next scan
}

// Describe implements prometheus.Collector.
func (*totals) Describe(out chan<- *prometheus.Desc) {
	for _, m := range totalsOf {
		out <- m.desc
	}
}

// Collect implements prometheus.Collector.
func (t *totals) Collect(out chan<- prometheus.Metric) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if began := time.Now(); !began.Before(t.next) {
		var err error
		if t.sums, err = t.computeTotals(); err != nil {
			t.logger.Warn("cannot compute the billing and bucket totals for the metrics", "err", err)
		}
		t.next = time.Now().Add(totalsRest * time.Since(began))
	}
	for i, sum := range t.sums {
		out <- prometheus.MustNewConstMetric(totalsOf[i].desc, totalsOf[i].kind, sum)
	}
}

func (t *totals) computeTotals() ([]float64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), totalsWithin)
	defer cancel()
	sums := make([]float64, len(totalsOf))
	for cursor := ""; ctx.Err() == nil; {
		page, next, err := t.fsm.Accounts(cursor, totalsPage)
		if err != nil {
			return nil, err
		}
		for _, a := range page {
			buckets, err := t.fsm.Buckets(a.ID)
			if err != nil {
				return nil, err
			}
			addTotals(sums, a, buckets)
		}
		if cursor = next; cursor == "" {
			return sums, nil
		}
	}
	return nil, ctx.Err()
}

func addTotals(sums []float64, a meta.Account, buckets []meta.Bucket) {
	for i, m := range totalsOf {
		if m.account != nil {
			sums[i] += float64(m.account(a))
			continue
		}
		for _, b := range buckets {
			sums[i] += float64(m.bucket(b))
		}
	}
}
