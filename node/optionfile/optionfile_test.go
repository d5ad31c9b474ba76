package optionfile

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"ringbin/cluster"
)

func fileWith(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func inUTF16(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

// savedForms returns the ways in which people save and then concatenate some files.
func savedForms(parts ...string) map[string]string {
	plain, marked := strings.Join(parts, ""), "\ufeff"+strings.Join(parts, "\ufeff")
	crlf := strings.ReplaceAll(marked, "\n", "\r\n")
	return map[string]string{
		"plain":                plain,
		"byte order marks":     marked,
		"CRLF":                 crlf,
		"CRLF converted twice": strings.ReplaceAll(plain, "\n", "\r\r\n"),
		"CR":                   strings.ReplaceAll(plain, "\n", "\r"),
		"blank lines":          "\n" + plain + " \n\t\n\n",
		"no final newline":     strings.TrimSuffix(plain, "\n"),
		"copy a+b":             crlf + "\x1a",
		"PowerShell":           inUTF16(binary.LittleEndian, crlf),
		"UTF-16, big-endian":   inUTF16(binary.BigEndian, crlf),
	}
}

func hasFault(err error, want string) bool {
	return (err != nil) == (want != "") && (err == nil || strings.Contains(err.Error(), want))
}

func TestRead(t *testing.T) {
	t.Parallel()
	secret := cluster.NewSecret() + "\n"
	wide := inUTF16(binary.LittleEndian, "\ufeff"+secret)
	for name, c := range map[string]struct{ file, text, fault string }{
		"line endings":         {file: "a\r\nb\rc\n\r\n", text: "a\nb\nc\n\n"},
		"empty":                {},
		"bytes without a mark": {file: "p\xe4", text: "p\xe4"},
		"UTF-16 in Japanese":   {file: inUTF16(binary.LittleEndian, "\ufeff# ここにおいた上の設定"), text: "# ここにおいた上の設定"},
		"UTF-16, then UTF-8":   {file: wide + "1" + secret, fault: "continues in another encoding"}, // of even length
		"UTF-8, then UTF-16":   {file: secret + wide, fault: "joined from parts"},
		"both byte orders":     {file: wide + inUTF16(binary.BigEndian, "\ufeff"+secret), fault: "continues in another encoding"},
		"a mark, then Latin-1": {file: "\ufeffp\xe4", text: "p\xe4"},
		"UTF-16, then LF":      {file: wide + "\n", fault: "continues in another encoding"},
		"UTF-16, then CRLF":    {file: inUTF16(binary.LittleEndian, "\ufeffpassword") + "\r\n", fault: "continues in another encoding"},
		"UTF-16LE, no mark":    {file: inUTF16(binary.LittleEndian, "pw"), fault: "UTF-16 without a byte order mark"},
		"UTF-16BE, no mark":    {file: inUTF16(binary.BigEndian, secret), fault: "UTF-16 without a byte order mark"},
		"UTF-16 that is cut":   {file: wide[:9], fault: "cut off"},
		"UTF-32":               {file: "\xff\xfe\x00\x00p\x00\x00\x00", fault: "UTF-32"},
		"too large":            {file: strings.Repeat("x", sizeMax+1), fault: "larger than 1 MiB"},
	} {
		if text, err := Read(fileWith(t, "file", c.file)); text != c.text || !hasFault(err, c.fault) {
			t.Errorf("%s: got %q, %v; want %q, %q", name, text, err, c.text, c.fault)
		}
	}
}

func TestReadLine(t *testing.T) {
	t.Parallel()
	const password = " pass wörd "
	for name, file := range savedForms(password + "\n") {
		if got, err := ReadLine(fileWith(t, "file", file)); got != password || err != nil {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
	if _, err := ReadLine(fileWith(t, "file", "user\rpassword")); !hasFault(err, "several lines") {
		t.Errorf("two lines: %v", err)
	}
}

func TestLoadClusterSecret(t *testing.T) {
	t.Parallel()
	newer, older := "2"+cluster.NewSecret()[1:]+"\n", cluster.NewSecret()+"\n"
	files := savedForms("# rotated\n"+newer, older)
	// Released versions accept these, and skip the whole first line.
	files["a CR in a comment"] = "# was:\r3" + cluster.NewSecret()[1:] + "\n" + newer + older
	files["a NUL in a comment"] = "#\x00a\x00\n" + newer + older
	want, err := cluster.ParseTrust([]byte(newer + older))
	if err != nil {
		t.Fatal(err)
	}
	for name, file := range files {
		for _, source := range [][2]string{{file, ""}, {"", fileWith(t, "secret", file)}} {
			if got, err := LoadClusterSecret([]byte(source[0]), source[1]); err != nil || got.AdminToken() != want.AdminToken() || len(got.GossipKeys()) != 2 {
				t.Errorf("%s yields other secrets: %v", name, err)
			}
		}
	}
}
