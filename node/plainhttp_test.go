package node

import (
	"strings"
	"testing"

	"ringbin/node/health"
)

func TestPlainHTTPOptions(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		cfg     Config
		refusal string
	}{
		{Config{PlainHTTP: true}, ""},
		{Config{PlainHTTP: true, S3: ":9000", PasteBaseURL: "http://nas:8080"}, ""},
		{Config{}, "for HTTPS, give tls-cert"},
		{Config{}, "set plain-http"},
		{Config{PlainHTTP: true, TLSCert: "cert.pem", TLSKey: "key.pem"}, "contradicts tls-cert"},
		{Config{PlainHTTP: true, BehindTLS: true}, "contradicts behind-tls"},
		{Config{PlainHTTP: true, TrustedProxies: health.LoopbackNetworks}, "contradicts trusted-proxies"},
		{Config{PlainHTTP: true, PasteBaseURL: "HTTPS://nas"}, "contradicts an https URL in paste-base-url"},
	} {
		tt.cfg.HTTP, tt.cfg.RPC, tt.cfg.Gossip = ":8080", "127.0.0.1:8081", "127.0.0.1:8082"

		err := tt.cfg.withDefaults().validate()
		if (err == nil) != (tt.refusal == "") || err != nil && !strings.Contains(err.Error(), tt.refusal) {
			t.Errorf("got %v, want %q", err, tt.refusal)
		}
	}
}
