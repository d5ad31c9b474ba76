package node

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

func TestWhenAQuorumKeepsRunning(t *testing.T) {
	t.Parallel()
	type phases = map[storage.NodeID]peer.StopPhase
	voters := []storage.NodeID{"self", "b", "c"}
	for name, c := range map[string]struct {
		others phases
		want   bool
	}{
		"both run":                  {phases{"b": peer.NotStopping, "c": peer.NotStopping}, true},
		"one is down":               {phases{"b": peer.NotStopping}, false},
		"one stops too":             {phases{"b": peer.NotStopping, "c": peer.StopPending}, false},
		"one is about to exit":      {phases{"b": peer.NotStopping, "c": peer.StopFinished}, false},
		"a non-voter does not help": {phases{"b": peer.NotStopping, "d": peer.NotStopping}, false},
	} {
		if got := isRunningQuorum(voters, c.others); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestStoppingNodeServesOnlyBackups(t *testing.T) {
	t.Parallel()
	h := onlyBackupRoutes(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for _, c := range []struct {
		method, path string
		served       bool
	}{
		{http.MethodGet, "/api/admin/backup/log", true},
		{http.MethodGet, "/api/admin/backup/blobs/x", true},
		{http.MethodPost, "/api/admin/backup/bundle", true},
		{http.MethodPost, "/api/admin/backup/progress", true},
		{http.MethodPost, "/api/admin/backup/takeover", false},
		{http.MethodPut, "/api/admin/backup/log", false},
		{http.MethodPost, "/api/admin/accounts", false},
		{http.MethodGet, "/burning-paste", false},
		{http.MethodPost, "/bucket/api/admin/backup/progress", false},
	} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), c.method, c.path, nil))
		if (w.Code == http.StatusOK) != c.served {
			t.Errorf("%s %s: %d", c.method, c.path, w.Code)
		}
	}
}
