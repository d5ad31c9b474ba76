package suites

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/testcluster/wait"
)

// knownDifference is an entry of testdata/differences.txt, whose first comment describes the format.
type knownDifference struct {
	line                string
	request, difference *regexp.Regexp
	seen                bool
}

func compileWildcards(pattern string) *regexp.Regexp {
	return regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\.\.\.`, ".*") + "$")
}

func readKnownDifferences(t *testing.T) []*knownDifference {
	t.Helper()
	var all []*knownDifference
	hasReason := false
	for _, line := range readLines(t, "testdata/differences.txt") {
		if line == "" || line[0] == '#' {
			hasReason = line != ""
			continue
		}
		q, difference, ok := strings.Cut(line, " => ")
		if !ok || !hasReason {
			t.Fatalf("%q must have the form REQUEST => DIFFERENCE, and follow a comment with its reason", line)
		}
		all = append(all, &knownDifference{line: line, request: compileWildcards(q), difference: compileWildcards(difference)})
	}
	return all
}

// serverFromEnv returns the server that a variable describes as "KEY SECRET ADDRESS...".
func serverFromEnv(t *testing.T, variable string, retainUntil time.Time) *server {
	t.Helper()
	words := strings.Fields(os.Getenv(variable))
	if len(words) < 3 {
		t.Skipf("%s is not set: install MinIO and run make suites", variable)
	}
	return &server{id: words[0], secret: words[1], addresses: words[2:], variables: map[string]string{
		"SOON": retainUntil.Format(time.RFC3339), "LATER": retainUntil.Add(time.Hour).Format(time.RFC3339),
	}}
}

// whyNotReady returns "" if each address of the server accepts its key, and otherwise the failure.
func (s *server) whyNotReady() string {
	for range s.addresses {
		if r, err := s.send(request{method: "GET", target: "/"}); err != nil || r.status != "200" {
			return fmt.Sprintf("status %q, error %v", r.status, err)
		}
	}
	return ""
}

// TestSameResponsesAsMinIO sends each request to an empty MinIO and an empty ringbin account. It fails on a
// difference that is not listed, and on a listed one that no longer occurs.
func TestSameResponsesAsMinIO(t *testing.T) {
	retainUntil := time.Now().UTC().Add(24 * time.Hour)
	servers := []*server{serverFromEnv(t, "SUITES_MINIO", retainUntil), serverFromEnv(t, "SUITES_RINGBIN", retainUntil)}
	requests, known := readRequests(t), readKnownDifferences(t)
	for _, s := range servers {
		wait.Until(t, time.Minute, "bucket list from "+strings.Join(s.addresses, ", "), s.whyNotReady)
	}
	sameStatus := 0
	for _, q := range requests {
		var responses [2]response
		for i, s := range servers {
			var err error
			if responses[i], err = s.send(q); err != nil {
				t.Fatalf("%s at %s: %v", q.line, s.addresses, err)
			}
		}
		if responses[0].status == responses[1].status {
			sameStatus++
		}
		for _, difference := range compareResponses(responses[0], responses[1]) {
			i := slices.IndexFunc(known, func(k *knownDifference) bool {
				return k.request.MatchString(q.line) && k.difference.MatchString(difference)
			})
			if i < 0 {
				t.Errorf("not listed: %s => %s", q.line, difference)
				continue
			}
			known[i].seen = true
		}
	}
	for _, k := range known {
		if !k.seen {
			t.Errorf("listed, but did not occur: %s", k.line)
		}
	}
	t.Logf("%d requests, %d with the same status and error code", len(requests), sameStatus)
}

// TestKnownDifferencesNameRequests keeps the two files consistent on machines without MinIO.
func TestKnownDifferencesNameRequests(t *testing.T) {
	requests := readRequests(t)
	for _, k := range readKnownDifferences(t) {
		if !slices.ContainsFunc(requests, func(q request) bool { return k.request.MatchString(q.line) }) {
			t.Errorf("no request matches %s", k.line)
		}
	}
}

func TestCompareResponses(t *testing.T) {
	const ok = "HTTP/1.1 200 OK\r\n"
	reference := parseResponse(200, ok+"ETag: a", []byte("<List><Key>a</Key><Key>b</Key><Prefix/></List>"))
	for want, other := range map[string]response{
		"": parseResponse(200, ok+"ETag: a", []byte("<List>\n<Key>a</Key><Key>b</Key></List>")),

		"status: 200 / 404 NoSuchKey":                  parseResponse(404, ok, []byte("<Error><Code>NoSuchKey</Code></Error>")),
		"header ETag: a / none; header Etag: none / a": parseResponse(200, ok+"Etag: a", []byte("<List><Key>a</Key><Key>b</Key></List>")),
		"element List/Key: a, b / b, a":                parseResponse(200, ok+"ETag: a", []byte("<List><Key>b</Key><Key>a</Key></List>")),
	} {
		if got := strings.Join(compareResponses(reference, other), "; "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
