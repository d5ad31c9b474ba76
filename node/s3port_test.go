package node

import "testing"

// TestS3PortOptions checks that the S3 port has the public port's rule for plain HTTP, and an address of its own.
func TestS3PortOptions(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		addr      string
		behindTLS bool
		ok        bool
	}{
		{"", false, true},
		{"127.0.0.1:9000", false, true},
		{":9000", true, true},
		{":9000", false, false},
		{"9000", true, false},
		{"127.0.0.1:8080", false, false},
	} {
		cfg := Config{HTTP: "127.0.0.1:8080", RPC: "127.0.0.1:8081", Gossip: "127.0.0.1:8082", S3: tt.addr, BehindTLS: tt.behindTLS}
		err := cfg.withDefaults().validate()
		if err == nil {
			err = cfg.checkPortConflicts()
		}
		if (err == nil) != tt.ok {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}
