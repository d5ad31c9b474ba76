package standby

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"ringbin/node/feed"
	"ringbin/storage"
)

const (
	// responseTimeout is long enough for the nodes to replace a leader that hangs.
	responseTimeout = 15 * time.Second
	// briefTimeout applies where no response is expected, and clients wait meanwhile: to a connection after a disaster,
	// and to the other nodes once one has responded.
	briefTimeout = 3 * time.Second
)

// Endpoint is one URL of the other site. Its Log returns KindUnauthenticated if a server responds, but it and this
// machine do not accept each other's credentials. It returns KindInvalid for any other response that neither has the
// log, nor comes from a proxy whose nodes are gone.
type Endpoint struct {
	Source

	URL string
}

// response is what an endpoint has said about its cluster.
type response struct {
	from  Endpoint
	batch feed.Batch
	err   error
}

func (r response) isFrom(cluster string) bool { return r.err == nil && r.batch.Cluster == cluster }

func (r response) isFromSuccessorOf(cluster string) bool {
	return r.err == nil && slices.Contains(r.batch.Former, cluster)
}

func (r response) isRejection() bool { return storage.KindOf(r.err) == storage.KindUnauthenticated }

// mayHidePrimary reports whether a server has responded without saying which cluster it serves.
func (r response) mayHidePrimary() bool {
	return r.isRejection() || storage.KindOf(r.err) == storage.KindInvalid
}

// askAll asks the endpoints concurrently about a cluster, and returns a response for each, the fastest first.
func askAll(ctx context.Context, endpoints []Endpoint, cluster string, connectTimeout time.Duration) []response {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	limit := time.AfterFunc(responseTimeout, func() { cancel(errors.New("no response in time")) })
	defer limit.Stop()

	arrived := make(chan response)
	var asking sync.WaitGroup
	defer asking.Wait()
	for _, e := range endpoints {
		asking.Go(func() { arrived <- e.ask(ctx, connectTimeout) })
	}

	var all []response
	for range endpoints {
		r := <-arrived
		if r.isFrom(cluster) || r.isFromSuccessorOf(cluster) {
			limit.Reset(briefTimeout)
		}
		all = append(all, r)
	}
	return all
}

func (e Endpoint) ask(ctx context.Context, connectTimeout time.Duration) response {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	limit := time.AfterFunc(connectTimeout, func() { cancel(fmt.Errorf("no connection within %v", connectTimeout)) })
	defer limit.Stop()

	trace := &httptrace.ClientTrace{
		TLSHandshakeStart: func() { limit.Stop() },
		GotConn:           func(httptrace.GotConnInfo) { limit.Stop() },
	}

	batch, err := e.Log(httptrace.WithClientTrace(ctx, trace), feed.Position{})
	return response{from: e, batch: batch, err: err}
}

// describeFailures says why none of the responses is from the expected cluster.
func describeFailures(all []response) string {
	if len(all) == 0 {
		return "its URL is unknown"
	}

	var texts []string
	for _, r := range all {
		if failed, ok := errors.AsType[*url.Error](r.err); ok { // its text would repeat the URL, with a long query
			r.err = failed.Err
		}
		if r.err != nil {
			texts = append(texts, r.from.URL+": "+describe(r.err))
		} else {
			texts = append(texts, r.from.URL+" leads to another cluster, "+r.batch.Cluster)
		}
	}
	return strings.Join(texts, "; ")
}

// Survey is what a node has found at the other site.
type Survey struct {
	Cluster string // any cluster that runs there
	// Successor is a cluster that was promoted from a standby of the node's. A restored cluster does not count, because
	// the rehearsal of a restore must not stop the primary.
	Successor string
	Began     uint64 // the index of its first own entry
	Rejected  bool   // a server responds, but cannot be asked
	Details   string // what each URL has responded
}

// SurveySite asks all endpoints on behalf of a node of the given cluster.
func SurveySite(ctx context.Context, endpoints []Endpoint, cluster string) Survey {
	all := askAll(ctx, endpoints, cluster, briefTimeout)
	s := Survey{Rejected: slices.ContainsFunc(all, response.isRejection), Details: describeFailures(all)}
	for _, r := range all {
		if r.err == nil {
			s.Cluster = r.batch.Cluster
		}
		if r.isFromSuccessorOf(cluster) && r.batch.Promoted {
			s.Successor = r.batch.Cluster
			s.Began = r.batch.EpochIndex
		}
	}
	return s
}

// candidate is a standby that is to be promoted.
type candidate struct {
	name    string
	log     string // identifies it in a handover
	primary string // id of the cluster that it follows
}

// findHandover returns a node that has confirmed the handover to the candidate, or nil if the primary shows no sign of
// serving. It returns an error if a response forbids even a forced promotion.
func (c candidate) findHandover(all []response) (confirmed Source, err error) {
	for _, r := range all {
		if r.isFromSuccessorOf(c.primary) {
			return nil, refusal("cluster %s at %s has already replaced the primary, and may have later writes: "+
				"let this standby follow it. If it is only a test, stop it", r.batch.Cluster, r.from.URL)
		}
	}

	for _, r := range all {
		switch {
		case !r.isFrom(c.primary):
		case r.batch.HandedTo == "":
			return nil, refusal(`the primary is running at %s, so there would be two clusters: `+
				`run "ringbin cluster handover --to %s" there. `+
				"Only if this standby has the better copy, stop all nodes of the primary and add --force",
				r.from.URL, c.name)
		case r.batch.HandedTo != c.log:
			return nil, refusal(`the primary is running at %s, and is handed over to another standby, `+
				`which may have the same name: `+
				`promote that one, or run "ringbin cluster handover --cancel" at the primary`, r.from.URL)
		case confirmed == nil:
			confirmed = r.from.Source
		}
	}
	if confirmed != nil { // a handover stops all nodes, including those that cannot be asked
		return confirmed, nil
	}

	for _, r := range all {
		if r.mayHidePrimary() {
			return nil, refusal("%s responds and may be serving clients, but cannot be asked (%s): "+
				"correct the secret, the token or the --ca-file, or stop that server. "+
				"If it is not the primary, give the addresses of the primary's own machines with --url",
				r.from.URL, describe(r.err))
		}
	}
	return nil, nil
}
