package testcluster_test

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	nodehealth "ringbin/node/health"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// publisher creates and removes the items that nodes serve from their local state.
type publisher struct {
	*testcluster.Cluster

	t                   *testing.T
	uploadKey, pasteKey string
	items               uint64
}

func newPublisher(t *testing.T, nodes int) *publisher {
	t.Helper()
	p := &publisher{Cluster: testcluster.Start(t, nodes, testcluster.Options{}), t: t}
	p.Configure(`{"rate_limit_ip_per_minute":0,"paste69":{"rates":{"write_addr":{"per_second":0},"write_key":{"per_second":0},"read_addr":{"per_second":0}}}}`)
	var account string
	account, p.uploadKey = p.Account(1_000_000)
	var created struct{ Key string }
	if err := p.must(0, p.AdminToken(), http.MethodPost, "/api/admin/accounts/"+account+"/apikeys", `{"name":"p","api":"paste69"}`).JSON(&created); err != nil {
		t.Fatal(err)
	}
	p.pasteKey = created.Key
	return p
}

func (p *publisher) must(through int, key, method, path, body string) testcluster.Answer {
	p.t.Helper()
	a, err := p.Client(through, key).Do(method, path, map[string]string{"Content-Type": "application/json"}, strings.NewReader(body))
	if err != nil || a.Status/100 != 2 {
		p.t.Fatalf("%s %s: %v %d %s", method, path, err, a.Status, a.Body)
	}
	return a
}

// create posts a body, in which %d stands for a new number, and returns the item's path.
func (p *publisher) create(through int, route, body string) string {
	p.t.Helper()
	p.items++
	var created struct{ Data struct{ ID string } }
	if err := p.must(through, p.pasteKey, http.MethodPost, route, fmt.Sprintf(body, p.items)).JSON(&created); err != nil {
		p.t.Fatal(err)
	}
	return route + "/" + created.Data.ID
}

func (p *publisher) paste(through int) string {
	return p.create(through, "/p", `{"content":"secret %d"}`)
}

func (p *publisher) link(through int) string {
	return p.create(through, "/u", `{"url":"https://example.com/%d","title":"t"}`)
}

func (p *publisher) upload(through int) string {
	p.items++
	u, err := p.PutUntil(p.t.Context(), through, p.uploadKey, content(p.items, 2000), 30)
	if err != nil {
		p.t.Fatal(err)
	}
	p.Forget(p.uploadKey, storage.SumCID(content(p.items, 2000))) // the test removes it
	return fmt.Sprint("/", u.CID)
}

func (p *publisher) remove(through int, path string) {
	p.must(through, p.pasteKey, http.MethodDelete, path, "")
}

func (p *publisher) removeUpload(through int, path string) {
	p.must(through, p.uploadKey, http.MethodDelete, "/api/content"+path, "")
}

func (p *publisher) takeDown(through int, path string) {
	p.must(through, p.AdminToken(), http.MethodPost, "/api/admin/takedowns", `{"link":"`+path+`","reason":"abuse"}`)
}

func (p *publisher) status(through int, path string) int {
	p.t.Helper()
	reader := p.Client(through, "")
	reader.NoRedirects = true
	a, err := reader.Do(http.MethodGet, path, nil, nil)
	if err != nil {
		p.t.Fatal(err)
	}
	return a.Status
}

func (p *publisher) mustServe(through int, path string) {
	p.t.Helper()
	if status := p.status(through, path); status >= http.StatusBadRequest {
		p.t.Fatalf("node %d: %s: status %d", through, path, status)
	}
}

// TestSimNoNodeServesDeletedItems: the reading node is a voter or the non-voter, and its slow disk makes it apply last.
func TestSimNoNodeServesDeletedItems(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		p := newPublisher(t, 4)
		for _, tc := range []struct {
			name     string
			create   func(int) string
			withdraw func(int, string)
		}{
			{"deleted paste", p.paste, p.remove},
			{"paste taken down", p.paste, p.takeDown},
			{"deleted link", p.link, p.remove},
			{"link taken down", p.link, p.takeDown},
			{"deleted upload", p.upload, p.removeUpload},
			{"upload taken down", p.upload, p.takeDown},
		} {
			for here := range p.Len() {
				there := (here + 1) % p.Len()
				path := tc.create(here)
				p.mustServe(there, path)
				p.Sim().SlowDisk(there, 50*time.Millisecond)
				tc.withdraw(here, path)
				if status := p.status(there, path); status != http.StatusNotFound {
					t.Errorf("%s through node %d: node %d responds with %d", tc.name, here, there, status)
				}
				p.Sim().SlowDisk(there, 0)
			}
		}
	})
}

func TestSimNoNodeServesACorrectedContentType(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		p := newPublisher(t, 4)
		for here := range p.Len() {
			there := (here + 1) % p.Len()
			body := content(uint64(here), 2000)
			for _, declared := range []string{"text/plain", "text/css"} {
				p.Sim().SlowDisk(there, 50*time.Millisecond)
				header := map[string]string{"Content-Type": declared}
				a, err := p.Client(here, p.uploadKey).Do(http.MethodPost, "/api/content?retention_months=1", header, bytes.NewReader(body))
				if err != nil || a.Status/100 != 2 {
					t.Fatalf("upload as %s: %v %d %s", declared, err, a.Status, a.Body)
				}

				served := p.must(there, "", http.MethodGet, fmt.Sprint("/", storage.SumCID(body)), "").Header.Get("Content-Type")
				if !strings.HasPrefix(served, declared) {
					t.Errorf("uploaded as %s through node %d: node %d serves %s", declared, here, there, served)
				}
				p.Sim().SlowDisk(there, 0)
			}
		}
	})
}

// TestSimSilentMemberDelaysOneDelete also checks what the guarantees say about an isolated node.
func TestSimSilentMemberDelaysOneDelete(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		p := newPublisher(t, 3)
		here := p.WaitLeader()
		there := (here + 1) % 3
		var paths []string
		for range 11 {
			paths = append(paths, p.paste(here))
		}
		last := paths[10]
		p.mustServe(there, last)
		p.Isolate(there)
		began := time.Now()
		for _, path := range paths[:10] {
			p.remove(here, path)
		}
		if took := time.Since(began); took > 1500*time.Millisecond {
			t.Errorf("ten deletes took %v", took)
		}
		p.WaitFor("the isolated node to be unready", func() bool { return p.status(there, "/readyz") != http.StatusOK })
		p.mustServe(there, paths[0])

		p.Heal()
		p.WaitReady()
		time.Sleep(2 * time.Second) // virtual: an attempt that began during the fault must time out
		p.Sim().SlowDisk(there, 50*time.Millisecond)
		p.remove(here, last)
		for _, path := range []string{last, paths[0]} {
			if status := p.status(there, path); status != http.StatusNotFound {
				t.Errorf("%s after the fault: status %d", path, status)
			}
		}
	})
}

// TestSimRestartedNodeServesNoDeletedItem: the node hears the leader long before it has stored the missed entries.
func TestSimRestartedNodeServesNoDeletedItem(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		p := newPublisher(t, 3)
		here := p.WaitLeader()
		there := (here + 1) % 3
		path := p.paste(here)
		p.mustServe(there, path)
		p.Stop(there)
		p.remove(here, path)
		p.Sim().SlowDisk(there, 400*time.Millisecond)
		p.Restart(there)
		p.WaitFor("a leader", func() bool {
			return !slices.ContainsFunc(p.Node(there).Service().Health().Reasons, func(r nodehealth.Reason) bool {
				return r.Code == nodehealth.CodeNoLeader || r.Code == nodehealth.CodeNotMember
			})
		})
		if status := p.status(there, path); status != http.StatusNotFound {
			t.Errorf("status %d", status)
		}
		p.Sim().SlowDisk(there, 0)
	})
}
