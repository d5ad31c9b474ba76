package accounts

import (
	"context"
	"errors"
	"time"

	"ringbin/node/internal/periodic"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/meta"
)

// Limits of the expiry digest.
const (
	// After a pass over the accounts, a node rests digestRestFactor times as long as it has searched.
	digestRestFactor = 200
	digestRestLeast  = 5 * time.Second
	digestRestMax    = 6 * time.Hour

	digestUploadsMax = 1_000_000              // uploads that are read for one account
	digestSpacing    = 100 * time.Millisecond // between two mails of a node
	digestClaim      = mailTimeout + 5*time.Minute
	digestCloseWait  = 5 * time.Second

	outageWaitMax      = 10 * time.Minute // the wait doubles from digestRestLeast while the mail server fails
	deferredRetryAfter = 10 * time.Minute // for a mail that the server has refused temporarily
	rejectedRetryAfter = 24 * time.Hour
)

// DigestSender mails each account its [Warnings]. It runs on every node that has a mail server, because the leader
// may have none. A node claims a digest in the Raft log before it sends it, and records the result afterwards.
//
// It judges by the settled date, so a wrong clock causes no mail.
type DigestSender struct {
	s     *Service
	times func() clock.Times

	delivering chan struct{} // holds a value from a claim to its result, and after Close
	outageWait time.Duration
}

// NewDigestSender returns a sender that reads the cluster's clocks from `times`.
func NewDigestSender(s *Service, times func() clock.Times) *DigestSender {
	return &DigestSender{s: s, times: times, delivering: make(chan struct{}, 1)}
}

// Run sends the digests that become due, until ctx ends.
func (d *DigestSender) Run(ctx context.Context) {
	if !d.s.CanMail() {
		return
	}

	rest := digestRestLeast
	for periodic.Sleep(ctx, rest) == nil {
		searched, err := d.SendDue(ctx)
		if err != nil && ctx.Err() == nil {
			d.s.logger.Warn("sending the expiry digests failed, and will be retried", "err", err)
		}
		rest = min(max(digestRestFactor*searched, digestRestLeast), digestRestMax)
	}
}

// SendDue makes one pass over the accounts, and returns how long it has searched. It must not run concurrently.
func (d *DigestSender) SendDue(ctx context.Context) (searched time.Duration, err error) {
	pass := digestPass{DigestSender: d}
	began := time.Now()
	err = pass.run(ctx)
	return time.Since(began) - pass.waited, err
}

// Close waits briefly until the digest that is being sent is recorded, so that a restart does not repeat it.
func (d *DigestSender) Close(ctx context.Context) {
	select {
	case d.delivering <- struct{}{}:
	case <-time.After(digestCloseWait):
	case <-ctx.Done():
	}
}

// isOn reports whether this cluster may send digests.
func (d *DigestSender) isOn() bool {
	applied := d.s.state.Applied
	paused, err := applied.IsDigestPaused() // after an error the node halts
	handedOver := applied.Handover().Index != 0
	return applied.Settings().ExpiryDigest && err == nil && !paused && !handedOver
}

// digestPass is one pass over all accounts.
type digestPass struct {
	*DigestSender

	waited time.Duration // spent on deliveries, and not on the search
}

func (p *digestPass) run(ctx context.Context) error {
	for cursor := ""; p.isOn(); {
		page, next, err := p.s.state.Applied.Accounts(cursor, state.PageMax)
		if err != nil {
			return err
		}
		for _, a := range page {
			if err := p.visit(ctx, a); err != nil {
				return err
			}
		}

		if next == "" {
			break
		}
		cursor = next
	}
	return nil
}

func (p *digestPass) visit(ctx context.Context, a meta.Account) error {
	due, err := p.findDue(ctx, a)
	if err != nil || due == nil {
		return err
	}

	began := time.Now()
	defer func() { p.waited += time.Since(began) }()

	// The search read local state, and the owner may have acted since.
	if a, err = p.s.Account(ctx, Caller{Account: a.ID}); err != nil {
		return err
	}
	due, err = p.findDue(ctx, a)
	if err != nil || due == nil || !p.isOn() {
		return err
	}

	if err := p.deliver(ctx, due); err != nil {
		return err
	}
	return periodic.Sleep(ctx, max(digestSpacing, p.outageWait))
}

// dueDigest is a digest that should be sent now.
type dueDigest struct {
	to       string
	warnings *Warnings
	last     meta.Digest
}

// findDue returns nil if the account needs no digest now.
func (d *DigestSender) findDue(ctx context.Context, a meta.Account) (*dueDigest, error) {
	if a.Email == "" || a.Disabled { // an account that is being deleted is disabled, too
		return nil, nil
	}
	now := d.times()
	last, err := d.s.state.Applied.Digest(a.ID)
	if err != nil || now.Running < last.NotBefore {
		return nil, err
	}

	w := &Warnings{}
	if err := d.s.addUploadWarnings(ctx, w, a, now.Settled, digestUploadsMax); err != nil {
		return nil, err
	}
	if err := d.s.addKeyWarnings(w, a, now.Settled, func(meta.Key) bool { return true }); err != nil {
		return nil, err
	}

	if !isDigestDue(last, w, now.Settled) {
		return nil, nil
	}
	markExpired(w.Uploads.First, now.Date)
	markExpired(w.Renewals.First, now.Date)
	return &dueDigest{to: a.Email, warnings: w, last: last}, nil
}

// markExpired marks the uploads that are no longer served at a date, which is ahead of the settled date after an outage.
func markExpired(uploads []meta.Reference, date int64) {
	for i, upload := range uploads {
		if upload.Expires <= date && !upload.IsKeptByRenewal() {
			uploads[i].Expired = true
		}
	}
}

// deliver claims a digest, sends it and records the result. If the node crashes in between, the digest is sent
// again when the claim has expired.
func (p *digestPass) deliver(ctx context.Context, due *dueDigest) error {
	select {
	case p.delivering <- struct{}{}:
		defer func() { <-p.delivering }()
	case <-ctx.Done():
		return ctx.Err()
	}

	record := due.last
	record.Revision++
	record.NotBefore = p.times().Running + digestClaim.Milliseconds()
	err := p.s.state.RunCommand(ctx, meta.SetDigest{Digest: record})
	if isSuperseded(err) {
		return nil
	}
	if err != nil {
		return err
	}

	letter := composeDigest(due.to, due.warnings, p.s.pasteBaseURL, p.s.state.Settings().Contact)
	err = p.s.mails.send(ctx, letter)
	p.adjustOutageWait(err)

	record.Revision++
	if err == nil {
		record = withDigestSent(record, due.warnings, p.times().Settled)
	} else {
		record.NotBefore = p.times().Running + digestRetryAfter(err).Milliseconds()
	}
	return p.recordResult(ctx, record)
}

func (p *digestPass) adjustOutageWait(result error) {
	if result == nil || isRecipientError(result) {
		p.outageWait = 0
		return
	}
	p.outageWait = min(max(2*p.outageWait, digestRestLeast), outageWaitMax)
}

// recordResult retries for as long as a claim lasts, because an election must not cause a second mail.
func (d *DigestSender) recordResult(ctx context.Context, record meta.Digest) error {
	ctx, cancel := context.WithTimeout(ctx, digestClaim)
	defer cancel()

	for {
		err := d.s.state.RunCommand(ctx, meta.SetDigest{Digest: record})
		if err == nil || isSuperseded(err) {
			return nil
		}
		if periodic.Sleep(ctx, time.Second) != nil {
			return err
		}
	}
}

// isSuperseded reports whether [meta.SetDigest] was refused because the record has changed or the account is gone.
func isSuperseded(err error) bool {
	if err == nil {
		return false
	}
	kind := storage.KindOf(err)
	return kind == storage.KindConflict || kind == storage.KindNotFound
}

// digestRetryAfter returns how long an account's digest waits after a failure. An outage of the server delays none.
func digestRetryAfter(err error) time.Duration {
	refusal, isOfRecipient := errors.AsType[*recipientError](err)
	switch {
	case !isOfRecipient:
		return 0
	case refusal.temporary:
		return deferredRetryAfter
	}
	return rejectedRetryAfter
}
