//go:build !quick

package testcluster_test

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster"
	"ringbin/testcluster/client"
	"ringbin/testcluster/internal/secondsite"
	"ringbin/testcluster/testenv"
)

// subscriber is an account whose uploads cost a cent for each period.
type subscriber struct {
	t       *testing.T
	c       *testcluster.Cluster
	id, key string
}

func newSubscriber(t *testing.T, c *testcluster.Cluster, cents int64) subscriber {
	t.Helper()
	s := subscriber{t: t, c: c}
	s.id, s.key = c.Account(cents)
	c.ForgetAccount(s.key) // the tests check the exact balance

	var lasting struct{ Key string }
	if err := s.send(http.MethodPost, "/api/auth/apikeys", `{"name":"lasting","expiresInDays":1000}`, http.StatusOK).JSON(&lasting); err != nil {
		t.Fatal(err)
	}
	s.key = lasting.Key
	return s
}

func (s subscriber) send(method, path, body string, status int) client.Answer {
	s.t.Helper()
	a, err := s.c.Client(0, s.key).Do(method, path, map[string]string{"Content-Type": "application/json"}, strings.NewReader(body))
	if err != nil || a.Status != status {
		s.t.Fatalf("%s %s: %d %s (%v), want %d", method, path, a.Status, a.Body, err, status)
	}
	return a
}

func uploadPath(b []byte) string { return "/api/content/" + storage.SumCID(b).String() }

func (s subscriber) upload(name string, b []byte) {
	s.t.Helper()
	s.send(http.MethodPost, "/api/content?retention_months=1&filename="+name, string(b), http.StatusCreated)
}

func (s subscriber) subscribe(name string, b []byte) {
	s.t.Helper()
	s.upload(name, b)
	s.send(http.MethodPut, uploadPath(b)+"/renewal", `{"days":30}`, http.StatusOK)
}

func (s subscriber) depositFiveCents() {
	s.t.Helper()
	s.key = s.c.AdminToken()
	s.send(http.MethodPost, "/api/admin/accounts/"+s.id+"/deposit", fmt.Sprintf(`{"amount_cents":5,"reference":%q}`, s.id), http.StatusOK)
}

// expect lets the leader's loops run several times, and then checks the balance and that the contents are served.
func (s subscriber) expect(when string, cents int64, served ...[]byte) {
	s.t.Helper()
	time.Sleep(12 * time.Second) // virtual
	if got, err := s.c.Client(0, s.key).Balance(); err != nil || got != cents {
		s.t.Fatalf("%s: the balance is %d (%v), want %d", when, got, err, cents)
	}
	for _, b := range served {
		if got, err := s.c.Client(1, "").Get(storage.SumCID(b)); err != nil || !bytes.Equal(got, b) {
			s.t.Fatalf("%s: the content is not served: %v", when, err)
		}
	}
}

func jumpClocks(c *testcluster.Cluster, ahead time.Duration) {
	for i := range c.Len() {
		c.SetClock(i, ahead)
	}
	c.WaitFor("date that follows the clocks", func() bool {
		return (time.Until(time.UnixMilli(c.Node(0).Times().Date)) - ahead).Abs() < time.Hour
	})
}

func settleClocks(c *testcluster.Cluster) {
	c.Configure(`{"clock_proof_seconds":2}`)
	c.WaitFor("settled date", func() bool {
		now := c.Node(0).Times()
		return now.Date-now.Settled < time.Hour.Milliseconds()
	})
}

// TestSimRenewalsSurviveAYearsJump sets all clocks a year ahead, first for a moment and then for good.
func TestSimRenewalsSurviveAYearsJump(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		const year = 365 * 24 * time.Hour
		c := testcluster.Start(t, 3, testcluster.Options{})
		rich, poor := newSubscriber(t, c, 12), newSubscriber(t, c, 1)
		renewed, plain, unpaid := content(1, 5000), content(2, 5000), content(3, 5000)
		rich.subscribe("renewed", renewed)
		rich.upload("plain", plain)
		poor.subscribe("unpaid", unpaid)

		jumpClocks(c, year)
		rich.expect("during the jump", 10, renewed)
		jumpClocks(c, 0)
		rich.expect("after the jump", 10, renewed, plain, unpaid)

		for i := range c.Len() {
			c.Kill(i)
			c.SetClock(i, year)
		}
		restartAll(c)
		c.WaitReady()
		rich.expect("after a year of downtime", 10, renewed)
		settleClocks(c)
		rich.expect("once the date has settled", 9, renewed)

		leader := c.WaitLeader()
		c.Kill(leader)
		c.Restart(leader)
		c.WaitReady()
		rich.expect("after an election", 9, renewed)

		listed := poor.send(http.MethodGet, "/api/files?include_expired=true", "", http.StatusOK).Body
		for _, want := range []string{`"status":"expired"`, `"filename":"unpaid"`, `"renewal_unpaid":true`} {
			if !bytes.Contains(listed, []byte(want)) {
				t.Errorf("the list lacks %s: %s", want, listed)
			}
		}
		poor.send(http.MethodGet, uploadPath(unpaid), "", http.StatusNotFound)
		poor.depositFiveCents()
		poor.expect("after a deposit", 4, unpaid)

		rich.send(http.MethodPost, uploadPath(plain)+"/extend", `{"days":30,"max_cost_cents":1}`, http.StatusOK)
		rich.expect("after a late extension", 8, plain)
	})
}

// TestSimExpiredContentNeedsItsBytes loses the replicas of expired content, which nothing repairs. One replica is enough
// to restore an upload. Without any, nothing is charged.
func TestSimExpiredContentNeedsItsBytes(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Disks: true})
		s := newSubscriber(t, c, 2)
		saved, lost := content(1, 5000), content(2, 5000)
		s.upload("saved", saved)
		s.subscribe("lost", lost)
		c.WaitConverged()
		jumpClocks(c, 31*24*time.Hour)
		settleClocks(c)
		s.expect("after the expiry", 0)

		wipe := func(i int) {
			c.WipeBlobs(i)
			c.Restart(i)
			c.WaitReady()
			c.WaitConverged()
		}
		wipe(0)
		wipe(1)
		s.send(http.MethodPut, uploadPath(lost)+"/renewal", `{"days":36000}`, http.StatusOK)
		c.Configure(`{"price_cents_per_gib_month":10000}`) // only the long renewal costs more than the deposit
		s.depositFiveCents()
		s.send(http.MethodPost, uploadPath(saved)+"/extend", `{"days":30}`, http.StatusOK)

		wipe(2)
		s.send(http.MethodPut, uploadPath(lost)+"/renewal", `{"days":30}`, http.StatusOK)
		refusal := s.send(http.MethodPost, uploadPath(lost)+"/extend", `{"days":30}`, http.StatusServiceUnavailable)
		if !strings.Contains(string(refusal.Body), "content_lost") {
			t.Errorf("the refusal invites a retry: %s", refusal.Body)
		}
		s.expect("without a replica", 4, saved)
	})
}

func passFirstExpiry(c *testcluster.Cluster) {
	jumpClocks(c, 31*24*time.Hour)
	settleClocks(c)
}

func TestSimRenewalWaitsForLostContent(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{}, func(c *codedRig) {
		s := newSubscriber(c.t, c.Cluster, 10)
		lost, intact := c.contents[c.cids[0]], content(100, 5000)
		s.subscribe("lost", lost)
		c.Code(storage.Scheme42)
		pulled := c.pullThreeShards()
		s.subscribe("intact", intact)

		passFirstExpiry(c.Cluster)
		s.expect("while shards are missing", 7, intact)
		s.send(http.MethodPost, uploadPath(lost)+"/extend", `{"days":30}`, http.StatusServiceUnavailable)
		c.passGracePeriods(3)

		for _, p := range pulled {
			c.ReturnDrive(p.node, p.drive)
		}
		c.WaitConverged()
		s.expect("after the drives have returned", 6, lost)

		c.Kill(2)
		c.WaitLeader()
		jumpClocks(c.Cluster, 62*24*time.Hour)
		settleClocks(c.Cluster)
		s.expect("while a node is down", 4, lost, intact)
		c.Restart(2)
	})
}

func TestSimLateExtensionOfCodedContent(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{}, func(c *codedRig) {
		s := newSubscriber(c.t, c.Cluster, 2)
		extended, renewed := content(100, codedBytes), content(101, codedBytes)
		s.upload("extended", extended)
		s.subscribe("renewed", renewed)
		c.Code(storage.Scheme42)
		c.SetGrace(time.Hour)
		passFirstExpiry(c.Cluster)
		s.expect("after the expiry", 0)

		s.depositFiveCents()
		s.send(http.MethodPost, uploadPath(extended)+"/extend", `{"days":30}`, http.StatusOK)
		s.expect("after the extension", 3, extended, renewed)
		if c.Shards(storage.SumCID(extended)) == nil || c.Shards(storage.SumCID(renewed)) == nil {
			t.Error("the content has lost its shards")
		}

		c.passGracePeriods(2)
		s.expect("after garbage collection", 3, extended, renewed)
	})
}

// expireTwoUploads returns a function that brings them back, one by an extension and one by its renewal.
func expireTwoUploads(t *testing.T, c *testcluster.Cluster) (bringBack func()) {
	t.Helper()
	s, extended := newSubscriber(t, c, 2), content(1, 5000)
	s.upload("extended", extended)
	s.subscribe("renewed", content(2, 5000))
	passFirstExpiry(c)
	s.expect("after the expiry", 0)

	return func() {
		s.depositFiveCents()
		s.send(http.MethodPost, uploadPath(extended)+"/extend", `{"days":30}`, http.StatusOK)
		s.expect("after the extension", 3)
	}
}

func TestSimLateExtensionReachesStandby(t *testing.T) {
	testenv.Long(t)
	seed := simSeed(t)
	testcluster.Simulate(t, seed, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 1, testcluster.Options{Drives: func(int) []int64 { return []int64{1 << 30} }})
		bringBack := expireTwoUploads(t, c)

		site := secondsite.New(t, c, seed, 1)
		if err := site.Start(); err != nil {
			t.Fatal(err)
		}
		site.Await("the first copy", secondsite.CaughtUp())

		bringBack()
		site.Await("the extension", secondsite.CaughtUp())
		site.Stop()
		if site.Check() > 0 {
			t.Fatal("the standby is not promotable without a loss")
		}
	})
}

func TestSimLateExtensionReachesBackup(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := &followedRig{t: t}
		c.Cluster = testcluster.Start(t, 1, testcluster.Options{})
		bringBack := expireTwoUploads(t, c.Cluster)

		c.Kill(0)
		c.target = node.BackupSchedule{To: t.TempDir(), Follow: true, Every: followPeriod}
		c.Reconfigure(0, func(cfg *node.Config) { cfg.Backup = c.target })
		c.Restart(0)
		c.WaitReady()
		c.awaitShipped()
		before := c.verify("", c.timeline().Ranges[0].Last)

		bringBack()
		index, _, _ := c.Node(0).StateHash()
		c.WaitFor("the extension in the backup", func() bool { return c.awaitShipped() >= index })
		if after := c.verify("", c.timeline().Ranges[0].Last); after.Checked != before.Checked+2 {
			t.Errorf("the backup had %d blobs and has %d, want two more", before.Checked, after.Checked)
		}
	})
}

func TestSimExtensionWaitsForLostContent(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{}, func(c *codedRig) {
		s := newSubscriber(c.t, c.Cluster, 10)
		lost := c.contents[c.cids[0]]
		s.upload("lost", lost)
		c.Code(storage.Scheme42)
		pulled := c.pullThreeShards()

		s.send(http.MethodPost, uploadPath(lost)+"/extend", `{"days":30}`, http.StatusServiceUnavailable)
		passFirstExpiry(c.Cluster)
		c.passGracePeriods(3)

		for _, p := range pulled {
			c.ReturnDrive(p.node, p.drive)
		}
		c.WaitConverged()
		s.expect("after the drives have returned", 9, lost)
		s.send(http.MethodPost, uploadPath(lost)+"/extend", `{"days":30}`, http.StatusOK)
	})
}

// TestSimRenewedFileDuringUpgrade checks that a file cannot lose its renewal at the level that does not move it.
func TestSimRenewedFileDuringUpgrade(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 1, testcluster.Options{Configure: func(_ int, cfg *node.Config) { cfg.Level = new(meta.Level7) }})
		s, old, changed := newSubscriber(t, c, 10), content(1, 5000), content(2, 5000)
		s.subscribe("file", old)

		s.send(http.MethodPost, "/api/content?retention_months=1&filename=file", string(changed), http.StatusConflict)
		s.send(http.MethodPost, "/api/content?retention_months=1&filename=file", string(old), http.StatusOK)
		s.send(http.MethodPost, "/api/content?retention_months=1&filename=other&max_cost_cents=0", string(changed), http.StatusConflict)
		s.upload("other", changed)
		s.expect("after two uploads", 8)
	})
}
