package rawjson

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

// read returns what a Reader makes of a text that arrives byte by byte.
func read(text string) (string, error) {
	got, err := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(text))))
	return string(got), err
}

func TestReader(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		text, want string
		err        error
	}{
		{" { \"a\\n\" : [ 1 , -0.5e+3 , true ] }\n", `{"a\n":[1,-0.5e+3,true]}`, nil},
		{"", "", ErrBlank},
		{" \n", "", ErrBlank},
		{`"text"`, "", ErrInvalid},
		{"[1", "", ErrInvalid},
		{"[1.]", "", ErrInvalid},
		{"[1 2]", "", ErrInvalid},
		{"[1}", "", ErrInvalid},
		{"[] []", "", ErrInvalid},
		{nested("[", "", "]", DepthMax+1), "", ErrTooDeep},
	} {
		got, err := read(tt.text)
		if !errors.Is(err, tt.err) || err == nil && got != tt.want {
			t.Errorf("%.40q: %q %v", tt.text, got, err)
		}
	}
	broken := errors.New("broken")
	if _, err := io.ReadAll(NewReader(io.MultiReader(strings.NewReader("[1,"), iotest.ErrReader(broken)))); !errors.Is(err, broken) {
		t.Errorf("a body that breaks off: %v", err)
	}
}

func TestReaderExplains(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"{\r\n \"é\": 1,\r\n \"ü\": x}": "line 3, column 7 has an unexpected 'x'",
		"[“a”]":                         "line 1, column 2 has an unexpected character",
		"[\x001\x00]\x00":               "line 1, column 2 has " + zeroByte,
		"[\"\xe9\"]":                    "line 1, column 3 has a byte that is not UTF-8",
		"[1":                            endsEarly,
	} {
		r := NewReader(iotest.OneByteReader(strings.NewReader(text)))
		if _, err := io.ReadAll(r); !errors.Is(err, ErrInvalid) || r.Explain() != want {
			t.Errorf("%q: %v, because %s", text, err, r.Explain())
		}
	}
}

// FuzzReader checks that a Reader accepts the same texts as Compact, with the same result,
// whatever pieces they arrive in.
func FuzzReader(f *testing.F) {
	for _, seed := range []string{
		`{"a" : [1, 2.0e5, "x\ny", -0, 0.1, 10E-2], "a": null}`, `[ ]`, "[\t{ } ]", `"x"`, "[1,\r\n-0.0]", `["\u00e9é\ud800", "€", "𝄞"]`, "[\"\xc0\x80\"]",
		"[\"\xed\xa0\x80\"]", "[\"\xf4\x90\x80\x80\"]", "[01]", "[-]", "[1e]", "[1e+]", "[tru]", "[truee]", "{,}", "[,]", `{"a"}`, `{"a":}`, `["\x"]`, "[\"\x7f\"]", "[\"\x1f\"]", "[1,]",
		"[\"\xe2\x82\"]", "[\"\xe2\"x]", "[1]]", "\ufeff[]", `["\u12g4"]`, `{"a":1,}`, `{1:2}`, "[false,null,true]", "[1.5.5]", "[1e5e5]",
	} {
		f.Add([]byte(seed), 1)
		f.Add([]byte(seed), 7)
	}
	f.Fuzz(func(t *testing.T, text []byte, piece int) {
		want, ok := Compact(text)
		r := NewReader(bytes.NewReader(text))
		var got []byte
		p := make([]byte, 1+piece&0xff)
		for {
			n, err := r.Read(p)
			got = append(got, p[:n]...)
			if errors.Is(err, io.EOF) {
				if !ok || !bytes.Equal(got, want) {
					t.Fatalf("%q became %q, and Compact returns %q, %t", text, got, want, ok)
				}
				return
			}
			if err != nil {
				if ok {
					t.Fatalf("%q: %v, and Compact returns %q", text, err, want)
				}
				return
			}
		}
	})
}
