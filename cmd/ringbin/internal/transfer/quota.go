package transfer

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
)

// itemBytes is the number of quota bytes per item: a quota of n bytes allows n/itemBytes items.
const itemBytes = 1 << 10

// Limits are the quotas of an account, as the API returns them.
type Limits struct {
	Account string  `json:"account_id"`
	Quotas  []Quota `json:"quotas"`
	Price   int64   `json:"price_cents_per_gib_month"`
}

// Quota is a limit on the bytes and the number of items that an account may store, with the current usage.
type Quota struct {
	Setting   *string `json:"setting"` // the cluster setting that sets the quota; nil: the account's own quota
	FreeOnly  bool    `json:"free_only"`
	Bytes     int64   `json:"bytes"`
	UsedBytes int64   `json:"used_bytes"`
	Items     int64   `json:"items"`
	UsedItems int64   `json:"used_items"`
}

// Name returns the setting that a quota comes from, or "own".
func (q Quota) Name() string {
	if q.Setting == nil {
		return "own"
	}
	return *q.Setting
}

// Load is the size and number of items that will be added to an account, for checking its quotas.
type Load struct {
	Bytes int64 `json:"bytes"`
	Items int64 `json:"items"`
}

// ReadLimits returns the quotas of the client's account.
func ReadLimits(ctx context.Context, c *client.Client) (Limits, error) {
	limits, err := getJSON[Limits](ctx, c, "/api/quota")
	if e, ok := errors.AsType[*client.Error](err); ok && e.FromS3() {
		return limits, fmt.Errorf("%w: %s serves only S3. Give a public port of a ringbin node with --url", err, c.URL())
	}
	return limits, err
}

// Check returns an error if adding the given free and paid content to the account would exceed a quota.
// The error names each exceeded quota, and shows the command that raises the account's quota.
func (l Limits) Check(free, paid Load) error {
	var full []string
	var used Load
	for _, q := range l.Quotas {
		more := free
		if !q.FreeOnly {
			more = Load{free.Bytes + paid.Bytes, free.Items + paid.Items}
		}
		used = Load{max(used.Bytes, q.UsedBytes), max(used.Items, q.UsedItems)}
		name := "the quota " + q.Name()
		if q.Setting == nil {
			name = "the account's own quota"
		}
		if left := max(0, q.Bytes-q.UsedBytes); more.Bytes > left {
			full = append(full, fmt.Sprintf("%s has %s left, but the migration needs %s", name, humanize.IBytes(uint64(left)), humanize.IBytes(uint64(more.Bytes))))
		} else if left := max(0, q.Items-q.UsedItems); more.Items > left {
			full = append(full, fmt.Sprintf("%s has %d items left, but the migration needs %d", name, left, more.Items))
		}
	}
	if full == nil {
		return nil
	}
	enough := max(used.Bytes+free.Bytes+paid.Bytes, (used.Items+free.Items+paid.Items)*itemBytes)
	return exitcode.Attach(exitcode.Refused, fmt.Errorf(`%s. The operator can raise it with "ringbin account quota %s --set %dGiB"`,
		strings.Join(full, "; "), l.Account, enough>>30+1))
}
