package audit

import (
	"encoding/json"
	"log/slog"
	"strings"
	"testing"
	"unicode"

	"ringbin/storage"
)

func TestTextStaysText(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"a\nb\r\x00", `"\`, "\x1b[2J\x7f\u009b2J", "\u202egnp.exe\u2028", "\xff\xc3", "größe 🙂 \U000e0001"} {
		quoted, err := json.Marshal(map[string]string{"key": text})
		must(t, err)
		for _, line := range []string{`{"a":1` + string(AppendFields(nil, slog.String("key", text))) + "}", string(AppendPrintable(nil, quoted))} {
			var got struct{ Key string }
			if err := json.Unmarshal([]byte(line), &got); err != nil || got.Key != string([]rune(text)) {
				t.Errorf("%q became %q: %v", text, line, err)
			}
			if strings.ContainsFunc(line, func(r rune) bool { return !unicode.IsPrint(r) }) {
				t.Errorf("%q has unprintable characters", line)
			}
		}
	}
}

func TestMaskInlineCIDs(t *testing.T) {
	t.Parallel()
	cid := func(size int) string { return storage.SumCID([]byte(strings.Repeat("s", size))).String() }
	for text, want := range map[string]string{
		"/" + cid(1) + ".txt":           "/AAAAAAAB[content].txt",
		"/api/" + cid(64) + "/metadata": "/api/AAAAAABA[content]/metadata",
		"/é/" + cid(64)[:30]:            "/é/AAAAAABA[content]",
		"/" + cid(65):                   "/" + cid(65),
		"/p/AAAAAAAA":                   "/p/AAAAAAAA",
	} {
		if got := MaskInlineCIDs(text); got != want {
			t.Errorf("%s became %s, want %s", text, got, want)
		}
	}
}
