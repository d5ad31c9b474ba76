package naming

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestCleanName(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("ü", 200)
	for in, want := range map[string]string{
		"a.txt": "a.txt", "/etc/passwd": "passwd", `C:\dir\a.txt`: "a.txt", "../../x": "x", `..\x`: "x", "dir/": "",
		"": "", "-": "", ".": "", "..": "", "...": "", " . ": "", "- .": "", ".bashrc": ".bashrc", " a": " a", "a. . ": "a",
		"a\x00b\x7f\u0085.c": "ab.c", "caf\xe9.txt": "café.txt", "evil\u202egpj.exe": "evilgpj.exe", "z\u200b\u200d\ufeff\u2060.c": "z.c",
		"\u2066x\u2069": "x", "a\nb": "ab", "a\u2028b": "ab", "naïve 文件.md": "naïve 文件.md", "a\u00a0": "a",
		long + ".tar.gz": strings.Repeat("ü", 126) + ".gz",

		long + "." + strings.Repeat("e", 20): strings.Repeat("ü", 127),

		strings.Repeat("a", 300): strings.Repeat("a", 255),

		strings.Repeat("a", 254) + ". b": strings.Repeat("a", 252) + ". b",

		strings.Repeat("a", 250) + " ..  " + "b" + strings.Repeat("c", 40): strings.Repeat("a", 250),
	} {
		if got := cleanFilename(in); got != want {
			t.Errorf("cleanFilename(%q) = %q, want %q", in, got, want)
		}
	}
}

func FuzzCleanName(f *testing.F) {
	for _, s := range []string{"a.txt", "../..", "\u202e\xff", strings.Repeat("é.", 200), " . .", "-", strings.Repeat("a", 300) + " .b"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, in string) {
		name := cleanFilename(in)
		switch {
		case len(name) > nameMax, !utf8.ValidString(name), strings.ContainsAny(name, "/\\\x00\n\r\u202e\u200b"),
			name == "-", strings.HasSuffix(name, "."), strings.HasSuffix(name, " "):
			t.Fatalf("cleanFilename(%q) = %q", in, name)
		case cleanFilename(name) != name:
			t.Fatalf("cleaning %q again gives %q", name, cleanFilename(name))
		}
		extension := cleanExtension(in)
		if len(extension) > extensionMax || strings.Trim(extension, "abcdefghijklmnopqrstuvwxyz0123456789") != "" || cleanExtension(extension) != extension {
			t.Fatalf("cleanExtension(%q) = %q", in, extension)
		}
	})
}

func TestDescribe(t *testing.T) {
	t.Parallel()
	const png = "\x89PNG\r\n\x1a\n\x00\x00\x00\rIHDR"
	type names = []string
	tests := []struct {
		names, extensions names
		head              string
		want              Description
	}{
		{nil, nil, "hello", Description{"paste.txt", "txt", "text/plain"}},
		{nil, nil, png, Description{"paste.png", "png", "image/png"}},
		{nil, nil, "\x00\x01\x02", Description{"paste", "", "application/octet-stream"}},
		{names{"f"}, nil, "\x00\x01\x02", Description{"f", "", "application/octet-stream"}},
		{names{"f.BIN"}, nil, "\x00\x01\x02", Description{"f.BIN", "bin", "application/octet-stream"}},
		{names{"-", "b/c.tar.gz"}, nil, "x", Description{"c.tar.gz", "gz", "text/plain"}},
		{names{".bashrc"}, nil, "x", Description{".bashrc", "txt", "text/plain"}},
		{names{"a.py"}, names{"..", ".RB!"}, "x", Description{"a.py", "rb", "text/plain"}},
		{names{"a.日本"}, nil, "x", Description{"a.日本", "txt", "text/plain"}},
		{nil, names{"tar.gz"}, "x", Description{"paste.targz", "targz", "text/plain"}},
		{nil, names{strings.Repeat("a", 20)}, "x", Description{"paste." + strings.Repeat("a", 16), strings.Repeat("a", 16), "text/plain"}},
		{names{"README.MD"}, nil, "# hello", Description{"README.MD", "md", "text/markdown"}},
		{names{"r"}, names{"markdown"}, "<h1>x</h1>", Description{"r", "markdown", "text/markdown"}},
		{names{"r.md"}, nil, png, Description{"r.md", "md", "image/png"}},
		{nil, nil, "# hello\n\n* no markdown by its first line", Description{"paste.txt", "txt", "text/plain"}},
		{nil, nil, `{"a":1}`, Description{"paste.json", "json", "application/json"}},
		{names{"a.txt"}, nil, "<!DOCTYPE html><html>", Description{"a.txt", "txt", "text/html"}},
		{nil, nil, "caf\xe9 in Latin-1", Description{"paste.txt", "txt", "text/plain"}},
		{nil, nil, `{"a":["` + strings.Repeat(`x","`, 2000), Description{"paste.json", "json", "application/json"}},
		{names{"a.csv"}, nil, "MZ1001,12,blue\n", Description{"a.csv", "csv", "text/plain"}},
		{nil, nil, "FWS counts of this week", Description{"paste.txt", "txt", "text/plain"}},
		{names{"build.log"}, nil, "\x1b]0;build\x07step 1 ok\n", Description{"build.log", "log", "text/plain"}},
		{names{"man.txt"}, nil, "N\bNA\bAM\bME\bE\n", Description{"man.txt", "txt", "text/plain"}},
		{nil, nil, "%PDF-1.4\n%%EOF", Description{"paste.pdf", "pdf", "application/pdf"}},
	}
	for _, tt := range tests {
		head := tt.head[:min(len(tt.head), sniffMax)]
		var read UTF8
		read.Write([]byte(tt.head))
		if got := DeriveNameAndType(tt.names, tt.extensions, []byte(head), IsText(&read, []byte(head))); got != tt.want {
			t.Errorf("describe(%q, %q, %.20q) = %+v, want %+v", tt.names, tt.extensions, tt.head, got, tt.want)
		}
	}
}

func TestReadable(t *testing.T) {
	t.Parallel()
	const want = "Grüße, 3 €"
	for name, sent := range map[string]string{
		"UTF-8": want, "UTF-8 with a mark": "\ufeff" + want, "Windows": "Gr\xfc\xdfe, 3 \x80",
		"UTF-16": "\xff\xfeG\x00r\x00\xfc\x00\xdf\x00e\x00,\x00 \x003\x00 \x00\xac\x20",
	} {
		if got := ToUTF8([]byte(sent)); string(got) != want {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func FuzzUTF8(f *testing.F) {
	f.Add([]byte("é€\U0001f600"), uint8(1))
	f.Add([]byte("\xe2\x82"), uint8(2))
	f.Add([]byte("a\xed\xa0\x80"), uint8(3))
	f.Add([]byte("\xf0\x9f\x98\x80\xff"), uint8(4))
	f.Fuzz(func(t *testing.T, b []byte, size uint8) {
		var u UTF8
		step := int(size%9) + 1
		for i := 0; i < len(b); i += step {
			u.Write(b[i:min(i+step, len(b))])
		}
		if u.Valid() != utf8.Valid(b) {
			t.Fatalf("%q in chunks of %d is valid: %v", b, step, u.Valid())
		}
	})
}
