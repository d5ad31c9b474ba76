package httpserver

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
)

// TestClientLog checks that a client can't fill the log with one request, and that keys in
// its texts are masked. Everything else stays as it is.
func TestClientLog(t *testing.T) {
	t.Parallel()
	long, random := strings.Repeat("é", 15_000), strings.Repeat("Ab3", 20)
	for _, c := range []struct{ key, text, want string }{
		{"path", "/notes/pw_list.txt", "/notes/pw_list.txt"},
		{"path", "/" + long, "/" + strings.Repeat("é", 49) + "... (30001 bytes) ..." + strings.Repeat("é", 50)},
		{"path", "/hb_live_" + random + "/x", "/[key]/x"},
		{"path", "/p69_" + random + ".txt?pw_" + random, "/[key].txt?[key]"},
		{"path", "/$2b$10$" + random + "./", "/[key]"},
		{"path", "/rb_admin_" + random, "/[key]"},
		{StackKey, long, long},
	} {
		var out bytes.Buffer
		log := SanitizingLogger(slog.New(slog.NewTextHandler(&out, nil)))
		log.Info("request", c.key, c.text, "status", 200)
		if want := slog.String(c.key, c.want); !strings.Contains(out.String(), quoted(want)) || !strings.Contains(out.String(), "status=200") {
			t.Errorf("%.100s: logged %.300s", c.text, out.String())
		}
		if c.key == StackKey {
			continue
		}
		out.Reset()
		log.With(c.key, c.text).WithGroup("g").Info(c.text, "err", errors.New(c.text)) //nolint:sloglint // as the log of net/http
		_, value, _ := strings.Cut(quoted(slog.String("any", c.want)), "=")
		if n := strings.Count(out.String(), "="+value); n != 3 {
			t.Errorf("%.100s: logged %d times in %.900s", c.text, n, out.String())
		}
	}
}

// quoted returns an attribute as it is in the log.
func quoted(a slog.Attr) string {
	var out bytes.Buffer
	slog.New(slog.NewTextHandler(&out, nil)).Info("", a)
	_, text, _ := strings.Cut(out.String(), "msg=\"\" ")
	return strings.TrimSpace(text)
}
