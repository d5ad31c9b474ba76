package encrypted

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"
)

// The vectors are also read by the test of the script, in package api. They never change: pastes of released
// versions stay readable.
func TestVectors(t *testing.T) {
	t.Parallel()
	b, err := os.ReadFile("testdata/vectors.json")
	if err != nil {
		t.Fatal(err)
	}
	var vectors []struct {
		About, Text, Key, Name, Error string
		Content                       []byte
	}
	if err := json.Unmarshal(b, &vectors); err != nil || len(vectors) == 0 {
		t.Fatal(len(vectors), err)
	}
	refusals := map[string]error{"": nil, "key": ErrKey, "version": ErrVersion}
	for _, v := range vectors {
		name, content, err := Open([]byte(v.Text), v.Key)
		if !errors.Is(err, refusals[v.Error]) || name != v.Name || !bytes.Equal(content, v.Content) {
			t.Errorf("%s: %q %q %v", v.About, name, content, err)
		}
		if !IsEncrypted([]byte(v.Text)) {
			t.Errorf("%s: not recognized", v.About)
		}
	}
}

// Each encrypted paste can be decrypted, unless somebody has changed its text.
func FuzzSeal(f *testing.F) {
	f.Add("notes.txt", []byte("hello"), uint(20), byte(1))
	f.Add("", []byte{}, uint(0), byte(0))
	f.Add("a\x00b", []byte{0, 255, '\n'}, uint(60), byte(32))
	f.Fuzz(func(t *testing.T, name string, content []byte, at uint, change byte) {
		text, key := Seal(name, content)
		gotName, got, err := Open(append(text, '\n'), key)
		if err != nil || gotName != strings.ReplaceAll(name, "\x00", "") || !bytes.Equal(got, content) {
			t.Fatalf("%q %q %v", gotName, got, err)
		}
		changed := bytes.Clone(text)
		changed[at%uint(len(text))] ^= change
		if _, got, err := Open(changed, key); err == nil && !bytes.Equal(got, content) {
			t.Errorf("a changed text gives %q", got)
		}
		if _, _, err := Open(content, name); err == nil {
			t.Errorf("%q is decrypted with %q", content, name)
		}
		if _, _, err := Open(text, name); err == nil {
			t.Errorf("the key is %q", name)
		}
	})
}
