package hashbin_test

import (
	"bufio"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"ringbin/api/hashbin"
	"ringbin/api/web"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/testcluster/dialogue"
)

// Errors that a single node can't produce are rendered directly and checked against
// the OpenAPI document.
func TestErrorsAreRenderedAsDescribed(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name    string
		err     error
		status  int
		code    string
		outcome string
	}{
		{"expired", &storage.Error{Kind: storage.KindUnauthenticated, Code: "auth_expired"}, 401, "auth_expired", ""},
		{"in progress", &storage.Error{Kind: storage.KindConflict, Code: "idempotency_in_progress"}, 409, "idempotency_in_progress", ""},
		{"no leader", &storage.Error{Kind: storage.KindUnavailable, Code: "no_leader"}, 503, "no_leader", "none"},
		{"not the leader", &storage.Error{Kind: storage.KindUnavailable, Code: "not_leader"}, 503, "no_leader", "none"},
		{"too late", &storage.Error{Kind: storage.KindUnavailable, Code: "too_late"}, 503, "no_leader", "none"},
		{"outcome unknown", &storage.Error{Kind: storage.KindUnknown}, 503, "outcome_unknown", "unknown"},
		{"too few copies", &storage.Error{Kind: storage.KindUnavailable, Code: "not_enough_replicas"}, 503, "not_enough_replicas", "none"},
		{"no copy", &storage.Error{Kind: storage.KindUnavailable, Code: "content_unavailable"}, 503, "content_unavailable", "none"},
		{"busy", &storage.Error{Kind: storage.KindUnavailable, Code: "overloaded"}, 503, "overloaded", "none"},
		{"closing", &storage.Error{Kind: storage.KindUnavailable, Code: "shutting_down"}, 503, "shutting_down", "none"},
		{"half upgraded", &storage.Error{Kind: storage.KindUnavailable, Code: "upgrade_unfinished"}, 503, "upgrade_unfinished", "none"},
		{"a code of nobody's", &storage.Error{Kind: storage.KindUnavailable, Code: "secret_inner_code"}, 503, "overloaded", "none"},
		{"no room", &storage.Error{Kind: storage.KindFull}, 507, "insufficient_storage", "none"},
		{"forbidden", &storage.Error{Kind: storage.KindForbidden, Code: "content_blocked"}, 400, "invalid_header", ""},
		{"corrupt", &storage.Error{Kind: storage.KindCorrupt, Text: "secret"}, 500, "internal_error", ""},
		{"an error of any kind", errors.New("secret /var/lib/ringbin"), 500, "internal_error", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			w := httptest.NewRecorder()
			ctx, rec := web.WithRecord(t.Context())
			rec.Err = tt.err
			r := httptest.NewRequestWithContext(ctx, http.MethodPost, "/api/content", http.NoBody)
			hashbin.WriteError(web.EnforceMinRate(w, r), r, tt.err)
			a := dialogue.Response{Status: w.Code, Header: w.Header(), Body: w.Body.Bytes()}
			if err := dialect.ValidateResponse(t.Context(), dialogue.Request{Method: http.MethodPost, Target: "/api/content"}, a); err != nil {
				t.Error(err)
			}
			if w.Code != tt.status || a.JSONMember(t, "code") != tt.code {
				t.Errorf("%d %s, want %d %s", w.Code, a.Body, tt.status, tt.code)
			}
			if got := w.Header().Get("X-Outcome"); got != tt.outcome {
				t.Errorf("outcome %q, want %q", got, tt.outcome)
			}
			if tt.outcome != "" && !strings.Contains(string(a.Body), `"outcome":"`+tt.outcome+`"`) {
				t.Errorf("no outcome in %s", a.Body)
			}
			wait := ""
			switch {
			case tt.status == http.StatusInsufficientStorage:
				wait = "120" // a disk gets no room by itself
			case tt.status == http.StatusConflict, tt.status >= http.StatusBadGateway:
				wait = "1"
			}
			if got := w.Header().Get("Retry-After"); got != wait {
				t.Errorf("Retry-After %q, want %q", got, wait)
			}
			if strings.Contains(string(a.Body), "secret") {
				t.Errorf("%s tells too much", a.Body)
			}
		})
	}
}

func TestMessagesNameTheirSubject(t *testing.T) {
	t.Parallel()
	missing := &storage.Error{Kind: storage.KindNotFound, Code: "not_found"}
	for _, tt := range []struct {
		path string
		err  error
		want string
	}{
		{"/api/admin/accounts/user_1/deposit", missing, "Account not found"},
		{"/api/admin/accounts/user_1/credentials/key_1", missing, "Key not found"},
		{"/api/admin/cluster/nodes/n1/leave", missing, "Member not found"},
		{"/api/auth/apikeys/key_1", missing, "Key not found"},
		{"/api/balance", missing, "The requested resource was not found"},
		{"/api/admin/accounts/user_1", &storage.Error{Kind: storage.KindNotFound, Text: "Its own text"}, "Its own text"},
		{"/api/admin/accounts/user_1/x", &storage.Error{Kind: storage.KindNotFound, Code: errcode.EndpointNotFound}, "Endpoint not found"},
		{"/api/content", storage.Invalid("", errcode.InvalidHeader, "X-Retention-Days", "30"), "Invalid header: X-Retention-Days"},
		{"/api/content", storage.Invalid("", errcode.InvalidParameter, "limit", "1"), "Missing or invalid parameter: limit"},
	} {
		w := httptest.NewRecorder()
		hashbin.WriteError(w, httptest.NewRequestWithContext(t.Context(), http.MethodPost, tt.path, http.NoBody), tt.err)
		if got := (dialogue.Response{Body: w.Body.Bytes()}).JSONMember(t, "error"); got != tt.want {
			t.Errorf("%s, %v: message %q, want %q", tt.path, tt.err, got, tt.want)
		}
	}
}

// While a request runs, a second one with the same Idempotency-Key is refused. The
// first one still succeeds.
func TestIdempotencyInProgress(t *testing.T) {
	t.Parallel()
	r := newFixture(t)
	_, key, _ := account(t, r, "user@example.com", 1000)
	content := strings.Repeat("a", 65)
	q := dialogue.Request{
		Method: http.MethodPost, Target: "/api/content", Body: content,
		Header: []string{
			"Authorization: Bearer " + key, "X-Content-Hash: " + storage.SumCID([]byte(content)).String(),
			"X-Retention-Days: 30", "Idempotency-Key: one",
		},
	}
	first := q
	first.Header = append([]string{"Expect: 100-continue"}, q.Header...)
	conn := r.Dial(t, false)
	head, wire := first.Encode()
	if _, err := io.WriteString(conn, head); err != nil {
		t.Fatal(err)
	}
	in := bufio.NewReader(conn)
	if a, err := dialogue.ReadResponse(in, first.Method); err != nil || a.Status != http.StatusContinue {
		t.Fatal(a.Status, err)
	}
	// The node has asked for the body, so the key is in use.
	a := r.Send(t, q)
	if a.Status != http.StatusConflict || a.JSONMember(t, "code") != "idempotency_in_progress" || a.Header.Get("Retry-After") != "1" {
		t.Errorf("%d %s", a.Status, a.Body)
	}
	if _, err := io.WriteString(conn, wire); err != nil {
		t.Fatal(err)
	}
	a, err := dialogue.ReadResponse(in, first.Method)
	if err != nil || a.Status != http.StatusOK {
		t.Fatal(a.Status, err, string(a.Body))
	}
	r.CheckResponse(t, first, a)
	if again := r.Send(t, q); again.Status != http.StatusOK || again.Header.Get("Idempotency-Replayed") != "true" || string(again.Body) != string(a.Body) {
		t.Errorf("%d %s, want %s replayed", again.Status, again.Body, a.Body)
	}
}
