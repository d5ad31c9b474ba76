package node

import (
	"testing"

	"ringbin/node/service/accounts"
	"ringbin/storage"
)

func TestMailConfig(t *testing.T) {
	t.Parallel()
	good := Config{HTTP: "127.0.0.1:1", RPC: "127.0.0.1:2", Gossip: "127.0.0.1:3"}
	for _, c := range []struct {
		name  string
		with  func(c *Config)
		field string // that the error names; "": no error
	}{
		{"no mail", func(*Config) {}, ""},
		{"mail", func(c *Config) {
			c.PasteBaseURL, c.SMTP = "https://p.example/x", accounts.SMTPConfig{Host: "h", From: "a@b"}
		}, ""},
		{"mail without a base URL", func(c *Config) { c.SMTP = accounts.SMTPConfig{Host: "h", From: "a@b"} }, "paste-base-url"},
		{"mail from nobody", func(c *Config) { c.PasteBaseURL, c.SMTP = "https://p.example", accounts.SMTPConfig{Host: "h"} }, "smtp-from"},
		{"some other TLS", func(c *Config) {
			c.PasteBaseURL, c.SMTP = "https://p.example", accounts.SMTPConfig{Host: "h", From: "a@b", TLS: "ssl3"}
		}, "smtp-tls"},
		{"a relative base URL", func(c *Config) { c.PasteBaseURL = "/p" }, "paste-base-url"},
		{"a base URL with a query", func(c *Config) { c.PasteBaseURL = "https://p.example/?a" }, "paste-base-url"},
	} {
		cfg := good
		c.with(&cfg)
		err := cfg.validate()
		e, _ := err.(*storage.Error) //nolint:errorlint // it comes bare, or nil
		if (err == nil) != (c.field == "") || e != nil && e.Field != c.field {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
