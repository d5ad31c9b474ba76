package paste69

import (
	"strings"
	"testing"

	"ringbin/api/web/fields"
)

const (
	xmlType     = "application/xml"
	curlType    = "application/x-www-form-urlencoded"
	privateXML  = "<paste><content>x</content><private>true</private></paste>"
	privateJSON = `{"content":"x","private":true}`
)

func TestFaultyFieldsAreNotPublished(t *testing.T) {
	t.Parallel()
	withContent := func(content string) string { return strings.Replace(privateXML, "x", content, 1) }
	withFirst := func(child string) string { return strings.Replace(privateXML, "<content>", child+"<content>", 1) }
	long := strings.Repeat("x", 70_000)

	for _, tt := range []struct{ contentType, body, advice string }{
		{xmlType, "<paste><private>true</private>\n<content>a & b</content></paste>", "line 2"},
		{xmlType, "<paste><content>a & b</content></paste>", "&amp;"},
		{xmlType, "<paste><url>http://example.org/?a&b</url><private>true</private></paste>", "&amp;"},
		{xmlType, withContent("a&nbsp;b"), "&amp;"},
		{xmlType, withContent("\x1b[0m"), "control characters"},
		{xmlType, withContent("<b>a</b> if a<b then"), "only text"},
		{xmlType, withContent("#include <stdio.h>"), "&lt;"},
		{xmlType, withContent("a <!-- b"), "&lt;"},
		{xmlType, withContent(long + "&"), "&amp;"},
		{xmlType, withContent(strings.Repeat("x", fields.XMLMax)), "1 MiB"},
		{xmlType, "<r><title>t</title><content>" + strings.Repeat("x", fields.XMLMax) + "</content><private>true</private></r>", "1 MiB"},
		{xmlType, `<?xml version="1.1"?>` + privateXML, "XML 1.0"},
		{xmlType, "<!DOCTYPE paste>" + privateXML, "DOCTYPE"},
		{xmlType, `<!DOCTYPE r [<!ENTITY b "c">]><r><content>&b;</content></r>`, "DOCTYPE"},
		{xmlType, "<r>t<content>x</content></r>", "only text"},
		{xmlType, "<r><content>x</content>", "Close every element"},
		{xmlType, "<r><title>t</title><content>x", "Close every element"},
		{xmlType, "<r><title>t</title><content>x</content><priv", "Close every element"},
		{xmlType, "<r><content>x</content>" + strings.Repeat("<a/>", fields.XMLMax/4) + "<private>true</private></r>", "1 MiB"},
		{xmlType, "<r><title>t</title><url>http://example.org/</url><private>true</private></r>", "unknown or repeated"},
		{xmlType, "<r><private>true</privat><content>x</content></r>", "Close every element"},
		{xmlType, "<content>x</content><private>true</private>", "one root"},
		{xmlType, "<p:r><p:content>x</p:content><p:private>true</p:private></p:r>", "prefix"},
		{xmlType, "<R><Content>x</Content><Private>true</Private></R>", "unknown or repeated"},
		{xmlType, "<r><content>x</content><api_key>k</api_key></r>", textAPIKey},
		{xmlType, withFirst("<title>t</title>"), "unknown or repeated"},
		{xmlType, withFirst("<content>y</content>"), "unknown or repeated"},
		{xmlType, inUTF16(privateXML), "byte order mark"},
		{xmlType, inUTF16("\ufeff" + withContent("&")), "&amp;"},
		{curlType, privateXML, "Content-Type"},
		{"text/plain", withContent(long), "Content-Type"},
		{"", privateXML, "Content-Type"},
		{"", `{"title":"t","content":"x","private":true}`, "Content-Type"},
		{"", strings.Replace(privateJSON, "x", strings.Repeat("x", jsonTestMax), 1), "Content-Type"},
		{"", strings.Replace(privateJSON, "x", "a\nb", 1), "malformed"},
		{curlType, strings.Replace(privateJSON, "x", `say "hi"`, 1), "malformed"},
		{curlType, strings.Replace(privateJSON, "x", "caf\xe9", 1), "UTF-8"},
		{curlType, inUTF16("\ufeff" + privateJSON), "Content-Type"},
		{"text/plain", strings.Repeat(" ", 100) + privateJSON, "Content-Type"},
	} {
		got := take(t, sent{contentType: tt.contentType, body: tt.body}, whole)
		if !strings.Contains(got.Fault, tt.advice) {
			t.Errorf("%.90q as %q: the fault is %q, want %q", tt.body, tt.contentType, got.Fault, tt.advice)
		}
	}
}

func TestUnusualXMLFieldsAreRead(t *testing.T) {
	t.Parallel()
	for _, body := range []string{
		"<!--" + strings.Repeat("<a>", 30_000) + "-->" + privateXML,
		strings.ReplaceAll(privateXML, "paste", "запись"),
		"<r" + strings.Repeat(` a="/>"`, 70) + "><content>x</content><private><![CDATA[true]]></private></r>",
	} {
		if got := take(t, sent{contentType: xmlType, body: body}, whole); got.Content != "x" || !got.Private {
			t.Errorf("%.90q gives %.90q, private %t, %q", body, got.Content, got.Private, got.Fault)
		}
	}
}

func TestOrdinaryDocumentsAreFiles(t *testing.T) {
	t.Parallel()
	for _, body := range []string{
		"<entry><content>" + strings.Repeat("x", fields.XMLMax/2) + "</content><id>1</id></entry>",
		"<feed><title>t</title>" + strings.Repeat("<entry><content>x</content></entry>", fields.XMLMax/30) + "</feed>",
		"<feed><entry><content>x</content><private>true</private></entry></feed>",
		"<content><item>x</item></content>",
		"<urlset><url><loc>x</loc></url></urlset>",
		"<datasource><url>jdbc:x</url><user>u</user><password>p</password></datasource>",
		"<note><title>t</title><content>x</content><private>false</private></note>",
		"<doc><example><![CDATA[" + privateXML + "]]></example></doc>",
		`<?xml version="1.1"?><!DOCTYPE log><log><e>a & b`,
		inUTF16("<log><e>x</e></log>"),
		`{"content":"x","private":false}` + "\n" + `{"content":"y"}`,
		`{"name": "app", "private": true, /* comment */ "content": "x"}`,
	} {
		for _, contentType := range []string{xmlType, curlType, ""} {
			if got := take(t, sent{contentType: contentType, body: body}, whole); got.Content != body {
				t.Errorf("%.90q as %q gives %.90q, %q", body, contentType, got.Content, got.Fault)
			}
		}
	}
}
