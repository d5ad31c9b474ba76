// Package retries applies the header Idempotency-Key in Paste69, JSONBin and PasteWizard.
package retries

import (
	"net/http"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// WithKey returns the request with its Idempotency-Key, if it has one, in the context. `credential` is the secret that
// the request was authorized by, or "". After an error, it returns r.
func WithKey(r *http.Request, c accounts.Caller, credential string) (*http.Request, error) {
	key, sent, ok := web.IdempotencyKey(r.Header)
	if !ok {
		refusal := storage.Invalid("retries.WithKey", errcode.InvalidHeader, "Idempotency-Key", "1 to 255 printable ASCII characters")
		refusal.Text = "Invalid header Idempotency-Key: send one value of 1 to 255 printable ASCII characters"
		return r, refusal
	}
	if !sent {
		return r, nil
	}

	ctx, err := state.WithIdempotencyKey(r.Context(), c, credential, key)
	if err != nil {
		return r, err
	}
	return r.WithContext(ctx), nil
}

// Once is [node.Service.Once] for a request from [WithKey]. It marks the response to a retry.
func Once(s *node.Service, w http.ResponseWriter, r *http.Request, q state.Request, write func() error) (*state.Replay, error) {
	first, err := s.Once(r.Context(), q, write)
	rest.MarkReplayed(w, first != nil)
	return first, err
}

// Announce shows in the response to OPTIONS that all nodes apply the header. A client must learn that before its
// first attempt, because a cluster can finish its upgrade between two attempts.
func Announce(s *node.Service, w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodOptions && s.AppliesIdempotencyKeys() {
		w.Header().Set("Idempotency-Supported", "true")
	}
}
