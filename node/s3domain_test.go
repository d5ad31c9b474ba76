package node

import "testing"

// A node warns if pages in public buckets can set cookies for the site.
func TestSiteSharingDomain(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ buckets, http, site, want string }{
		{"s3.example.com", "127.0.0.1:8080", "https://paste.example.com/p", "paste.example.com"},
		{"example-files.com", "127.0.0.1:8080", "https://example.com", ""},
		{"s3.example.co.uk", "127.0.0.1:8080", "https://paste.example.co.uk", "paste.example.co.uk"},
		{"files.co.uk", "127.0.0.1:8080", "https://paste.co.uk", ""},
		{"s3.example.com", "www.example.com:443", "", "www.example.com"},
		{"", "www.example.com:443", "https://example.com", ""},
	} {
		cfg := Config{S3Domain: c.buckets, HTTP: c.http, PasteBaseURL: c.site}
		if got := cfg.siteHostSharingS3Domain(); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

// TestS3Domain checks that the S3 API can't get the host of the site, where uploaded pages
// could act for people who are logged in.
func TestS3Domain(t *testing.T) {
	t.Parallel()
	for domain, ok := range map[string]bool{
		"": true, "s3.example.com": true, "files.example": true, "s3.localhost": true,
		"example.com": false, "www.example.com": false, "cdn.example.org": false, "node1": false, "localhost": false,
		"S3.example.com": false, "https://s3.example.com": false, "s3.example.com:443": false, "192.0.2.1": false, ".example": false, "a_b.example": false,
	} {
		cfg := Config{
			HTTP: "node1:8080", RPC: "127.0.0.1:2", Gossip: "127.0.0.1:3", BehindTLS: true, S3Domain: domain,
			PasteBaseURL: "https://WWW.example.com/p", ContentBaseURL: "https://cdn.example.org:8443",
		}
		if err := cfg.validate(); (err == nil) != ok {
			t.Errorf("%q: %v", domain, err)
		}
	}
}
