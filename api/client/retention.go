package client

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"ringbin/storage"
)

// Price returns the price in cents of keeping one upload of the given size for a multiple of 30 days.
func (c *Client) Price(ctx context.Context, size int64, days int) (cents int64, err error) {
	var quote struct {
		Cents int64 `json:"cost_cents"`
	}
	path := fmt.Sprintf("/api/payments/calculate?size_bytes=%d&retention_days=%d", size, days)
	err = c.Call(ctx, http.MethodGet, path, nil, &quote)
	return quote.Cents, err
}

// Extension asks for more time for an upload.
type Extension struct {
	Days         int       `json:"days,omitempty"`           // a multiple of 30
	MaxCostCents *int64    `json:"max_cost_cents,omitempty"` // nil: any price
	IfExpires    time.Time `json:"if_expires,omitzero"`      // the expiry that the upload must still have; zero: any
}

// Extended is the result of an extension.
type Extended struct {
	CostCents int64     `json:"cost_cents"`
	Expires   time.Time `json:"expires_at"`
}

// Extend extends the account's upload, which may just have expired. The account is charged once even if Extend retries.
func (c *Client) Extend(ctx context.Context, cid storage.CID, e Extension) (Extended, error) {
	body := struct {
		Extension

		ConditionalDays int `json:"conditional_days,omitempty"`
	}{Extension: e}
	if e.MaxCostCents != nil || !e.IfExpires.IsZero() { // a server that would ignore the conditions then refuses the request
		body.Days, body.ConditionalDays = 0, e.Days
	}

	var result Extended
	r := Request{Method: http.MethodPost, Path: "/api/content/" + cid.String() + "/extend", Write: true, copiedBytes: cid.Size()}
	err := c.callJSON(ctx, r, body, &result)
	return result, err
}

// SetRenewal makes the cluster extend an upload from the balance, by a multiple of 30 days, whenever it is about to
// expire. Zero days turn that off. The call itself charges nothing.
func (c *Client) SetRenewal(ctx context.Context, cid storage.CID, days int) error {
	path := "/api/content/" + cid.String() + "/renewal"
	if days == 0 {
		return c.Call(ctx, http.MethodDelete, path, nil, nil)
	}
	return c.Call(ctx, http.MethodPut, path, map[string]int{"days": days}, nil)
}

// CallCopying is like [Client.Call] for a POST before whose response the node may have to copy up to `bytes`. It waits
// as long as for an upload of that size.
func (c *Client) CallCopying(ctx context.Context, path string, bytes int64, in, v any) error {
	return c.callJSON(ctx, Request{Method: http.MethodPost, Path: path, Write: true, copiedBytes: bytes}, in, v)
}
