package web

import "testing"

func TestAttachment(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"a.txt":         `attachment; filename="a.txt"; filename*=UTF-8''a.txt`,
		`q"b\s.txt`:     `attachment; filename="q\"b\\s.txt"; filename*=UTF-8''q%22b%5Cs.txt`,
		"naïve 日.txt":   `attachment; filename="na_ve _.txt"; filename*=UTF-8''na%C3%AFve%20%E6%97%A5.txt`,
		"a\r\nX: b.txt": `attachment; filename="a__X: b.txt"; filename*=UTF-8''a%0D%0AX%3A%20b.txt`,
		"100%'*().txt":  `attachment; filename="100%'*().txt"; filename*=UTF-8''100%25%27%2A%28%29.txt`,
	} {
		if got := AttachmentDisposition(name); got != want {
			t.Errorf("%q\n%s, want\n%s", name, got, want)
		}
	}
}
