// Package dialogue tests a node with dialogues: txtar archives of requests and
// expected answers. Every answer is also checked against the API's OpenAPI
// document. Each archive runs on a node of its own.
//
// The comment of an archive describes it, and may define variables, each on a
// line NAME = value. Each section is a request and its response:
//
//	-- what it shows --
//	POST /api/content?retention_months=1
//	Authorization: Bearer $KEY
//	!chunked
//
//	the body, without its last newline
//	=> 201
//	Content-Type: application/json
//
//	{"cid": "$TEN", "size": 10, "expiration": "<time=UNTIL>"}
//
// Variables are written as $NAME. $OPERATOR is the operator's token. The
// [Dialect], which describes an API to this package, defines more. There are also functions:
//
//   - ${cid:TEXT} is the CID of a text.
//   - ${gzip:TEXT} is a text in gzip.
//   - ${repeat:N:TEXT} is a text N times, and ${cid:repeat:N:TEXT} is the CID of that.
//   - ${log:REGEXP} is the first group of the last match of REGEXP in the node's log.
//
// Lines that begin with ! change how a request is sent, or what is expected:
//
//   - !chunked sends the body with chunked encoding.
//   - !cut hangs up before the end of the body.
//   - !admin-port sends the request to the admin port.
//   - !s3 ID SECRET signs the request for the S3 API with a key.
//   - !times N repeats the request N times, with the count from 0 in $N.
//   - !eventually repeats the request until the response is as expected, for up to 20 seconds.
//   - !continued and !not-continued, after the status, expect 100 Continue or none.
//
// A section may accept one of several statuses, as in "=> 200 or 404". This is for repeated
// requests, because an earlier try may have taken effect.
//
// Bodies of multipart requests are sent with CRLF.
//
// Expected headers and bodies may contain placeholders:
//
//   - <any>, <text> (not empty), <int>, <time>, and those of the [Dialect] match a value.
//   - <time=NAME> also stores the value in a variable. If a response has NAME several times, the
//     values must be equal.
//   - <NAME+30d> and <NAME+5h> match a stored time plus a duration.
//   - <absent> as a header's value means that the header is missing.
//
// A list that begins with "<unordered>" is compared as a set. A JSON body must
// have exactly the given members. A body "WORD ..." may be a shorthand that
// the [Dialect] defines.
package dialogue

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/tools/txtar"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// Dialect describes one HTTP API to this package. Functions are required unless their comment says
// that they may be nil.
type Dialect struct {
	Document      []byte // the OpenAPI description
	Supplement    []byte // a second description, of further routes that the same dialogues cover; may be nil
	TrailingSlash bool   // a slash at the end of a path makes no difference
	// Open allows JSON responses to have more members than the test file expects. Tests of data written
	// by older releases set it, because they must still pass with later versions of an API. Those tests
	// also leave Document nil, which is allowed if IsForeign returns true for all requests.
	Open bool

	// Grows means that new versions of the API may add members to JSON responses, because its clients
	// must ignore unknown ones. The test files of older releases then accept such extra members.
	Grows bool

	// Kinds defines additional placeholders for this API's dialogues. It maps each name to a regular expression.
	Kinds map[string]string
	// Configure adjusts the node's configuration, based on the variables that the test file defines. May be nil.
	Configure func(c *node.Config, vars map[string]string)
	// Begin is called before a test file runs. It sets up the node, and adds to vars the variables that the file can use.
	Begin func(t *testing.T, r *Fixture, vars map[string]string)
	// Holdings returns a text dump of the stored state. It is called before and after each request, to check
	// that a failed request changes nothing. It returns "" to exempt a request from this check. May be nil.
	Holdings func(t *testing.T, r *Fixture, q Request, vars map[string]string) string
	// Shorthands are named macros for the response bodies that test files expect. If an expected body begins
	// with a macro's name, the macro is called with the rest of the text as arg, and returns the full body.
	Shorthands map[string]func(arg string, vars map[string]string) (string, error)
	// Rules returns an error if a response breaks a convention that all responses of this API must follow.
	Rules func(q Request, a Response) error
	// IsForeign reports whether a request belongs to a different API. The response to such a request
	// is not validated against this API's OpenAPI description. May be nil.
	IsForeign func(q Request) bool
	// IsUnknown reports whether a 404 response means "no such endpoint", as opposed to "no such resource".
	IsUnknown func(a Response) bool
	// IsContent reports whether the body is stored content, which the OpenAPI description does not
	// cover. May be nil.
	IsContent func(operationID string, q Request, a Response) bool
	// Note returns a label for a response, such as its error code. [Dialect.CheckCoverage] can then
	// require that the tests produced certain labels. May be nil.
	Note func(a Response) string

	once     sync.Once
	contract *contract
	loadErr  error
	compiled sync.Once
	pattern  *regexp.Regexp
}

// Timeout and retry pause for requests that a dialogue marks with "!eventually".
const (
	eventualWait  = 20 * time.Second
	eventualPause = 20 * time.Millisecond
)

// LoadArchives returns the dialogue archives in testdata, by name. If RINGBIN_RELEASE_SOURCE is the
// source directory of an older release, it returns that release's archives instead, with
// [Corrections] applied. It omits those that this version has unchanged, because they run without a release.
func LoadArchives(t *testing.T) (all map[string]*txtar.Archive, released bool) {
	t.Helper()
	return LoadFolder(t, ".")
}

// LoadFolder is like [LoadArchives] for a folder below testdata, which is part of each name. It returns no archives if
// the older release lacks the folder.
func LoadFolder(t *testing.T, below string) (all map[string]*txtar.Archive, released bool) {
	t.Helper()
	folder, parse := "testdata", txtar.ParseFile
	if source := os.Getenv("RINGBIN_RELEASE_SOURCE"); source != "" {
		here, err := os.Getwd()
		if err != nil {
			t.Fatal(err)
		}
		folder, parse, released = filepath.Join(source, "api", filepath.Base(here), "testdata"), parseReleased, true
	}
	files, err := filepath.Glob(filepath.Join(folder, below, "*.txtar"))
	if err != nil || len(files) == 0 && !released {
		t.Fatal("no dialogues", err)
	}
	all = map[string]*txtar.Archive{}
	for _, file := range files {
		name := filepath.Join(below, strings.TrimSuffix(filepath.Base(file), ".txtar"))
		ar, err := parse(file)
		if err != nil {
			t.Fatal(err)
		}
		if !released || !isCurrent(name, ar) {
			all[name] = ar
		}
	}
	return all, released
}

// isCurrent reports whether this version has the same archive under that name.
func isCurrent(name string, ar *txtar.Archive) bool {
	own, err := txtar.ParseFile(filepath.Join("testdata", name+".txtar"))
	return err == nil && bytes.Equal(txtar.Format(own), txtar.Format(ar))
}

// Run runs the test files that [LoadArchives] returns. If all pass, it calls the function `covered` to check their
// coverage.
//
// Test files of an older release are treated differently. They accept extra JSON members in responses of the admin
// API, or in all responses if Grows is set. Their coverage is not checked, because they cannot cover newer features.
func (d *Dialect) Run(t *testing.T, covered func(t *testing.T)) {
	t.Helper()
	archives, released := LoadArchives(t)
	d.compilePlaceholders()
	var ran atomic.Int64
	t.Run("files", func(t *testing.T) {
		t.Parallel()
		for name, ar := range archives {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				k := d.startSession(t, ar)
				k.released = released
				k.run(t, ar)
				ran.Add(1)
			})
		}
		t.Cleanup(func() { // after all archives
			if !released && !t.Failed() && int(ran.Load()) == len(archives) {
				covered(t)
			}
		})
	})
}

// session is the state of one txtar test file while its requests run.
type session struct {
	dialect *Dialect
	rig     *Fixture
	vars    map[string]string
	kept    map[string]string // values captured from the current answer, by variable name

	released bool // the archive comes from an older release
	open     bool // the current answer may have members that the archive does not list
}

var definition = regexp.MustCompile(`(?m)^([A-Z][A-Z0-9_]*) = (.*)$`)

func (d *Dialect) startSession(t *testing.T, ar *txtar.Archive) *session {
	t.Helper()
	raw := map[string]string{}
	for _, m := range definition.FindAllStringSubmatch(string(ar.Comment), -1) {
		raw[m[1]] = m[2]
	}
	rig := d.NewFixture(t, func(c *node.Config) {
		if d.Configure != nil {
			d.Configure(c, raw)
		}
	})
	k := &session{dialect: d, rig: rig, vars: map[string]string{"OPERATOR": rig.operatorToken()}}
	d.Begin(t, rig, k.vars)
	k.defineVariables(t, ar)
	return k
}

// defineVariables sets a variable for each line "NAME = value" in the comment at the top of a txtar test file.
func (k *session) defineVariables(t *testing.T, ar *txtar.Archive) {
	t.Helper()
	for _, m := range definition.FindAllStringSubmatch(string(ar.Comment), -1) {
		k.vars[m[1]] = k.expandVariables(t, m[2])
	}
}

// RunFile runs the requests of one txtar test file against an existing node. The file can use the
// variables in vars. Variables that the file sets are added to that map.
func (d *Dialect) RunFile(t *testing.T, r *Fixture, file string, vars map[string]string) {
	t.Helper()
	ar, err := txtar.ParseFile(file)
	if err != nil {
		t.Fatal(err)
	}
	d.compilePlaceholders()
	vars["OPERATOR"] = r.operatorToken()
	k := &session{dialect: d, rig: r, vars: vars}
	k.defineVariables(t, ar)
	k.run(t, ar)
}

func (k *session) run(t *testing.T, ar *txtar.Archive) {
	t.Helper()
	for _, f := range ar.Files {
		if !t.Run(f.Name, func(t *testing.T) { k.runSection(t, string(f.Data)) }) {
			t.Fatal("the dialogue ends here")
		}
	}
}

var timesLine = regexp.MustCompile(`(?m)^!times (\d+)$`)

// runSection runs one section of a txtar test file: a request and its expected response. It repeats
// the request if the section has a "!times" or "!eventually" line.
func (k *session) runSection(t *testing.T, text string) {
	t.Helper()
	ask, want, ok := strings.Cut("\n"+text, "\n=> ")
	if !ok {
		t.Fatal("no line => status")
	}
	times := 1
	if m := timesLine.FindStringSubmatch(ask); m != nil {
		times, _ = strconv.Atoi(m[1])
	}
	patience := time.Now()
	if strings.Contains(ask, "\n!eventually\n") {
		patience = patience.Add(testenv.Scale(eventualWait))
	}
	for n := range times {
		k.vars["N"] = strconv.Itoa(n)
		q := k.parseRequest(t, strings.TrimLeft(ask, "\n"))
		for {
			err := k.sendAndCompare(t, q, want)
			if err == nil {
				break
			}
			if !time.Now().Before(patience) {
				t.Error(err)
				break
			}
			time.Sleep(eventualPause)
		}
	}
}

func (k *session) sendAndCompare(t *testing.T, q Request, want string) error {
	t.Helper()
	before := k.holdings(t, q)
	a := k.rig.Send(t, q)
	k.dialect.recordCoverage(a)
	// Decide whether the response may have JSON members that the test file does not list. An older
	// release's tests allow them in the admin API, which we define and extend. The other APIs must by
	// default match exactly what their existing clients expect.
	k.open = k.dialect.Open || k.released && (k.dialect.Grows || strings.HasPrefix(q.Target, "/api/admin/"))
	err := k.compareResponse(t, want, a)
	if after := k.holdings(t, q); a.Status >= 400 && after != before {
		err = errors.Join(err, fmt.Errorf("after a request that failed there is\n%s\nand was\n%s", after, before))
	}
	return err
}

func (k *session) holdings(t *testing.T, q Request) string {
	t.Helper()
	if k.dialect.Holdings == nil {
		return ""
	}
	return k.dialect.Holdings(t, k.rig, q, k.vars)
}

// parseRequest parses the request in a dialogue's section: the text before the "=> status" line.
func (k *session) parseRequest(t *testing.T, text string) Request {
	t.Helper()
	head, body, _ := strings.Cut(text, "\n\n")
	lines := strings.Split(strings.TrimRight(head, "\n"), "\n")
	q := Request{Body: k.expandVariables(t, body)}
	q.Method, q.Target, _ = strings.Cut(k.expandVariables(t, lines[0]), " ")
	var s3Key []string
	for _, line := range lines[1:] {
		switch {
		case strings.HasPrefix(line, "!s3 "):
			s3Key = strings.Fields(k.expandVariables(t, line))[1:]
		case line == "!chunked":
			q.Chunked = true
		case line == "!cut":
			q.HangUp = true
		case line == "!admin-port":
			q.AdminPort = true
		case line == "!eventually", timesLine.MatchString(line):
		case strings.HasPrefix(line, "!"):
			t.Fatalf("unknown %s", line)
		default:
			q.Header = append(q.Header, k.expandVariables(t, line))
		}
	}
	if strings.HasPrefix(q.HeaderValue("Content-Type"), "multipart/") {
		q.Body = strings.ReplaceAll(q.Body, "\n", "\r\n")
	}
	if s3Key != nil {
		q.SignS3(s3Key[0], s3Key[1])
	}
	return q
}

var variable = regexp.MustCompile(`\$\{([a-z]+):([^}]*)\}|\$([A-Z][A-Z0-9_]*)`)

// expandVariables replaces variables such as $NAME, and function calls such as ${cid:TEXT}, with their values.
func (k *session) expandVariables(t *testing.T, s string) string {
	t.Helper()
	return variable.ReplaceAllStringFunc(s, func(found string) string {
		m := variable.FindStringSubmatch(found)
		switch m[1] {
		case "cid":
			return storage.SumCID([]byte(evalContentArg(t, m[2]))).String()
		case "repeat":
			return repeatText(t, m[2])
		case "gzip":
			return gzipText(t, evalContentArg(t, m[2]))
		case "log":
			return k.findInLog(t, m[2])
		case "":
			v, ok := k.vars[m[3]]
			if !ok {
				t.Fatalf("no variable %s", found)
			}
			return v
		}
		t.Fatalf("no function %s", found)
		return ""
	})
}

func (k *session) findInLog(t *testing.T, pattern string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindAllStringSubmatch(k.rig.logText(), -1)
	if len(found) == 0 || len(found[0]) < 2 {
		t.Fatalf("the log has no %s", pattern)
	}
	return found[len(found)-1][1]
}

// evalContentArg evaluates the argument of ${cid:ARG} or ${gzip:ARG} in a test file. The argument
// "repeat:N:TEXT" yields TEXT repeated N times. Any other argument is returned unchanged.
func evalContentArg(t *testing.T, arg string) string {
	t.Helper()
	if rest, ok := strings.CutPrefix(arg, "repeat:"); ok {
		return repeatText(t, rest)
	}
	return arg
}

func gzipText(t *testing.T, text string) string {
	t.Helper()
	var b strings.Builder
	z := gzip.NewWriter(&b)
	_, err := io.WriteString(z, text)
	if err := errors.Join(err, z.Close()); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func repeatText(t *testing.T, arg string) string {
	t.Helper()
	times, text, _ := strings.Cut(arg, ":")
	n, err := strconv.Atoi(times)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Repeat(text, n)
}

// compilePlaceholders builds the regular expression that finds placeholders. Several tests may call it at
// the same time.
func (d *Dialect) compilePlaceholders() { d.compiled.Do(d.mergePlaceholderKinds) }

func (d *Dialect) mergePlaceholderKinds() {
	all := maps.Clone(commonKinds)
	maps.Copy(all, d.Kinds)
	d.Kinds = all
	var names []string
	for name := range all {
		names = append(names, regexp.QuoteMeta(name))
	}
	d.pattern = regexp.MustCompile(`<(` + strings.Join(names, "|") + `)(?:=([A-Z][A-Z0-9_]*))?>|<([A-Z][A-Z0-9_]*)([+-]\d+)([dhs])>`)
}
