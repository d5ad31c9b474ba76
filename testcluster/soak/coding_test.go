package soak

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/testcluster/processes"
)

// largeObjects is the number of objects that are large enough to be coded. Each round overwrites one of them.
const largeObjects = 3

// fullLength is the length from which a run must have coded, decoded and resized. A shorter one may have too few rounds.
const fullLength = 10 * time.Minute

// finalScheme is set at the end of the load, so that the final checks meet shards.
const finalScheme = storage.Scheme42

// codingSteps has the scheme of each round in turn, so that each change between two schemes occurs. Their number is odd,
// so they meet all kinds of absences and drive faults.
var codingSteps = []struct {
	scheme storage.Scheme
	resize bool
}{
	{storage.Scheme42, false},
	{storage.Scheme33, true},
	{storage.Replicated, false},
	{storage.Scheme33, false},
	{storage.Scheme42, true},
	{storage.Scheme42, false},
	{storage.Replicated, false},
}

// codingTotals counts the conversions of the large objects, and the resizes.
type codingTotals struct {
	converted map[storage.Scheme]converted // by the new scheme
	resizes   int
}

type converted struct{ objects, bytes int }

// largeObject is the current content of an object, and the scheme that it was last seen with.
type largeObject struct {
	data   []byte
	cid    storage.CID
	scheme storage.Scheme
}

func largePath(k int) string { return fmt.Sprint("/large/", k) }

// overwriteLarge gives a large object new content, whose predecessor becomes garbage.
func (s *soak) overwriteLarge(k int) {
	data := make([]byte, storage.CodedMin+s.r.IntN(mib))
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], s.r.Uint64())
	_, _ = rand.NewChaCha8(seed).Read(data) // never fails
	s.waitFor("upload of a large object", func() string {
		a, err := s.largeKey.Client(s.p, k%nodes).Do(http.MethodPut, largePath(k), nil, bytes.NewReader(data))
		if err != nil || a.Status != http.StatusOK {
			return fmt.Sprintf("%v, %d %s", err, a.Status, a.Body)
		}
		return ""
	})
	s.large[k] = largeObject{data: data, cid: storage.SumCID(data)}
}

// checkLarge reads the large objects through one node of a cluster. It retries only while the node is unavailable.
func (s *soak) checkLarge(p *processes.Cluster, i int) {
	for k, o := range s.large {
		s.waitFor("read of a large object", func() string {
			a, err := s.largeKey.Client(p, i).Do(http.MethodGet, largePath(k), nil, http.NoBody)
			if a.Status == 0 || a.Status == http.StatusServiceUnavailable {
				return fmt.Sprintf("%v, %d %s", err, a.Status, a.Body)
			}
			if err != nil || a.Status != http.StatusOK || !bytes.Equal(a.Body, o.data) {
				s.t.Errorf("I1: %s through node %d: %v, %d, %d bytes: %.200q", largePath(k), i, err, a.Status, len(a.Body), a.Body)
			}
			return ""
		})
	}
}

// changeCoding takes the round's step. It runs between two faults, because the coder pauses during them.
func (s *soak) changeCoding(round int) {
	step := codingSteps[round%len(codingSteps)]
	s.convertTo(step.scheme)
	if step.resize {
		s.growAndShrink()
	}
	s.overwriteLarge(round % largeObjects)
}

// convertTo sets erasure_coding, and waits until the large objects have that form. The faults that follow meet the
// erasure of their old form.
func (s *soak) convertTo(scheme storage.Scheme) {
	s.logf("erasure_coding is set to %v", scheme)
	s.waitFor("the change of erasure_coding", func() string { // the last fault may have caused an election
		a, err := s.p.Clients().Operator(0).Do(http.MethodPatch, "/api/admin/settings", nil, strings.NewReader(fmt.Sprintf(`{"erasure_coding":%q}`, scheme)))
		if a.Status == http.StatusServiceUnavailable {
			return string(a.Body)
		}
		if err != nil || a.Status != http.StatusOK {
			s.t.Fatalf("erasure_coding=%v: %v, %d %s", scheme, err, a.Status, a.Body)
		}
		return ""
	})
	s.waitFor("conversion", func() string {
		status, err := s.p.Status(0)
		if err != nil || !s.isConverted(status, scheme) {
			return fmt.Sprintf("%+v, %+v: %v", status.Coding, status.Findings, err)
		}
		return ""
	})
	for k, o := range s.large {
		if was := s.coding.converted[scheme]; o.scheme != scheme {
			s.coding.converted[scheme], s.large[k].scheme = converted{was.objects + 1, was.bytes + len(o.data)}, scheme
		}
	}
}

// isConverted reports whether no content has another scheme, and a node has shards of each large object if it should.
// The load also has a few large contents.
func (s *soak) isConverted(status operations.ClusterStatus, scheme storage.Scheme) bool {
	var schemes []operations.SchemeStatus
	if status.Coding != nil {
		schemes = status.Coding.Schemes
	}
	if !scheme.IsCoded() {
		return len(schemes) == 0
	}
	var names []storage.CID
	for _, path := range s.drives[faultyNode] {
		names = slices.AppendSeq(names, maps.Keys(blobFiles(s.t, path)))
	}
	for _, o := range s.large {
		if !slices.ContainsFunc(names, func(name storage.CID) bool { return name.Scheme() == scheme && name.IsShardOf(o.cid) }) {
			return false
		}
	}
	return len(schemes) == 1 && schemes[0].Scheme == scheme.String() && schemes[0].Contents >= largeObjects
}

// growAndShrink lets a fourth node take its share of the content, and then leave. The clients do not use it.
func (s *soak) growAndShrink() {
	s.logf("a fourth node joins and leaves")
	status, err := s.p.Status(0)
	secret := filepath.Join(s.t.TempDir(), "secret")
	s.must(err, os.WriteFile(secret, s.p.Secret(), 0o600))
	name := fmt.Sprint("guest", s.coding.resizes)
	guest := processes.Start(s.t, s.bin, 1, processes.Options{Command: s.calendar.command, Args: func(int) []string {
		return []string{"--name", name, "--cluster-secret-file", secret, "--bootstrap-expect", "0", "--join", status.Nodes[0].RPC, "--ballast-bytes", "0"}
	}})
	status = s.waitForRing(nodes + 1)
	s.checkLarge(guest, 0)
	id := status.Nodes[slices.IndexFunc(status.Nodes, func(m operations.MemberStatus) bool { return m.Name == name })].ID
	s.waitFor("the start of a leave", func() string {
		a, err := s.p.Clients().Operator(0).Do(http.MethodPost, "/api/admin/cluster/nodes/"+id+"/leave", nil, strings.NewReader(`{}`))
		if err != nil || a.Status != http.StatusOK {
			return fmt.Sprintf("%v, %d %s", err, a.Status, a.Body)
		}
		return ""
	})
	s.waitForRing(nodes)
	guest.Kill(0)
	s.must(os.RemoveAll(guest.Dir(0)))
	s.checkLarge(s.p, 0)
	s.coding.resizes++
}

// waitForRing waits until the cluster has so many members, and each of them has its share of the shards.
func (s *soak) waitForRing(members int) (status operations.ClusterStatus) {
	s.waitFor(fmt.Sprintf("ring of %d nodes", members), func() string {
		var err error
		status, err = s.p.Status(0)
		if err != nil || len(status.Nodes) != members || status.NextRing != 0 ||
			slices.ContainsFunc(status.Nodes, func(m operations.MemberStatus) bool { return m.Shards == 0 }) {
			return fmt.Sprintf("%+v: %v", status, err)
		}
		return ""
	})
	return status
}

// judgeCoding fails a run of full length that has left out a scheme, or never resized.
func (s *soak) judgeCoding() {
	for _, step := range codingSteps {
		if s.length >= fullLength && (s.coding.converted[step.scheme].objects == 0 || s.coding.resizes == 0) {
			s.t.Fatalf("the run must convert to %v and resize, and has only done this: %+v", step.scheme, s.coding)
		}
	}
}

// countCoded returns the number of coded contents at the end of a run. It is an error if the nodes have more or fewer
// shards than these need.
func (s *soak) countCoded() (int, error) {
	status, err := s.p.Status(0)
	if err != nil {
		return 0, err
	}
	c := status.Coding
	if c == nil || len(c.Schemes) != 1 {
		return 0, fmt.Errorf("want content with %v alone: %+v", finalScheme, c)
	}
	coded := c.Schemes[0]
	padding := c.ShardBytes - coded.Bytes*storage.ShardCount/int64(finalScheme.Data())
	if padding < 0 || padding > storage.ShardCount*coded.Contents {
		err = fmt.Errorf("%d bytes of content have %d bytes of shards", coded.Bytes, c.ShardBytes)
	}
	return int(coded.Contents), err
}
