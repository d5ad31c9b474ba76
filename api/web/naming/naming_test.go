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
		long + ".tar.gz": strings.Repeat("ü", 124) + ".tar.gz",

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

func TestNamesKeepTheirJoiners(t *testing.T) {
	t.Parallel()
	const scotland = "🏴\U000e0067\U000e0062\U000e0073\U000e0063\U000e0074\U000e007f"
	for _, name := range []string{
		"نامه\u200cها.txt", "PDF\u200cها.zip", "ශ්\u200dරී.txt", "അവന്\u200d.txt", "👩\u200d👩\u200d👧.png", "🏳\ufe0f\u200d🌈.png", "葛\U000e0100.txt", scotland + ".png",
	} {
		if got, title := cleanFilename(name), CleanTitle(name); got != name || title != name {
			t.Errorf("%+q becomes the name %+q and the title %+q", name, got, title)
		}
	}
	for in, want := range map[string]string{
		"a\u200db": "ab", "\u200cها": "ها", "é\u200d.exe": "é.exe", "ه\u202e\u200c\u200d\u200cا": "ه\u200cا", "a\U000e0067\U000e007f": "a", "🏴\U000e0067": "🏴",
		strings.Repeat("ه", 126) + "\u200cاا": strings.Repeat("ه", 126),
	} {
		if got := cleanFilename(in); got != want {
			t.Errorf("%+q becomes %+q, want %+q", in, got, want)
		}
	}
}

func TestEncodings(t *testing.T) {
	t.Parallel()
	valid, damaged := Encoding{UTF8: true}, Encoding{Charset: "utf-8"}
	start := "Köln" + strings.Repeat(" ", 1024) // decides if nothing is declared
	for _, tt := range []struct {
		content, declared string
		want              Encoding
		shown             string
	}{
		{start + "\xff.", "", damaged, start + "\ufffd."},
		{"Köln \xf0\x9f\x98", "", damaged, "Köln "},
		{"\x1b]0;\x07\x01 " + start + "\xff.", "", damaged, "\x1b]0;\x07\x01 " + start + "\ufffd."},
		{"\ufeffKöln \xff.", "iso-8859-1", damaged, "Köln \ufffd."},
		{"ö \xff.", "iso-8859-1", Encoding{Charset: "iso-8859-1"}, "Ã¶ ÿ."},
		{"ö \xff.", "", Encoding{}, "Ã¶ ÿ."},
		{"\xff\xfeh\x00i\x00", "", Encoding{}, "hi"},
		{"h\x00i\x00", "utf-16le", Encoding{Charset: "utf-16le"}, "hi"},
		{"h\x00i\x00", "", Encoding{}, ""},
		{"a \xff.", "UTF8", damaged, "a \ufffd."},
		{"<meta charset=koi8-r> caf\xe9.", "", Encoding{}, "<meta charset=koi8-r> café."},
		{"caf\xe9", "", Encoding{}, "café"},
		{"caf\xe9", "no-such-charset", Encoding{Charset: "no-such-charset"}, ""},
		{"Grüße", "iso-8859-1", valid, "Grüße"},
		{"plain", "utf-16", valid, "plain"},
		{"\xcf\xf0\xe8", "Windows-1251", Encoding{Charset: "windows-1251"}, "При"},
		{"\xc4\xe3\xba\xc3", "GBK", Encoding{Charset: "gbk"}, "你好"},
		{"\x1b$BF|K\\\x1b(B", "iso-2022-jp", Encoding{Charset: "iso-2022-jp"}, "日本"},
		{"\x1f\x04\x40\x04\n\x00", "utf-16le", Encoding{Charset: "utf-16le"}, "Пр\n"},
		{"\xfe\xff\x00h\x00i", "utf-16", Encoding{Charset: "utf-16be"}, "hi"},
		{"\x89PNG\r\n\x1a\n\x00\x00\x00\rIHDR", "utf-8", Encoding{}, ""},
		{"\x89PNG\r\n\x1a\n\x00\x00\x00\rIHDR", "utf-16", Encoding{}, ""},
	} {
		var read UTF8
		for i := range len(tt.content) {
			read.Write([]byte{tt.content[i]})
		}
		if got := DetectEncoding(&read, []byte(tt.content), tt.declared); got != tt.want {
			t.Errorf("%q as %q is %+v, want %+v", tt.content, tt.declared, got, tt.want)
		}
		if got := Preview([]byte(tt.content), tt.declared, false); string(got) != tt.shown {
			t.Errorf("%q as %q is shown as %q, want %q", tt.content, tt.declared, got, tt.shown)
		}
	}
	if got := Preview([]byte("caf\xc3"), "", true); string(got) != "caf" {
		t.Errorf("a preview that cuts its only umlaut is %q", got)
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
		if len(extension) > extensionMax || strings.Trim(strings.TrimPrefix(extension, "tar."), "abcdefghijklmnopqrstuvwxyz0123456789") != "" || cleanExtension(extension) != extension {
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
		{names{"-", "b/c.tar.gz"}, nil, "x", Description{"c.tar.gz", "tar.gz", "text/plain"}},
		{names{"v1.2.TAR.Zst"}, nil, "x", Description{"v1.2.TAR.Zst", "tar.zst", "text/plain"}},
		{names{"guitar.gz"}, nil, "x", Description{"guitar.gz", "gz", "text/plain"}},
		{names{"tar.gz"}, nil, "x", Description{"tar.gz", "gz", "text/plain"}},
		{names{"a.tar.txt"}, nil, "x", Description{"a.tar.txt", "txt", "text/plain"}},
		{names{".bashrc"}, nil, "x", Description{".bashrc", "txt", "text/plain"}},
		{names{"a.py"}, names{"..", ".RB!"}, "x", Description{"a.py", "rb", "text/plain"}},
		{names{"a.日本"}, nil, "x", Description{"a.日本", "txt", "text/plain"}},
		{nil, names{"tar.gz"}, "x", Description{"paste.tar.gz", "tar.gz", "text/plain"}},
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
		if got := DeriveNameAndType(tt.names, tt.extensions, []byte(head), DetectEncoding(&read, []byte(head), "")); got != tt.want {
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
		if got := ToUTF8([]byte(sent), ""); string(got) != want {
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
