package testcluster

import (
	"context"
	"net/http"

	"ringbin/api/chaos"
	apiclient "ringbin/api/client"
	"ringbin/testcluster/client"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/workload"
)

// The shares of requests that suffer a fault on the clients' link.
const (
	scheduledFaultRate = 0.5
	breakingFaultRate  = 0.6
)

// findingsShown limits the failures that a verdict causes.
const findingsShown = 10

// clientLinkFaults returns the faults of the relay. Each hits the requests for all nodes.
func clientLinkFaults() (faults []Fault) {
	for _, kind := range chaos.Faults {
		faults = append(faults, Fault{Name: string(kind), Single: true, do: func(f *faultSite) func() {
			f.c.relay.Inject(scheduledFaultRate, kind)
			f.pause()
			return func() { f.c.relay.Inject(0) } // stalls continue, so that they outlast the clients' timeouts
		}})
	}
	return faults
}

// behindRelays puts the relays before a node's public handler. They need no ports of their own, so the node keeps its
// address, refuses connections while it is down, and works in a simulation.
func (c *Cluster) behindRelays(closing context.Context, node http.Handler) http.Handler {
	exposed := c.relay.Wrap(closing, node)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch client.LinkOf(r) {
		case client.LinkSound:
			node.ServeHTTP(w, r)
		case client.LinkExposed:
			exposed.ServeHTTP(w, r)
		case client.LinkBreaking:
			c.breakingRelay.Load().Wrap(closing, exposed).ServeHTTP(w, r)
		}
	})
}

// retriers are the clients of Chaos.RetriedWrites, with the journal of their relay.
type retriers struct {
	*workload.Retriers

	journal *chaos.Journal
}

// startRetriers leaves stalls to the run's schedule, because each costs a client seconds.
func (w *clusterWorkload) startRetriers(o Chaos) {
	journal := chaos.NewJournal()
	relay := chaos.NewRelay(o.Seed, journal)
	relay.Inject(breakingFaultRate, chaos.RequestRefused, chaos.RequestCut, chaos.ResponseLost, chaos.ResponseCut)
	w.c.breakingRelay.Store(relay)
	w.retriers = &retriers{Retriers: w.AddRetriers(o.RetriedWrites), journal: journal}
}

// checkRetriers requires that each of their writes has taken effect exactly once (invariants I1, I7, I8).
func (w *clusterWorkload) checkRetriers(rep *Report) {
	tb := w.c.tb
	tb.Helper()
	var accounts []*apiclient.Client
	for _, key := range w.retriers.Keys() {
		account, err := apiclient.New(w.c.URLs(), key, testenv.Scale(convergeWait))
		if err != nil {
			tb.Fatal(err)
		}
		accounts = append(accounts, account.Through(func(http.RoundTripper) http.RoundTripper { return w.c.Transport() }))
	}
	w.c.require(len(accounts) > 0, "the clients of Chaos.RetriedWrites have no account")

	verdict, err := w.retriers.journal.Check(tb.Context(), accounts...)
	if err != nil {
		tb.Errorf("checking the retried writes: %v", err)
	}
	rep.RetriedWrites, rep.Verdict = w.retriers.Retried.Load(), verdict

	findings := verdict.Findings()
	for _, finding := range findings[:min(len(findings), findingsShown)] {
		tb.Errorf("I8: %s (one of %d findings)", finding, len(findings))
	}
	if err := w.retriers.CheckTexts(); err != nil {
		tb.Error(err)
	}
}
