package jsonbin_test

import (
	"net/http"
	"strings"
	"testing"

	"ringbin/testcluster/dialogue"
	"ringbin/testcluster/testenv"
)

// A record of the largest size is stored and read back unchanged. One more byte gives
// 413, with and without a Content-Length, and the client can read that answer.
func TestLargestRecord(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const limit = 10 << 20
	r := dialect.NewFixture(t, nil)
	header := []string{"X-Master-Key: " + newMaster(t, r, newAccount(t, r, "owner@example.com")), "Content-Type: application/json"}
	record := `["` + strings.Repeat("x", limit-len(`[""]`)) + `"]`
	made := r.Send(t, dialogue.Request{Method: http.MethodPost, Target: "/v3/b", Header: header, Body: record})
	start, rest, ok := strings.Cut(string(made.Body), record)
	if made.Status != http.StatusOK || !ok || start != `{"record":` {
		t.Fatalf("%d %.200s", made.Status, made.Body)
	}
	_, rest, _ = strings.Cut(rest, `"id":"`)
	id, _, _ := strings.Cut(rest, `"`)
	read := r.Send(t, dialogue.Request{Method: http.MethodGet, Target: "/v3/b/" + id + "?meta=false", Header: header})
	if read.Status != http.StatusOK || string(read.Body) != record {
		t.Errorf("%d: %d bytes of %d", read.Status, len(read.Body), len(record))
	}
	found := r.Send(t, dialogue.Request{Method: http.MethodGet, Target: "/v3/b/" + id, Header: append(header, "X-JSON-Path: $")})
	if list := "[" + record + "]"; !strings.HasPrefix(string(found.Body), `{"record":`+list+`,"records":`+list+`,"metadata":{`) {
		t.Errorf("the record as a match: %d, %d bytes", found.Status, len(found.Body))
	}
	for _, chunked := range []bool{false, true} {
		a := r.Send(t, dialogue.Request{Method: http.MethodPost, Target: "/v3/b", Header: header, Body: record + " ", Chunked: chunked})
		if a.Status != http.StatusRequestEntityTooLarge || string(a.Body) != `{"message":"Record cannot be larger than 10485760 bytes"}` {
			t.Errorf("chunked %t: %d %s", chunked, a.Status, a.Body)
		}
	}
}

// TestLargestXLRecord checks that the record of an XL bin may have exactly the largest size, with and
// without a Content-Length, and that it is read back unchanged.
func TestLargestXLRecord(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const limit = 10 << 20
	r := dialect.NewFixture(t, nil)
	master := "X-Master-Key: " + newMaster(t, r, newAccount(t, r, "owner@example.com"))
	record := `["` + strings.Repeat("é", (limit-len(`[""]`))/len("é")) + `"]`
	send := func(record string, chunked bool) dialogue.Response {
		t.Helper()
		form := "--x\r\nContent-Disposition: form-data; name=\"xlbin\"; filename=\"a.json\"\r\n\r\n" + record + "\r\n--x--\r\n"
		return r.Send(t, dialogue.Request{
			Method: http.MethodPost, Target: "/v3/xl/b", Header: []string{master, "Content-Type: multipart/form-data; boundary=x"}, Body: form, Chunked: chunked,
		})
	}
	for _, chunked := range []bool{false, true} {
		made := send(record, chunked)
		_, rest, _ := strings.Cut(string(made.Body), `"id":"`)
		id, _, _ := strings.Cut(rest, `"`)
		read := r.Send(t, dialogue.Request{Method: http.MethodGet, Target: "/v3/xl/b/" + id + "?meta=false", Header: []string{master}})
		if read.Status != http.StatusOK || string(read.Body) != record {
			t.Errorf("chunked %t: %s, then %d with %d bytes of %d", chunked, made.Body, read.Status, len(read.Body), len(record))
		}
		for _, more := range []int{1, 2 << 20} {
			a := send(record+strings.Repeat(" ", more), chunked)
			if a.Status != http.StatusRequestEntityTooLarge || string(a.Body) != `{"message":"Record cannot be larger than 10485760 bytes"}` {
				t.Errorf("%d bytes too many, chunked %t: %d %s", more, chunked, a.Status, a.Body)
			}
		}
	}
}

// Matches that lie inside each other make a response that is far larger than its record.
func TestOverlappingMatches(t *testing.T) {
	t.Parallel()
	r := dialect.NewFixture(t, nil)
	header := []string{"X-Master-Key: " + newMaster(t, r, newAccount(t, r, "owner@example.com")), "Content-Type: application/json"}
	record := strings.Repeat("[", 900) + `"` + strings.Repeat("x", 70_000) + `"` + strings.Repeat("]", 900)
	made := r.Send(t, dialogue.Request{Method: http.MethodPost, Target: "/v3/b", Header: header, Body: record})
	_, rest, _ := strings.Cut(string(made.Body), `"id":"`)
	id, _, _ := strings.Cut(rest, `"`)
	for path, want := range map[string]int{"$..*": http.StatusBadRequest, "$[0][0]": http.StatusOK} {
		a := r.Send(t, dialogue.Request{Method: http.MethodGet, Target: "/v3/b/" + id, Header: append(header, "X-JSON-Path: "+path)})
		if a.Status != want {
			t.Errorf("%s: %d %.200s", path, a.Status, a.Body)
		}
	}
}
