package cli

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"

	"github.com/spf13/cobra"
)

func TestEscapeControls(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"a\tb\r\nc\n": "a\tb\r\nc\n",
		"\u00e9\u00a0\u05d0 \U0001f469\u200d\U0001f4bb": "\u00e9\u00a0\u05d0 \U0001f469\u200d\U0001f4bb",
		"\x1b]52;c;x\a":            `\u001b]52;c;x\u0007`,
		"a\rb\b\x00\x7f":           `a\u000db\u0008\u0000\u007f`,
		"\u009b\u0085\x9b\xc2":     `\u009b\u0085\x9b\xc2`,
		"\u202e\u2066\u061c\u2028": `\u202e\u2066\u061c\u2028`,
	} {
		if got := string(escapeControls([]byte(text))); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestEscapedJSONKeepsItsMeaning(t *testing.T) {
	t.Parallel()
	const text = "\\\u009b\x7f\x1b\u202e\n"
	document, err := json.Marshal(text)
	if err != nil {
		t.Fatal(err)
	}
	var got string
	if err := json.Unmarshal(escapeControls(document), &got); err != nil || got != text {
		t.Errorf("got %q, want %q: %v", got, text, err)
	}
}

// escapingBuffer is a [terminalWriter] without a terminal.
type escapingBuffer struct{ shown []byte }

func (b *escapingBuffer) Write(p []byte) (int, error) {
	b.shown = append(b.shown, escapeControls(p)...)
	return len(p), nil
}

func TestStreamsAreEscapedAsAWhole(t *testing.T) {
	t.Parallel()
	text := []byte("\u00e9\r\n\U0001f469\u009b\r\u202e\xe2\x80")
	for size := 1; size <= len(text); size++ {
		var screen escapingBuffer
		w := &CharacterWriter{Terminal: &screen}
		for part := range slices.Chunk(text, size) {
			_, _ = w.Write(part) // a buffer never fails
		}
		if err := w.Flush(); err != nil || !bytes.Equal(screen.shown, escapeControls(text)) {
			t.Errorf("in parts of %d bytes: %q, %v", size, screen.shown, err)
		}
	}
}

func TestCompletionsAreText(t *testing.T) {
	t.Parallel()
	found := []cobra.Completion{"plain", "typed\tbefore", "a\u202e@x\tuser_1", "user_1\ta\u202e@x"}
	want := []cobra.Completion{"plain", "user_1\t" + `a\u202e@x`}
	if got := usableCompletions(found, []string{"typed"}); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
