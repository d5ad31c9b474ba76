package backup

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding/unicode"

	"ringbin/storage"
)

func fileWith(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// asSaved returns a text in the forms in which editors and shells save it.
func asSaved(t *testing.T, text string) map[string]string {
	t.Helper()
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(windows)
	if err != nil {
		t.Fatal(err)
	}
	return map[string]string{"clean": text, "no end of line": strings.TrimSpace(text), "BOM and CRLF": "\ufeff" + windows, "UTF-16": wide}
}

func newKey(t *testing.T) string {
	t.Helper()
	key, err := NewKey()
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func TestAddresses(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]bucketAddress{
		"s3:https://s3.example/backups":         {host: "s3.example", secure: true, name: "backups"},
		"s3:http://127.0.0.1:9000/backups/a/b/": {host: "127.0.0.1:9000", name: "backups", prefix: "a/b/"},
		"s3:http://[::1]:9000//backups//my%20a": {host: "[::1]:9000", name: "backups", prefix: "my a/"},
	} {
		if got, wrong := parseBucketAddress(address); got != want || wrong != "" {
			t.Errorf("%s: %+v %s", address, got, wrong)
		}
	}
	for address, want := range map[string]string{
		"/var/backups/s3:x":          "",
		"backups/10:00":              "",
		"./nas:backups":              "",
		"./~":                        "",
		"":                           "a directory, or",
		"backup@nas:/srv/x":          "not supported",
		"backup@nas/srv":             "not supported",
		"nas:backups":                "not supported",
		"[::1]:/srv/x":               "not supported",
		"sftp:nas:/srv/x":            "not supported",
		"b2:bucket/x":                "not supported",
		"id:hunter2@nas/x":           "not supported",
		`\\nas\backups`:              "not supported",
		" /srv/x":                    "white space",
		"~/x":                        "not expanded",
		"~backup":                    "not expanded",
		"$HOME/x":                    "not expanded",
		"s3://backups/a":             "a directory, or",
		"s3:s3.example/backups":      "a directory, or",
		"https://s3.example/backups": "a directory, or",
		"s3:https://s3.example":      "name of a bucket",
		"s3:https://id:hunter2/x@s3.example/backups": "Pass credentials",
		"s3:https://s3.example/backups?key=hunter2":  "Pass credentials",
	} {
		if got := InvalidTargetReason(address, ""); !strings.Contains(got, want) || (got == "") != (want == "") || strings.Contains(got, "hunter2") {
			t.Errorf("%s: %q", address, got)
		}
	}
}

func TestCredentialsFiles(t *testing.T) {
	t.Parallel()
	for form, text := range asSaved(t, "ID se/cr+et=\n") {
		creds, err := readCredentials(fileWith(t, text))
		if err != nil {
			t.Fatalf("%s: %v", form, err)
		}
		if v, err := creds.GetWithContext(nil); err != nil || v.AccessKeyID != "ID" || v.SecretAccessKey != "se/cr+et=" {
			t.Errorf("%s: %+v %v", form, v, err)
		}
	}
	for _, text := range []string{"", "hunter2", "ID hunter2 more", "AWS_SECRET_ACCESS_KEY=hunter2\nAWS_ACCESS_KEY_ID=ID\n"} {
		if _, err := readCredentials(fileWith(t, text)); storage.KindOf(err) != storage.KindInvalid || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestKeyFiles(t *testing.T) {
	t.Parallel()
	key := newKey(t)
	for form, text := range asSaved(t, "# created: today\n"+key+"\n") {
		if k, err := readKey(fileWith(t, text)); err != nil || k.identity.String() != key {
			t.Errorf("%s: %v", form, err)
		}
	}
	for form, text := range map[string]string{"empty": "", "cut": key[:len(key)-1], "two": key + "\n" + newKey(t)} {
		if _, err := readKey(fileWith(t, text)); storage.KindOf(err) != storage.KindInvalid || strings.Contains(err.Error(), key[20:40]) {
			t.Errorf("%s: %v", form, err)
		}
	}
}

// TestEncryptedSize checks the sizes by which a backup recognizes the files that it has.
func TestEncryptedSize(t *testing.T) {
	t.Parallel()
	k, err := readKey(fileWith(t, newKey(t)))
	if err != nil {
		t.Fatal(err)
	}
	for _, size := range []int64{0, 1, chunkBytes - 1, chunkBytes, chunkBytes + 1, 3 * chunkBytes} {
		r, err := k.encrypt(bytes.NewReader(make([]byte, size)))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.Copy(io.Discard, r); err != nil || got != k.encryptedSize(size) {
			t.Errorf("%d bytes became %d, not %d: %v", size, got, k.encryptedSize(size), err)
		}
	}
}

// TestBlobReader reads as a client of S3 does, which stops at the size.
func TestBlobReader(t *testing.T) {
	t.Parallel()
	blob := strings.Repeat("content ", 20)
	cid := storage.SumCID([]byte(blob))
	for source, good := range map[string]bool{blob: true, "C" + blob[1:]: false, blob[:100]: false} {
		r := &blobReader{r: iotest.HalfReader(strings.NewReader(source)), cid: cid, left: cid.Size(), hash: storage.NewHasher()}
		if _, err := io.ReadFull(r, make([]byte, len(blob))); (err == nil) != good || (r.err == nil) != good {
			t.Errorf("%q: %v", source, err)
		}
	}
}
