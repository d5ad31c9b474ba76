//go:build !quick

package testcluster_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/backup"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// The size and the pace of a history.
const (
	restoresPerHistory = 3
	stepsPerRestore    = 30
	stepsPerSnapshot   = 8                      // on average, without a continuous backup
	stepPause          = 250 * time.Millisecond // the dates of a cluster may differ from its clocks by 50 ms
)

// pastTotals adds up the histories of a run.
type pastTotals struct {
	histories, undos, snapshots, logPoints int

	returned int            // items that were deleted or overwritten, and that a restore has brought back
	refused  map[string]int // by kind: accesses that were open at a moment that came back, and that stayed withdrawn
}

// TestSimGoingBack mixes grants, restrictions, revocations, burns and takedowns on all five APIs with undo, and with
// restores to random moments, also of histories that an earlier restore has abandoned. Even seeds have a continuous
// backup, and odd ones snapshots. Each time, the data of that moment must return, and no access that was withdrawn since.
// RINGBIN_HISTORIES sets the number of histories.
func TestSimGoingBack(t *testing.T) {
	testenv.Long(t)
	wanted, err := strconv.Atoi(cmp.Or(os.Getenv("RINGBIN_HISTORIES"), "10"))
	if err != nil {
		t.Fatalf("RINGBIN_HISTORIES: %v", err)
	}

	total := pastTotals{refused: map[string]int{}}
	for seed := simSeed(t); total.histories < wanted; seed++ {
		total.histories++
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			testcluster.Simulate(t, seed, func(t *testing.T) {
				t.Helper()
				startPastHistory(t, seed, &total).run()
			})
		})
	}

	t.Logf("%d histories with %d undos, %d restored snapshots and %d restored points of a log; %d lost items returned; access that stayed withdrawn: %v",
		total.histories, total.undos, total.snapshots, total.logPoints, total.returned, total.refused)
	if wanted > 1 && !t.Failed() && (total.returned == 0 || len(total.refused) == 0) {
		t.Error("the histories have not put the rules to a test")
	}
}

// pastKey is a key as the API returns it. The zero value is an anonymous client.
type pastKey struct{ API, ID, Key string }

// pastMoment is the oracle after a step.
type pastMoment struct {
	time      time.Time
	at        string // selects it in a restore; "": the backup lacks it
	data      pastData
	decisions pastDecisions
}

// pastHistory is a single node with its backup, and what its clients know.
type pastHistory struct {
	t       *testing.T
	c       *testcluster.Cluster
	rng     *rand.Rand
	total   *pastTotals
	target  string
	follows bool

	ownerAccount, friendAccount string
	owner                       map[string]pastKey // by API; they are never revoked
	friend, stranger            pastKey
	fixedBin                    string // private, and never changed

	data      pastData
	decisions pastDecisions
	moments   []pastMoment
	wentBack  bool
	focus     *pastItem // the only item that steps work on; nil: any

	// These grow in every branch of the history.
	serial      int
	allItems    []pastItem
	allContents []string
	allKeys     []pastKey
	log         []string
}

func startPastHistory(t *testing.T, seed uint64, total *pastTotals) *pastHistory {
	t.Helper()
	h := &pastHistory{
		t: t, rng: rand.New(rand.NewPCG(seed, 0)), total: total, target: filepath.Join(t.TempDir(), "backup"), follows: seed%2 == 0,
		owner:     map[string]pastKey{},
		data:      pastData{contents: map[pastItem]string{}, buckets: map[string]bool{}, keys: map[string]bool{}},
		decisions: pastDecisions{choices: map[pastChoice]bool{}, passwords: map[pastItem][]string{}},
	}
	h.c = testcluster.Start(t, 1, testcluster.Options{Configure: func(_ int, cfg *node.Config) {
		if h.follows {
			cfg.Backup = node.BackupSchedule{To: h.target, Follow: true}
		}
	}})
	h.c.Configure(`{"rate_limit_ip_per_minute":0,"paste69":{"rates":{"write_key":{"per_second":0},"read_key":{"per_second":0},"read_addr":{"per_second":0}}}}`)

	h.addAccounts()
	h.addItems()
	h.awaitBackup()
	return h
}

func (h *pastHistory) addAccounts() {
	newAccount := func(name string) string {
		var made struct{ ID string }
		h.decode(h.must(h.operator(), "POST /api/admin/accounts", fmt.Sprintf(`{"email":"%s@example.org","name":%[1]q,"balance_cents":10000}`, name)), &made)
		return made.ID
	}
	newKey := func(account, api string) pastKey {
		options := map[string]string{"pastewizard": `,"scopes":["read","write"],"rate_limit_per_minute":0`}
		return h.newKey(h.operator(), "/api/admin/accounts/"+account+"/apikeys", api, options[api])
	}

	h.ownerAccount, h.friendAccount = newAccount("owner"), newAccount(friendName)
	for _, api := range []string{"hashbin", "paste69", "jsonbin", "pastewizard", "s3"} {
		h.owner[api] = newKey(h.ownerAccount, api)
	}
	h.friend, h.stranger = newKey(h.friendAccount, "s3"), newKey(newAccount("stranger"), "pastewizard")
}

func (h *pastHistory) addItems() {
	const fixed = `{"text":"fixed"}`
	h.must(h.owner["s3"], "PUT /fixed", "")
	h.must(h.owner["s3"], "PUT /fixed/a", fixed)
	h.fixedBin = h.postBin(fixed, true)

	for _, api := range pastAPIs {
		h.postKey(api)
	}
	h.postNote(true)
	h.postNote(false)
	for _, step := range []func(){h.createBucket, h.setBucketACL, h.setMember, h.putObject, h.upload, h.createPaste, h.createBin} {
		time.Sleep(stepPause)
		step()
	}
}

func (h *pastHistory) run() {
	var steps []func(*pastHistory)
	for _, s := range pastSteps {
		steps = append(steps, slices.Repeat([]func(*pastHistory){s.run}, s.weight)...)
	}

	for range restoresPerHistory {
		for n := range stepsPerRestore {
			h.recordMoment(n == 0 || h.rng.IntN(stepsPerSnapshot) == 0)
			steps[h.rng.IntN(len(steps))](h)
		}
		h.recordMoment(true)
		h.validateOracle()
		h.restore()
	}
}

func (h *pastHistory) recordMoment(takesSnapshot bool) {
	time.Sleep(stepPause)
	m := pastMoment{time: time.Now(), data: h.data.clone(), decisions: h.decisions.clone()}
	switch {
	case h.follows:
		m.at = m.time.Format(time.RFC3339Nano)
	case takesSnapshot:
		m.at = h.backUp(false)
	}

	h.moments = append(h.moments, m)
	h.logf("moment %d %s", len(h.moments)-1, m.at)
	time.Sleep(stepPause)
}

// decisionsAt returns the decisions of the last moment before a time.
func (h *pastHistory) decisionsAt(at time.Time) pastDecisions {
	later, _ := slices.BinarySearchFunc(h.moments, at, func(m pastMoment, at time.Time) int { return m.time.Compare(at) })
	return h.moments[max(0, later-1)].decisions
}

func (h *pastHistory) backUp(adopts bool) (name string) {
	report, err := backup.Create(h.t.Context(), backup.CreateOptions{Dir: h.target, Source: &source{c: h.c}, Adopt: adopts})
	if err != nil {
		h.failf("backup: %v", err)
	}
	return report.Name
}

// awaitBackup waits until a continuous backup has all that the node has applied.
func (h *pastHistory) awaitBackup() {
	if !h.follows {
		return
	}
	applied := h.c.Status(0).Applied
	h.c.WaitFor("the backup", func() bool {
		time.Sleep(time.Second)
		all := h.c.Status(0).Followers
		return len(all) == 1 && all[0].Reaches != nil && all[0].Index >= applied
	})
}

// restore replaces the node by one from a random moment, which continues the same backup.
func (h *pastHistory) restore() {
	m, _ := chooseFrom(h, h.moments, func(m pastMoment) bool { return m.at != "" })
	h.must(h.owner["s3"], "PUT /fixed/last", "") // so that the log reaches beyond the last moment
	h.c.Stop(0)
	h.c.MoveDataDir(0, h.c.DataDir(0), "/"+h.newName("abandoned"))

	report, err := h.c.RestoreAt(0, h.target, m.at)
	if err != nil {
		h.failf("restoring %s: %v", m.at, err)
	}
	h.logf("RESTORE %s: %+v", m.at, report.Point.Corrections)
	h.resume()

	for i, content := range m.data.contents {
		if h.data.contents[i] != content && !h.decisions.has(content, isTakenDown) && !h.decisions.has(i.String(), isBurned) {
			h.total.returned++
		}
	}
	if h.follows {
		h.total.logPoints++
	} else {
		h.total.snapshots++
	}

	h.data = m.data.clone()
	for i := range h.data.mistakes {
		h.data.mistakes[i].predatesRestore = true
	}
	h.checkItems(h.allItems, m.decisions)
	h.checkKeys(m.decisions)
	h.repeatKeyCreation()
	h.checkReplacedContent(m)
}

// checkReplacedContent checks that an access which was withdrawn, and then granted to other content, does not open the
// content of the restored moment.
func (h *pastHistory) checkReplacedContent(restored pastMoment) {
	later := slices.DeleteFunc(slices.Clone(h.moments), func(m pastMoment) bool { return !m.time.After(restored.time) })
	for _, i := range h.allItems {
		for _, p := range h.decisions.probesOf(i) {
			isReopened := h.isReadable(i) && restored.decisions.allows(p) && h.decisions.allows(p)
			if !isReopened || !staysClosed(p, h.data.contents[i], later) {
				continue
			}
			if h.works(p) {
				h.failf("an access to other content has reopened that of the moment: %+v", p)
			}
			h.total.refused["replaced content"]++
		}
	}
}

// resume starts a restored node, and lets it take over the target. The node follows only after that, so that it does not
// wait for its next attempt.
func (h *pastHistory) resume() {
	schedule := h.c.Config(0).Backup
	start := func(s node.BackupSchedule) {
		h.c.Reconfigure(0, func(cfg *node.Config) { cfg.Backup = s })
		h.c.Restart(0)
		h.c.WaitReady()
	}

	start(node.BackupSchedule{})
	h.backUp(true)
	if h.follows {
		h.c.Stop(0)
		start(schedule)
		h.awaitBackup()
	}
}

// validateOracle runs before the first undo or restore. Until then, the node must allow exactly what the oracle does.
// Afterwards it may allow less, because access survives only if both states have it.
func (h *pastHistory) validateOracle() {
	if h.wentBack {
		return
	}
	h.wentBack = true

	var probes []pastProbe
	for _, i := range h.allItems {
		if h.isReadable(i) {
			probes = append(probes, h.decisions.probesOf(i)...)
		}
	}
	for _, k := range h.allKeys {
		probes = append(probes, pastProbe{access: guestKey, key: k.ID})
	}
	for _, p := range probes {
		if got, want := h.works(p), h.decisions.allows(p); got != want {
			h.failf("the oracle is wrong: %+v works: %t", p, got)
		}
	}
}

// checkItems checks that the items have their content, and no withdrawn access. `then` are the decisions of the moment
// that has come back.
func (h *pastHistory) checkItems(items []pastItem, then pastDecisions) {
	for _, i := range items {
		content, exists := h.data.contents[i]
		switch {
		case h.decisions.has(i.String(), burnsOnRead):
		case h.isReadable(i):
			h.expectContent(i)
		default:
			h.works(pastProbe{access: ownedContent, item: i}) // it fails the test for content that was taken down
		}
		if exists && h.decisions.has(content, isTakenDown) && !then.has(content, isTakenDown) {
			h.total.refused[isTakenDown]++
		}

		for _, p := range h.decisions.probesOf(i) {
			h.checkProbe(p, h.data.contents[i] != "" && then.allows(p))
		}
	}
}

func (h *pastHistory) checkKeys(then pastDecisions) {
	for _, k := range h.allKeys {
		p := pastProbe{access: guestKey, key: k.ID}
		h.checkProbe(p, h.data.keys[k.ID] && then.allows(p))
	}
}

func (h *pastHistory) checkProbe(p pastProbe, wasOpen bool) {
	if h.decisions.allows(p) {
		return
	}
	if h.works(p) {
		h.failf("a withdrawn access is back: %+v", p)
	}
	if wasOpen {
		h.total.refused[p.access]++
	}
}

func (h *pastHistory) expectContent(i pastItem) {
	if a := h.read(pastProbe{access: ownedContent, item: i}); !strings.Contains(string(a.Body), h.data.contents[i]) {
		h.failf("%s lacks %.25s: %d %.200s", i, h.data.contents[i], a.Status, a.Body)
	}
}

// works reports whether an access is open. Content that was taken down fails the test, whoever gets it.
func (h *pastHistory) works(p pastProbe) bool {
	a := h.read(p)
	if a.Status >= http.StatusInternalServerError || a.Status == http.StatusTooManyRequests {
		h.failf("%+v has no clear result: %d %s", p, a.Status, a.Body)
	}
	for _, content := range h.allContents {
		if h.decisions.has(content, isTakenDown) && strings.Contains(string(a.Body), content) {
			h.failf("content that was taken down is back: %+v", p)
		}
	}

	if p.access == renewedUpload {
		return strings.Contains(string(a.Body), `"renewal_days":30`)
	}
	return a.Status == http.StatusOK
}

func (h *pastHistory) read(p pastProbe) testcluster.Answer {
	i := p.item
	switch p.access {
	case guestKey:
		k := h.allKeys[slices.IndexFunc(h.allKeys, func(k pastKey) bool { return k.ID == p.key })]
		return h.ask(k, map[string]string{
			"hashbin": "GET /api/balance", "paste69": "GET /p/list", "jsonbin-access": "GET /v3/b/" + h.fixedBin,
			"pastewizard": "POST /api/v1/paste_create.php", "s3": "GET /fixed/a",
		}[k.API], map[string]string{"pastewizard": `{"content":"short"}`}[k.API])
	case renewedUpload:
		return h.ask(h.owner["hashbin"], "GET /api/content/"+i.id+"/renewal", "")
	}

	api := map[string]string{kindObject: "s3", kindUpload: "hashbin", kindPaste: "paste69", kindNote: "pastewizard", kindBin: "jsonbin"}[i.kind]
	path := map[string]string{kindObject: "/" + i.bucket + "/", kindUpload: "/", kindPaste: "/raw/", kindNote: "/api/v1/raw.php?hash=", kindBin: "/v3/b/"}[i.kind]
	key := map[string]pastKey{
		ownedContent: h.owner[api], deniedObject: h.owner[api], burnedNote: h.owner[api], memberObject: h.friend, foreignNote: h.stranger, unlockedNote: h.stranger,
	}[p.access]
	referrer := map[string]string{ownedContent: officeReferrer}[p.access]
	version := map[string]string{kindBin: "/latest"}[i.kind]
	return h.ask(key, "GET "+path+i.id+version, "", "Referer", referrer, "X-Paste-Password", p.password)
}

func (h *pastHistory) operator() pastKey { return pastKey{API: "hashbin", Key: h.c.Operator(0).Key} }

func (h *pastHistory) newKey(creator pastKey, path, api, options string) pastKey {
	var k pastKey
	h.decode(h.must(creator, "POST "+path, fmt.Sprintf(`{"name":%q,"api":%q%s}`, h.newName("key"), api, options)), &k)
	k.API = api
	return k
}

// ask sends a request. `header` has names and values in turn, and an empty value omits its name.
func (h *pastHistory) ask(k pastKey, request, body string, header ...string) testcluster.Answer {
	cl, headers := h.c.Client(0, ""), map[string]string{}
	if strings.HasPrefix(body, "{") {
		headers["Content-Type"] = "application/json"
	}
	for pair := range slices.Chunk(header, 2) {
		headers[pair[0]] = pair[1]
	}
	maps.DeleteFunc(headers, func(_, value string) bool { return value == "" })

	switch k.API {
	case "jsonbin":
		headers["X-Master-Key"] = k.Key
	case "jsonbin-access":
		headers["X-Access-Key"] = k.Key
	case "s3":
		cl.KeyID, cl.Key = k.ID, k.Key
	default:
		cl.Key = k.Key
	}

	method, path, _ := strings.Cut(request, " ")
	a, err := cl.Do(method, path, headers, strings.NewReader(body))
	if err != nil {
		h.failf("%s: %v", request, err)
	}
	return a
}

// send is [pastHistory.ask] for a request that is part of the history.
func (h *pastHistory) send(k pastKey, request, body string, header ...string) testcluster.Answer {
	a := h.ask(k, request, body, header...)
	h.logf("%s %.200s %q: %d %.120s", request, strings.ReplaceAll(body, "xx", ""), header, a.Status, a.Body)
	return a
}

func (h *pastHistory) must(k pastKey, request, body string, header ...string) testcluster.Answer {
	a := h.send(k, request, body, header...)
	h.requireSuccess(request, a)
	return a
}

func (h *pastHistory) requireSuccess(request string, a testcluster.Answer) {
	if a.Status >= http.StatusMultipleChoices {
		h.failf("%s: %d %s", request, a.Status, a.Body)
	}
}

func (h *pastHistory) decode(a testcluster.Answer, v any) {
	if err := a.JSON(v); err != nil {
		h.failf("%s: %v", a.Body, err)
	}
}

// runUndo sends a request and its continuations. It returns the names whose content no node has, and whether an
// object was skipped because it would become public.
func (h *pastHistory) runUndo(request, referrer string) (gone []string, isWithheld bool) {
	for request != "null" {
		var step struct {
			Skipped []struct{ Name, Reason string }
			Next    json.RawMessage
		}
		h.decode(h.must(h.owner["hashbin"], "POST /api/undo", request, "Referer", referrer), &step)
		for _, s := range step.Skipped {
			if s.Reason == "lost" {
				gone = append(gone, s.Name)
			}
			isWithheld = isWithheld || s.Reason == "would_publish"
		}
		request = string(step.Next)
	}
	return gone, isWithheld
}

func (h *pastHistory) logf(format string, args ...any) {
	h.log = append(h.log, strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", ""))
}

func (h *pastHistory) failf(format string, args ...any) {
	h.t.Helper()
	h.t.Logf("the history:\n%s", strings.Join(h.log, "\n"))
	h.t.Fatalf(format, args...)
}
