package chaos

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path"
	"slices"

	"golang.org/x/sync/errgroup"

	"ringbin/api/client"
	"ringbin/storage"
)

// readsAtOnce limits the concurrent reads of a check.
const readsAtOnce = 8

// Verdict lists the writes that did not take effect exactly once. Each finding is a sentence.
type Verdict struct {
	Acknowledged int      `json:"acknowledged_writes"`
	Lost         []string `json:"lost"`
	Duplicates   []string `json:"duplicates"`
	WrongCharges []string `json:"wrong_charges"`
}

// Findings returns all three kinds of findings.
func (v Verdict) Findings() []string { return slices.Concat(v.Lost, v.Duplicates, v.WrongCharges) }

// SetBaseline excludes what an account already has from the verdict. Call it before the first request.
func (j *Journal) SetBaseline(ctx context.Context, account *client.Client) (err error) {
	j.before, err = takeInventory(ctx, []*client.Client{account})
	return err
}

// Check compares the journal with the cluster, after the clients have finished. It needs a client with the full-access key
// of each account that they have used, and at least one. Those clients must bypass the relay.
func (j *Journal) Check(ctx context.Context, accounts ...*client.Client) (Verdict, error) {
	c := j.newCheck(accounts[0])
	var err error
	if c.now, err = takeInventory(ctx, accounts); err != nil {
		return Verdict{}, err
	}

	v := Verdict{WrongCharges: c.findWrongCharges()}
	for _, w := range c.writes {
		if w.acknowledged != (effect{}) {
			v.Acknowledged++
		}
	}
	if v.Lost, err = c.findLost(ctx); err != nil {
		return Verdict{}, err
	}
	if v.Duplicates, err = c.findDuplicates(ctx); err != nil {
		return Verdict{}, err
	}
	return v, nil
}

// check has a copy of a journal, which a late attempt of a finished client cannot change.
type check struct {
	reader      *client.Client
	before, now inventory
	writes      []write
	created     map[item]bool
	removed     map[string]bool
}

func (j *Journal) newCheck(reader *client.Client) *check {
	j.mu.Lock()
	defer j.mu.Unlock()
	c := &check{reader: reader, before: j.before, created: maps.Clone(j.created), removed: maps.Clone(j.removed)}
	for _, w := range j.writes {
		c.writes = append(c.writes, *w)
	}
	return c
}

func (c *check) findLost(ctx context.Context) ([]string, error) {
	findings := make([]string, len(c.writes))
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(readsAtOnce)
	for i, w := range c.writes {
		reads.Go(func() (err error) {
			findings[i], err = c.describeLoss(ctx, w)
			return err
		})
	}

	if err := reads.Wait(); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(findings, func(f string) bool { return f == "" }), nil
}

// describeLoss returns "" unless a write is lost.
func (c *check) describeLoss(ctx context.Context, w write) (string, error) {
	created, paid := w.acknowledged.created, w.acknowledged.paid
	isGivenUp := w.isBegun && !w.decided
	switch {
	case isGivenUp && w.resumes && !c.removed[path.Base(w.request)]:
		return "the client gave up the resumable upload " + w.request + " before a final response, and did not delete it", nil
	case isGivenUp && !w.resumes:
		return fmt.Sprintf("the client gave up %s with the Idempotency-Key %q before a final response", w.request, w.key), nil
	case created != item{} && !c.removed[created.id]:
		return describeFailedRead(created.String(), c.readItem(ctx, created))
	case paid != Charge{} && !c.removed[paid.CID]:
		return describeFailedRead("content "+paid.CID, c.readContent(ctx, paid.CID))
	}
	return "", nil
}

var errMissing = errors.New("it does not exist")

// describeFailedRead separates the errors that prove a loss from those that prevent a verdict.
func describeFailedRead(what string, err error) (string, error) {
	switch {
	case err == nil:
		return "", nil
	case errors.Is(err, errMissing), isAbsent(err):
		return what + " was acknowledged, but does not exist", nil
	case errors.Is(err, client.ErrCorrupt):
		return what + " was acknowledged, but has other bytes", nil
	}
	return "", fmt.Errorf("read %s: %w", what, err)
}

func (c *check) readItem(ctx context.Context, it item) error {
	if stored, isListed := c.now.items[it]; isListed {
		return stored.verify(ctx)
	}

	status, err := probe(ctx, c.reader, it)
	if status == http.StatusNotFound {
		return errMissing
	}
	return err
}

func (c *check) readContent(ctx context.Context, text string) error {
	cid, err := storage.ParseCID(text)
	if err != nil {
		return err
	}
	return c.reader.Clone().Get(ctx, cid, io.Discard)
}

// findDuplicates reports the items and versions that no acknowledged write explains. A client that gives up without an
// Idempotency-Key leaves the same traces as one that repeats its request.
func (c *check) findDuplicates(ctx context.Context) ([]string, error) {
	known, updates := map[item]bool{}, map[item]int64{}
	for _, w := range c.writes {
		known[w.acknowledged.created] = true
		updates[w.acknowledged.updated]++
	}

	const unknown = " exists, but the client never received its ID"
	findings := []string{}
	for it, stored := range c.now.items {
		earlier, isOld := c.before.items[it]
		added := stored.Version - earlier.Version
		if !isOld && !known[it] {
			findings = append(findings, it.String()+unknown)
		} else if added > updates[it] {
			findings = append(findings, fmt.Sprintf("%s has %d new versions after %d acknowledged updates", it, added, updates[it]))
		}
	}

	for it := range c.created {
		if _, isListed := c.now.items[it]; isListed || known[it] {
			continue
		}
		status, err := probe(ctx, c.reader, it)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", it, err)
		}
		if status == http.StatusOK {
			findings = append(findings, it.String()+unknown)
		}
	}

	slices.Sort(findings)
	return findings, nil
}

func (c *check) findWrongCharges() []string {
	var entries []Entry
	for id, e := range c.now.entries {
		if _, isOld := c.before.entries[id]; !isOld {
			entries = append(entries, e)
		}
	}

	var acknowledged, unknown []Charge
	for _, w := range c.writes {
		paid := w.acknowledged.paid
		acknowledged = append(acknowledged, paid)
		if w.resumes && paid != (Charge{}) { // its cost is not known
			unknown = append(unknown, paid)
		}
	}

	findings := []string{}
	for _, b := range WrongBills(entries, acknowledged, unknown) {
		findings = append(findings, b.String())
	}
	return findings
}
