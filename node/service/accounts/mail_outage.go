package accounts

import (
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

	// contentFaultLasts is how long a failure at the content counts if no mail follows, because a test sends none.
	contentFaultLasts = 30 * time.Minute
)

// mailOutage records whether the mail server fails. The zero value means that it works.
type mailOutage struct {
	mu            sync.Mutex // protects the fields below
	since         time.Time  // zero while the server works
	to            string     // the recipient of the last mail that failed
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

	o.to = to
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
	o.since, o.contentFailed, o.lastWorked = time.Time{}, time.Time{}, time.Now()
}

func (o *mailOutage) recordPassedTest() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if time.Since(o.contentFailed) >= contentFaultLasts {
		o.since, o.lastWorked = time.Time{}, time.Now()
	}
}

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

// WatchMailServer tests a failing mail server until ctx ends, so that its repair shows even if no mail follows.
func (s *Service) WatchMailServer(ctx context.Context) {
	if !s.CanMail() {
		return
	}

	var tested time.Time
	for periodic.Sleep(ctx, retestLeast) == nil {
		since, to := s.mails.outage.current()
		if since.IsZero() || time.Since(tested) < min(time.Since(since)/retestFraction, retestMax) {
			continue
		}
		s.mails.retest(ctx, to)
		tested = time.Now()
	}
}

// retest offers a recipient to the server, but sends no mail.
func (m *mailer) retest(ctx context.Context, to string) {
	d := m.newDelivery(ctx, message{To: to})
	defer d.close()

	err := d.open()
	if err == nil || isRecipientError(err) {
		m.outage.recordPassedTest()
	}
}
