package health

import (
	"testing"
	"time"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

// TestCertificateReasons checks which certificates health reports, with the machine and the file.
func TestCertificateReasons(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)
	status := func(days int, file, fault string) peer.Status {
		return peer.Status{Name: "b", CertificateExpires: now.AddDate(0, 0, days).UnixMilli(), CertificateFile: file, CertificateFault: fault}
	}
	for name, c := range map[string]struct {
		is   peer.Status
		want map[string]string
	}{
		"plain HTTP": {peer.Status{Name: "b"}, nil},
		"ends later": {status(14, "/c.pem", ""), nil},
		"ends soon":  {status(13, "/c.pem", ""), map[string]string{CodeCertificate: "b: /c.pem ends at 2026-05-14T00:00:00Z"}},
		"ends now":   {status(0, "/c.pem", ""), map[string]string{CodeCertificate: "b: /c.pem expired at 2026-05-01T00:00:00Z"}},
		"a wrong key": {status(90, "/c.pem", "no such key"), map[string]string{
			CodeCertFiles: "b: /c.pem can't be used (no such key), and the old certificate is valid until 2026-07-30T00:00:00Z",
		}},
	} {
		got := map[string]string{}
		for _, r := range CertificateReasons(map[storage.NodeID]peer.Status{"a": {}, "b": c.is}, now) {
			got[r.Code] = r.Text
			if r.Count != 1 {
				t.Errorf("%s: count %d", name, r.Count)
			}
		}
		if len(got) != len(c.want) {
			t.Errorf("%s: %v", name, got)
		}
		for code, text := range c.want {
			if got[code] != text {
				t.Errorf("%s: %s is %q, want %q", name, code, got[code], text)
			}
		}
	}
}
