package s3

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

// Server is a server for dialogues. They use two keys, KEY and OTHER, of different accounts.
type Server struct {
	URL     string
	Account string               // of KEY
	Keys    map[string][2]string // access key id and secret, by the names above
}

// RunDialogues runs archives such as those in testdata, each against a server of its own. A section is a
// request and its response:
//
//	-- what it shows --
//	PUT /photos/a.txt
//	Content-Type: text/plain
//
//	the body, without its last newline
//	=> 200
//	ETag: "..."
//
// Requests are signed with KEY, or with OTHER after a line "!key OTHER". After "!key none" they are not
// signed. A line "!host NAME" sets the host. The response's body is compared
// without the white space between elements. Expected values may contain <date>, <id> and <any>. With a
// name, as in <id=NAME>, they also store a variable. Variables are written as $NAME, and ${N*TEXT} is a
// text N times.
func RunDialogues(t *testing.T, dialogues map[string]*txtar.Archive, start func(t *testing.T) Server) {
	t.Helper()
	for name, ar := range dialogues {
		t.Run(strings.TrimSuffix(filepath.Base(name), ".txtar"), func(t *testing.T) {
			t.Parallel()
			d := dialogue{server: start(t)}
			d.vars = map[string]string{"OWNER": d.server.Account}
			for _, section := range ar.Files {
				if !t.Run(section.Name, func(t *testing.T) { d.section(t, string(section.Data)) }) {
					t.Fatal("the dialogue ends here")
				}
			}
		})
	}
}

type dialogue struct {
	server Server
	vars   map[string]string
}

var (
	variable    = regexp.MustCompile(`\$([A-Z]+)|\$\{(\d+)\*([^}]*)\}`)
	placeholder = regexp.MustCompile(`&lt;|<(date|id|any)(?:=([A-Z]+))?>`)
	between     = regexp.MustCompile(`>\s+<`)
	kinds       = map[string]string{"date": `\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z`, "id": `[A-Za-z0-9]+`, "any": `[^<]*`}
)

func (d *dialogue) expand(s string) string {
	return variable.ReplaceAllStringFunc(s, func(found string) string {
		m := variable.FindStringSubmatch(found)
		if m[1] != "" {
			return d.vars[m[1]]
		}
		n, _ := strconv.Atoi(m[2])
		return strings.Repeat(m[3], n)
	})
}

func (d *dialogue) section(t *testing.T, text string) {
	t.Helper()
	ask, want, ok := strings.Cut(text, "\n=> ")
	if !ok {
		t.Fatal("no line => STATUS")
	}
	head, body, _ := strings.Cut(d.expand(ask), "\n\n")
	lines := strings.Split(strings.TrimSpace(head), "\n")
	method, target, _ := strings.Cut(lines[0], " ")
	r, err := http.NewRequestWithContext(t.Context(), method, d.server.URL+target, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Accept-Encoding", "identity")
	key := "KEY"
	for _, line := range lines[1:] {
		if other, ok := strings.CutPrefix(line, "!key "); ok {
			key = other
			continue
		}
		if host, ok := strings.CutPrefix(line, "!host "); ok {
			r.Host = host
			continue
		}
		name, value, _ := strings.Cut(line, ": ")
		r.Header.Add(name, value)
	}
	if r.Header.Get("Authorization") == "" && key != "none" {
		sign(r, d.server.Keys[key][0], d.server.Keys[key][1], "ringbin")
	}
	response, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	got, err := io.ReadAll(response.Body)
	if err = errors.Join(err, response.Body.Close()); err != nil {
		t.Fatal(err)
	}
	d.compare(t, want, response, string(got))
}

func (d *dialogue) compare(t *testing.T, want string, response *http.Response, body string) {
	t.Helper()
	head, wantBody, _ := strings.Cut(strings.TrimSuffix(d.expand(want), "\n"), "\n\n")
	lines := strings.Split(strings.TrimSpace(head), "\n")
	if strconv.Itoa(response.StatusCode) != lines[0] {
		t.Fatalf("status %d, want %s\n%s", response.StatusCode, lines[0], body)
	}
	for _, line := range lines[1:] {
		name, value, _ := strings.Cut(line, ":")
		if err := d.match(strings.TrimSpace(value), strings.Join(response.Header.Values(name), ", ")); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	if response.Header.Get("X-Amz-Request-Id") == "" || response.Header.Get("X-Amz-Request-Id") != response.Header.Get("X-Request-Id") {
		t.Error("no request id")
	}
	wantBody = strings.TrimSpace(between.ReplaceAllString(wantBody, "><"))
	if err := d.match(wantBody, strings.TrimPrefix(body, `<?xml version="1.0" encoding="UTF-8"?>`+"\n")); err != nil {
		t.Errorf("body: %v", err)
	}
}

// match compares a text with an expected one that may have placeholders.
func (d *dialogue) match(want, got string) error {
	var names []string
	pattern, rest := "", want
	for {
		m := placeholder.FindStringSubmatchIndex(rest)
		if m == nil || m[2] < 0 {
			break
		}
		pattern += regexp.QuoteMeta(rest[:m[0]]) + "(" + kinds[rest[m[2]:m[3]]] + ")"
		name := ""
		if m[4] >= 0 {
			name = rest[m[4]:m[5]]
		}
		names = append(names, name)
		rest = rest[m[1]:]
	}
	found := regexp.MustCompile("^" + pattern + regexp.QuoteMeta(rest) + "$").FindStringSubmatch(got)
	if found == nil {
		return fmt.Errorf("got\n%s\nwant\n%s", got, want)
	}
	for i, name := range names {
		if name != "" {
			d.vars[name] = found[i+1]
		}
	}
	return nil
}

// TestOperationsAreDocumented checks that the manual names exactly the operations of the API.
func TestOperationsAreDocumented(t *testing.T) {
	t.Parallel()
	manual, err := os.ReadFile("../../docs/use/s3-compatibility.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(manual), "\n## Operations\n")
	section, _, _ = strings.Cut(section, "\nEvery other operation")
	named := regexp.MustCompile(`(?:Create|Head|Delete|Get|List|Put|Copy|Upload|Complete|Abort)[A-Z][A-Za-z]+`).FindAllString(section, -1)
	var all []string
	for _, op := range table {
		all = append(all, op.name)
	}
	slices.Sort(named)
	slices.Sort(all)
	if !slices.Equal(named, all) {
		t.Errorf("the manual names\n%v\nand the API has\n%v", named, all)
	}
}
