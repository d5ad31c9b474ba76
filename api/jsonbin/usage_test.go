package jsonbin_test

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/testcluster/dialogue"
	"ringbin/testcluster/testenv"
)

// loggedUse is one request in the log of a day.
type loggedUse struct {
	Time, Method, Route, BinID, IP, UserAgent, Key string
	Status                                         int
	AccessKeyID                                    *string
}

// usageOf returns the requests in a zip file with the log of a day.
func usageOf(t *testing.T, file []byte, day string) (all []loggedUse) {
	t.Helper()
	z, err := zip.NewReader(bytes.NewReader(file), int64(len(file)))
	if err != nil || len(z.File) != 1 {
		t.Fatal(z, err)
	}
	list, err := z.Open(day + ".json")
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(list)
	if err == nil {
		err = json.Unmarshal(b, &all)
	}
	if err != nil {
		t.Fatalf("%v in %s", err, b)
	}
	return all
}

// TestUsage checks that the owner of a bin sees all requests on the bin in order, also those of
// strangers, and no keys of strangers.
func TestUsage(t *testing.T) {
	t.Parallel()
	r := dialect.NewFixture(t, nil)
	master, other := newMaster(t, r, newAccount(t, r, "owner@example.com")), newMaster(t, r, newAccount(t, r, "other@example.com"))
	send := func(method, path, body string, header ...string) dialogue.Response {
		t.Helper()
		return r.Send(t, dialogue.Request{Method: method, Target: "/v3" + path, Header: append(header, "User-Agent: test é"), Body: body})
	}
	key := send(http.MethodPost, "/a", `{bins: {read: true, update: false, delete: false, create: false}}`,
		"X-Master-Key: "+master, "Content-Type: application/json", "X-Key-Name: web")
	secret, keyID := key.JSONMember(t, "accessKey"), key.JSONMember(t, "accessKeyId")
	made := send(http.MethodPost, "/b", "[1]", "X-Master-Key: "+master, "Content-Type: application/json")
	var bin struct{ Metadata struct{ ID string } }
	if err := json.Unmarshal(made.Body, &bin); err != nil {
		t.Fatal(err)
	}
	id := bin.Metadata.ID
	send(http.MethodGet, "/b/"+id, "")
	send(http.MethodGet, "/b/"+id+"/latest", "", "X-Master-Key: "+other)
	send(http.MethodGet, "/b/"+id+"/7", "", "X-Access-Key: "+secret)
	send(http.MethodDelete, "/b/"+id, "", "X-Access-Key: "+secret)
	send(http.MethodPut, "/b/"+id+"/meta/name", "", "X-Master-Key: "+other, "X-Bin-Name: theirs")
	send(http.MethodGet, "/c", "", "X-Master-Key: "+master)
	send(http.MethodDelete, "/b/"+id, "", "X-Master-Key: "+master)
	want := []string{
		"POST /b 200 master", "GET /b/:id 401 none", "GET /b/:id/latest 401 none", "GET /b/:id/:version 404 access " + keyID,
		"DELETE /b/:id 403 access " + keyID, "PUT /b/:id/meta/name 404 none", "DELETE /b/:id 200 master",
	}
	day := time.Now().UTC().Format("02-01-2006")
	var got []string
	for deadline := time.Now().Add(testenv.Scale(20 * time.Second)); len(got) < len(want) && time.Now().Before(deadline); {
		a := send(http.MethodGet, "/l/"+day, "", "X-Master-Key: "+master)
		if a.Status == http.StatusNotFound {
			continue
		}
		got = nil
		for _, u := range usageOf(t, a.Body, day) {
			if u.BinID != id || u.IP != "127.0.0.1" || u.UserAgent != "test é" || !strings.HasSuffix(u.Time, "Z") {
				t.Errorf("%+v", u)
			}
			line := fmt.Sprintf("%s %s %d %s", u.Method, u.Route, u.Status, u.Key)
			if u.AccessKeyID != nil {
				line += " " + *u.AccessKeyID
			}
			got = append(got, line)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("logged\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
