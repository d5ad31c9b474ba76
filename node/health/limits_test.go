package health

import (
	"testing"

	"ringbin/cluster/peer"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// TestMissingLimits checks which limits health reports, and the command that sets them.
func TestMissingLimits(t *testing.T) {
	t.Parallel()
	const command = "some default limits of new clusters are not set: ringbin settings set"
	statuses := map[storage.NodeID]peer.Status{"a": {TotalBytes: 200 << 30}, "b": {TotalBytes: 100 << 30}, "c": {}}
	bounded := func(s *meta.Settings) { s.ConcurrentKey, s.ConcurrentIP = 1, 1 }
	for name, c := range map[string]struct {
		change func(*meta.Settings)
		count  int64
		text   string
	}{
		"an old cluster": {
			func(*meta.Settings) {}, 5,
			command + " anonymous_quota_bytes=10737418240 anonymous_daily_bytes=1073741824 free_quota_bytes=10737418240 concurrent_requests_key=256 concurrent_requests_ip=64",
		},
		"a new cluster":         {func(s *meta.Settings) { *s = meta.NewClusterSettings(1 << 40) }, 0, ""},
		"no anonymous uploads":  {func(s *meta.Settings) { bounded(s); s.Paste69.AnonymousUploads = false }, 1, command + " free_quota_bytes=10737418240"},
		"accounts have a quota": {func(s *meta.Settings) { bounded(s); s.QuotaBytes = 1; s.Paste69.Enabled = false }, 0, ""},
		"on purpose":            {func(s *meta.Settings) { s.UnlimitedOK = true }, 0, ""},
	} {
		s := meta.ReleasedSettings()
		c.change(&s)
		count, text := CountMissingLimits(s, statuses)
		if count != c.count || count > 0 && text != c.text {
			t.Errorf("%s: %d, %q", name, count, text)
		}
	}
}
