package fields

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"mime/multipart"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"ringbin/storage"
)

const (
	sampleType = "multipart/form-data; boundary=b"
	sampleForm = "--b\r\nContent-Disposition: form-data; name=\"a\"\r\n\r\n1\r\n" +
		"--b\r\nContent-Disposition: form-data; name=file; filename=\"x%22.txt\"\r\nContent-Type: text/plain\r\n\r\ntwo\r\n--bx\r\n--b--\r\n"
)

type readPart struct{ name, filename, value string }

// readParts reads a form to its end or its first error. It leaves the values unread if skipValues is set.
func readParts(body io.Reader, skipValues bool) (all []readPart, err error) {
	parts, err := NewMultipartReader(body, sampleType)
	for err == nil {
		var f *Field
		if f, err = parts.Next(); err != nil {
			break
		}
		var value []byte
		if !skipValues {
			value, err = io.ReadAll(f.Value)
		}
		all = append(all, readPart{f.Name, f.Filename, string(value)})
	}
	return all, err
}

func TestPartHeaders(t *testing.T) {
	t.Parallel()
	const (
		disposition, encoding = "Content-Disposition", "Content-Transfer-Encoding"
		file                  = disposition + ": form-data; name=file; filename="
	)
	for _, tt := range []struct{ headers, sent, filename, value, faultyHeader string }{
		{headers: file + `"my report; final.txt"`, filename: "my report; final.txt"},
		{headers: file + `"Grüße.txt"; size=0`, filename: "Grüße.txt"},
		{headers: file + "\"\xf0.txt\"", filename: "П.txt"},
		{headers: file + `"my \"best%22 file.txt"`, filename: `my "best" file.txt`},
		{headers: file + `"x; filename*=y.txt"`, filename: "x; filename*=y.txt"},
		{headers: file + `a; filename*="UTF-8''a%20(1).txt"`, filename: "a (1).txt"},
		{headers: file + `"a (1).txt"; filename*=UTF-8''a%20%281%29.txt`, filename: "a (1).txt"},
		{headers: file + `"C:\dir\a.txt";`, filename: `C:\dir\a.txt`},
		{headers: file + `"=?UTF-8?B?w6kudHh0?="`, filename: "é.txt"},
		{headers: file + `"=?utf-8?B?w6kudHh0?="; filename*=utf-8''%C3%A9.txt`, filename: "é.txt"},
		{headers: disposition + `: form-data; name=file; filename*0*=utf-8''%C3%A9; filename*1*=.txt`, filename: "é.txt"},
		{headers: disposition + `: post-data;NAME="file";filename="a.txt"`, filename: "a.txt"},
		{headers: disposition + ": form-data; name*=utf-8''fil%65; filename=a", filename: "a"},
		{headers: file + "a\r\n" + encoding + ": BASE64", sent: "aGVs\r\nbG8=\r\n", filename: "a", value: "hello"},
		{headers: file + "a\r\n" + encoding + ": quoted-printable", sent: "=C3=A9=\r\n!", filename: "a", value: "é!"},
		{headers: file + "a\r\n" + encoding + ": binary", sent: "=C3", filename: "a", value: "=C3"},

		{headers: file + "a\r\n" + encoding + ": base64", sent: "aGVsb", faultyHeader: encoding},
		{headers: file + "a\r\n" + encoding + ": quoted-printable", sent: "\x01", faultyHeader: encoding},
		{headers: file + "a\r\n" + encoding + ": x-uuencode", faultyHeader: encoding},
		{headers: file + "a\r\n" + encoding + ": identity", faultyHeader: encoding},
		{headers: file + "a\r\nContent-Type: text/plain; name=a b; charset=gbk", faultyHeader: "Content-Type"},
		{headers: "Content-Type: text/plain", faultyHeader: disposition},
		{headers: file + `"a (1).txt"; filename*=UTF-8''a%20(1).txt`, faultyHeader: "parentheses"},
		{headers: file + `a b.txt; filename*=UTF-8''a%20b.txt`, faultyHeader: `filename="FILE"`},
		{headers: file + `"a.txt`, faultyHeader: disposition},
		{headers: file + "a; name=other", faultyHeader: disposition},
		{headers: file + "my report.txt", faultyHeader: disposition},
		{headers: file + `"my "best" file.txt"`, faultyHeader: disposition},
		{headers: file + `"=?cp850?Q?=82?="`, faultyHeader: disposition},
		{headers: file + `e.txt; filename*=ISO-8859-1''%E9.txt`, faultyHeader: disposition},
		{headers: disposition + `: form-data; name=file; filename*=utf-8''100%.txt`, faultyHeader: disposition},
		{headers: disposition + `: form-data; name=file; filename*0*=latin1''%E9; filename*1*=.txt`, faultyHeader: disposition},
		{headers: disposition + `: form-data; name="file" filename="a.txt"`, faultyHeader: disposition},
	} {
		body := "--===1===\r\n" + tt.headers + "\r\n\r\n" + tt.sent + "\r\n--===1===--\r\n"
		parts, err := NewMultipartReader(strings.NewReader(body), `multipart/form-data; boundary="===1==="; charset=koi8-r`)
		if err != nil {
			t.Fatal(err)
		}
		got, want := readPart{}, readPart{"file", tt.filename, tt.value}
		f, err := parts.Next()
		if err == nil {
			got.name, got.filename = f.Name, f.Filename
			got.value, err = f.Text()
		}
		if tt.faultyHeader == "" && (err != nil || got != want) || tt.faultyHeader != "" && !strings.Contains(WithAdvice("", err), tt.faultyHeader) {
			t.Errorf("%q: %q, %v", tt.headers, got, err)
		}
	}
}

func TestCutBase64PartIsNoFaultOfItsHeader(t *testing.T) {
	t.Parallel()
	form := strings.NewReader("--b\r\nContent-Disposition: form-data; name=a\r\nContent-Transfer-Encoding: base64\r\n\r\naGVsb")
	if _, err := readParts(io.MultiReader(form, iotest.ErrReader(iotest.ErrTimeout)), false); !errors.Is(err, iotest.ErrTimeout) {
		t.Error(err)
	}
}

// FuzzMultipart checks that a malformed form is the client's error and never looks complete, and that the limit on
// parts holds. Its seeds are a valid form that is cut off, or has lines moved, repeated or removed.
func FuzzMultipart(f *testing.F) {
	for end := range len(sampleForm) + 1 {
		f.Add(sampleForm[:end])
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		lines := strings.SplitAfter(sampleForm, "\n")
		from := random.IntN(len(lines))
		line := lines[from]
		if random.IntN(2) == 0 {
			lines = slices.Delete(lines, from, from+1)
		}
		f.Add(strings.Join(slices.Insert(lines, random.IntN(len(lines)), line), ""))
	}
	f.Add(strings.Repeat("--b\r\nContent-Disposition: form-data\r\n\r\n\r\n", PartsMax+1) + "--b--\r\n")
	f.Add("--b\r\nA: " + strings.Repeat("a", 2*partHeaderMax) + "\r\n\r\n\r\n--b--\r\n")
	f.Fuzz(func(t *testing.T, form string) {
		all, err := readParts(strings.NewReader(form), false)
		if len(all) > PartsMax {
			t.Errorf("%d parts", len(all))
		}
		if err != io.EOF { //nolint:errorlint // only a bare io.EOF is the end
			if errors.Is(err, io.EOF) || storage.KindOf(ClientError(err)) != storage.KindInvalid {
				t.Errorf("%q: %v", form, err)
			}
			return
		}
		if !strings.Contains(form, "--b--") && !strings.HasSuffix(strings.TrimSpace(form), "--b") {
			t.Errorf("%q is complete without its final boundary", form)
		}
		if names, err := readParts(iotest.HalfReader(strings.NewReader(form)), true); len(form) < partHeaderMax && (len(names) != len(all) || !errors.Is(err, io.EOF)) {
			t.Errorf("%q has %d parts, but %d and %v if the values are skipped", form, len(all), len(names), err)
		}
	})
}

// FuzzMultipartRoundTrip checks that a file arrives as the standard library has written it.
func FuzzMultipartRoundTrip(f *testing.F) {
	for _, content := range []string{"", "\r\n", "--", "\r\n--", "\x00\xff", strings.Repeat("a\r\n-", 3000)} {
		f.Add(`é "a"; b\c.txt`, content)
	}
	f.Fuzz(func(t *testing.T, filename, content string) {
		if strings.Contains(content, "--b") || len(filename) > 1024 || strings.ContainsFunc(filename, func(r rune) bool { return r < ' ' || r == '%' || r == 0x7f }) {
			return
		}
		var form bytes.Buffer
		w := multipart.NewWriter(&form)
		if err := w.SetBoundary("b"); err != nil {
			t.Fatal(err)
		}
		part, err := w.CreateFormFile("file", filename)
		if err != nil {
			t.Fatal(err)
		}
		_, err = io.WriteString(part, content)
		if err := errors.Join(err, w.Close()); err != nil {
			t.Fatal(err)
		}
		if all, err := readParts(&form, false); !errors.Is(err, io.EOF) || !slices.Equal(all, []readPart{{"file", filename, content}}) {
			t.Errorf("%q with %q was read as %q, %v", filename, content, all, err)
		}
	})
}
