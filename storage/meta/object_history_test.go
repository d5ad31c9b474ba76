package meta

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"ringbin/storage/table"
)

// fileModel knows which file each content belongs to. All contents differ.
type fileModel struct {
	w       *world
	current map[string]int // files by name
	fileOf  map[string]int // files by ETag
	steps   []string
}

// kept returns the ETags of all versions and displaced records for whose file `counts` returns true.
func (m *fileModel) kept(counts func(file int) bool) (all []string) {
	add := func(kind, etag string) {
		if counts(m.fileOf[etag]) {
			all = append(all, kind+etag)
		}
	}

	page, err := m.w.f.ObjectVersions(VersionList{Bucket: "one", Limit: 1000, Now: m.w.now})
	equal(m.w.t, "error", err, nil)
	for _, v := range page.Versions {
		if !v.Marker {
			add(fmt.Sprint(v.Key, " latest=", v.Latest, " "), v.ETag)
		}
	}

	err = m.w.f.viewSnapshot("kept", func(r table.Reader) {
		table.Scan(r, key(tableDisplaced), func(k, v []byte) bool {
			add(splitDisplacedKey(k).name+" record ", displacedRow{k, v}.decode().Object.Was.ETag)
			return true
		})
	})
	equal(m.w.t, "error", err, nil)
	return all
}

// sparingOthers runs a change of one file, and checks that all others keep what they have.
func (m *fileModel) sparingOthers(file int, change func()) {
	isOther := func(f int) bool { return f != file }
	before := m.kept(isOther)
	change()
	if after := m.kept(isOther); !slices.Equal(before, after) {
		m.w.t.Fatalf("after %q, other files have %q instead of %q", m.steps, after, before)
	}
}

func (m *fileModel) put(name string) {
	m.w.putFiles(name)
	if m.current[name] == 0 {
		m.current[name] = len(m.steps)
	}
	m.fileOf[m.w.current(name).ETag] = m.current[name]
}

// erase deletes a file permanently as a node does.
func (m *fileModel) erase(name string) {
	w := m.w
	h, err := w.f.FileHistory("one", []string{name})
	equal(w.t, "error", err, nil)
	w.mustAs(asAnn, DeleteObjects{Bucket: "one", Objects: Deletions(slices.Concat(h.Old, h.Markers, h.Current))})

	commands, _, err := w.f.PlanForgetting(inPerson(asAnn), NewErasedFiles("one", slices.Concat(h.Old, h.Current)))
	equal(w.t, "error", err, nil)
	for _, c := range commands {
		w.mustAs(asAnn, c)
	}
}

func (m *fileModel) step(random *rand.Rand) {
	w := m.w
	w.now++
	name, to := string("abc"[random.IntN(3)]), string("abc"[random.IntN(3)])
	file := m.current[name]

	switch action := random.IntN(12); {
	case action == 0:
		versioning := VersionsEnabled + Versioning(random.IntN(2))
		m.steps = append(m.steps, fmt.Sprint("versioning ", versioning))
		w.must(UpdateBucket{Name: "one", Versioning: &versioning})
	case action < 5 || file == 0:
		m.steps = append(m.steps, "put "+name)
		m.put(name)
	case action < 7:
		m.steps = append(m.steps, "delete "+name)
		w.mustAs(asAnn, DeleteObjects{Bucket: "one", Objects: []ObjectDeletion{{Key: name}}})
		delete(m.current, name)
	case action < 10 && m.current[to] == 0:
		m.steps = append(m.steps, "move "+name+" "+to)
		m.sparingOthers(file, func() { w.move(name, to) })
		delete(m.current, name)
		m.current[to] = file
	case action >= 10:
		m.steps = append(m.steps, "erase "+name)
		m.sparingOthers(file, func() { m.erase(name) })
		delete(m.current, name)
		if left := m.kept(func(f int) bool { return f == file }); len(left) > 0 {
			w.t.Fatalf("after %q, the file has left %q", m.steps, left)
		}
	}
}

func TestIsSameFile(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		newer, older Object
		markers      int
		want         bool
	}{
		"one number, below a marker":       {Object{File: 1, ETag: "b"}, Object{File: 1, ETag: "a"}, 1, true},
		"two numbers":                      {Object{File: 2, ETag: "b"}, Object{File: 1, ETag: "a"}, 0, false},
		"two numbers, one content":         {Object{File: 2, ETag: "a"}, Object{File: 1, ETag: "a"}, 1, false},
		"no numbers":                       {Object{ETag: "b"}, Object{ETag: "a"}, 0, true},
		"no numbers, below a marker":       {Object{ETag: "b"}, Object{ETag: "a"}, 1, false},
		"a new file above an old one":      {Object{File: 2, ETag: "b"}, Object{ETag: "a"}, 0, false},
		"an old version that was restored": {Object{File: 2, ETag: "a"}, Object{ETag: "a"}, 1, true},
	} {
		equal(t, name, c.newer.isSameFile(c.older, c.markers), c.want)
	}
}

// TestErasingModel checks that a permanent deletion removes all of one file and nothing of another, whatever names and
// states of versioning they have passed through.
func TestErasingModel(t *testing.T) {
	t.Parallel()
	for seed := range uint64(100) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			m := fileModel{w: newMoveWorld(t), current: map[string]int{}, fileOf: map[string]int{}}
			random := rand.New(rand.NewPCG(seed, 0))
			for range 60 {
				m.step(random)
			}

			for _, name := range slices.Sorted(maps.Keys(m.current)) {
				equal(t, "file of "+name, m.fileOf[m.w.current(name).ETag], m.current[name])
			}
			m.w.sound(t)
		})
	}
}
