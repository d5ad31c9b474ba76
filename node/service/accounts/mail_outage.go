package accounts

import (
	"cmp"
	"context"
	"sync"
	"time"

	"ringbin/node/internal/periodic"
)

// A node tests a failing server after a quarter of the outage's age, so that a wrong password causes few logins.
const (
	retestFraction = 4
	retestLeast    = 5 * time.Second
	retestMax      = 5 * time.Minute

	// probeEvery is how often a node greets a server that has worked so far. It does not log in, because providers limit logins.
	probeEvery = time.Minute

	// contentFaultLasts is how long a failure at the content counts if no mail follows, because a test sends none.
	contentFaultLasts = 30 * time.Minute
)

// mailOutage records whether the mail server fails. The zero value means that it works.
type mailOutage struct {
	mu            sync.Mutex // protects the fields below
	since         time.Time  // zero while the server works
	to            string     // the recipient of the last mail that failed; "" if only probes have
	contentFailed time.Time  // when the server last failed at atContent
	lastWorked    time.Time
}

// recordFailure ignores a mail that began before the server last worked, because it may have hung since an earlier outage.
func (o *mailOutage) recordFailure(began time.Time, to string, stage mailStage) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if began.Before(o.lastWorked) {
		return
	}

	o.to = cmp.Or(to, o.to)
	if o.since.IsZero() {
		o.since = time.Now()
	}
	if stage == atContent {
		o.contentFailed = time.Now()
	}
}

func (o *mailOutage) recordDelivery() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.contentFailed = time.Time{}
	o.endLocked()
}

// recordPassedTest ends an outage if the test has repeated the step that failed.
func (o *mailOutage) recordPassedTest(to string) {
	o.mu.Lock()
	defer o.mu.Unlock()

	coversFailure := to == o.to && time.Since(o.contentFailed) >= contentFaultLasts
	if !o.since.IsZero() && coversFailure {
		o.endLocked()
	}
}

func (o *mailOutage) endLocked() { o.since, o.to, o.lastWorked = time.Time{}, "", time.Now() }

// current returns when the outage began, or the zero time, and the recipient with which to test the server.
func (o *mailOutage) current() (since time.Time, to string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.since, o.to
}

// IsMailFailing reports whether this node's mail server is down, hangs, or refuses the node's mail.
func (s *Service) IsMailFailing() bool {
	since, _ := s.mails.outage.current()
	return !since.IsZero()
}

// WatchMailServer tests the mail server until ctx ends, so that its failure and its repair show even without a mail.
func (s *Service) WatchMailServer(ctx context.Context) {
	if !s.CanMail() {
		return
	}

	tested := time.Now()
	for periodic.Sleep(ctx, retestLeast) == nil {
		since, _ := s.mails.outage.current()
		if time.Since(tested) >= testInterval(since) {
			s.mails.testServer(ctx)
			tested = time.Now()
		}
	}
}

func testInterval(failingSince time.Time) time.Duration {
	if failingSince.IsZero() {
		return probeEvery
	}
	return min(time.Since(failingSince)/retestFraction, retestMax)
}

// testServer offers the recipient of the last failed mail to the server, or else only greets it. It sends no mail.
func (m *mailer) testServer(ctx context.Context) {
	since, to := m.outage.current()
	d := m.newDelivery(ctx, message{To: to})
	defer d.close()

	test := d.open
	if to == "" {
		test = d.greet
	}
	err := test()
	if err == nil || isRecipientError(err) {
		m.outage.recordPassedTest(to)
		return
	}

	err = d.causeOf(err)
	if since.IsZero() && isServerFault(err) {
		m.logger.Warn("the mail server has failed a test", "err", err)
		m.outage.recordFailure(d.began, to, atEnvelope)
	}
}

// greet opens a session without a login or an envelope.
func (d *delivery) greet() error {
	defer d.abortAfter(d.m.patience).Stop()
	client, err := d.m.connect(d.life)
	if err != nil {
		return err
	}
	d.session = &smtpSession{client: client}
	return nil
}
