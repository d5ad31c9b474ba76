package pages

import (
	"strings"
	"testing"

	"golang.org/x/net/html"

	"ringbin/api/site/highlight"
	"ringbin/testcluster/browser"
)

func TestViewKinds(t *testing.T) {
	t.Parallel()
	p := openPages(t)
	at := Site{Base: "https://paste.example", Now: sampleNow}
	big := strings.Repeat("x\n", highlight.LinesMax+1)
	for _, c := range []struct {
		name            string
		page            Paste
		kind            string
		numbered        bool
		colours, prompt bool
	}{
		{"text", samplePaste(at, "a.go", "text/plain", "package a\n"), "text", true, true, false},
		{"many lines", samplePaste(at, "a.go", "text/plain", big), "text", false, false, false},
		{"large", samplePaste(at, "a.go", "text/plain", "// "+strings.Repeat("x", highlight.BytesMax)), "text", true, false, false},
		{"image", samplePaste(at, "a.png", "image/png", ""), "image", false, false, false},
		{"photo of a phone", samplePaste(at, "a.heic", "image/heic", ""), "none", false, false, false},
		{"other", samplePaste(at, "a.bin", "application/octet-stream", ""), "none", false, false, false},
	} {
		v := p.renderView(t.Context(), c.page)
		if v.Kind != c.kind || v.Numbered != c.numbered || strings.Contains(string(v.Code), "<span class=\"k") != c.colours {
			t.Errorf("%s: kind %s, numbered %v, %.60s", c.name, v.Kind, v.Numbered, v.Code)
		}
	}
	private := samplePaste(at, "a.png", "image/png", "")
	private.Private, private.QueryKey = true, "p69_a&b"
	if v := p.renderView(t.Context(), private); v.Kind != "private" || v.RawURL() != "/raw/abc12345.png?api_key=p69_a%26b" {
		t.Errorf("private: %s %s", v.Kind, v.RawURL())
	}
	open := private
	open.Private = false
	if v := p.renderView(t.Context(), open); v.RawURL() != "/raw/abc12345.png" {
		t.Errorf("a public paste's link carries the key: %s", v.RawURL())
	}
	cut := samplePaste(at, "a.md", "text/markdown", "# a")
	cut.Size, cut.Rendered = TextMax+1, true
	if v := p.renderView(t.Context(), cut); v.Kind != "text" || !v.Truncated || v.Markdown {
		t.Errorf("cut Markdown: %+v", v)
	}
	converted := samplePaste(at, "a.md", "text/markdown", "# a") // from UTF-16, which has more bytes
	converted.Size, converted.Rendered = 8, true
	if v := p.renderView(t.Context(), converted); v.Kind != "rendered" || v.Truncated {
		t.Errorf("Markdown in UTF-16: kind %s, truncated %v", v.Kind, v.Truncated)
	}
	costly := samplePaste(at, "a.md", "text/markdown", strings.Repeat("**a ", 5000))
	costly.Rendered = true
	if v := p.renderView(t.Context(), costly); v.Kind != "text" || v.Code == "" {
		t.Errorf("Markdown that is not rendered is not shown as source: %s", v.Kind)
	}
}

// For any text and name, the page is sound and shows the text.
func FuzzView(f *testing.F) {
	f.Add("a.go", "text/plain", "package a // <b>")
	f.Add("a.html", "text/html", evil)
	f.Add("a.php", "text/plain", "<?php echo '<script>'; ?>\n<script>x</script>")
	f.Add("a.md", "text/markdown", "```js\n</code></pre><script>\n```")
	f.Add(evil, evil, "\r\n\x00\xff\u2028")
	p := openPages(f)
	f.Fuzz(func(t *testing.T, name, mediaType, text string) {
		page := samplePaste(Site{Base: "https://paste.example", Now: sampleNow}, name, mediaType, text)
		page.Text = []byte(text)
		v := p.renderView(t.Context(), page)
		nodes, err := html.Parse(strings.NewReader("<pre><code>" + string(v.Code) + "</code></pre>"))
		if err != nil {
			t.Fatal(err)
		}
		for _, fault := range browser.FindForbiddenMarkup(nodes, "https://paste.example") {
			t.Error(fault)
		}
		var shown strings.Builder
		for _, n := range browser.Elements(nodes) {
			if n.Data != "html" && n.Data != "head" && n.Data != "body" && n.Data != "pre" && n.Data != "code" && n.Data != "span" && n.Data != "a" {
				t.Fatalf("<%s> in the code", n.Data)
			}
			if browser.Attr(n, "class") == "tx" {
				shown.WriteString(browser.InnerText(n))
			}
		}
		if want := highlight.NormalizeText([]byte(text)); v.Numbered && shown.String() != want {
			t.Errorf("%q is shown as %q", want, shown.String())
		}
	})
}
