package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"ringbin/cmd/internal/bench"
)

const (
	rounds       = 10
	listingShare = 50 // a page costs about as much as so many other requests
)

// requestKind is a row of the table.
type requestKind struct {
	row   string
	count int
	send  func(*client, context.Context, int) error
}

// measureRequests alternates with a second cluster of the first size. The speed of a shared machine changes by more
// between two trials than the cost of a request does, so only that ratio shows the growth.
func (t *trial) measureRequests(ctx context.Context) error {
	return bench.WithServers(t.o.dir, func(s *bench.Servers) error {
		reference := &trial{o: t.o, objects: t.o.sizes[0], servers: s, results: newTable(io.Discard)}
		kinds := []requestKind{
			{"Upload", t.o.requests, (*client).upload},
			{"Download", t.o.requests, (*client).download},
			{"Listing of 1,000 names", t.o.requests / listingShare, (*client).list},
		}

		err := reference.startFilled(ctx)
		for _, kind := range kinds {
			if err == nil {
				err = t.measurePaired(ctx, reference, kind)
			}
		}
		return errors.Join(err, s.Kill())
	})
}

func (t *trial) measurePaired(ctx context.Context, reference *trial, kind requestKind) error {
	var totals [2]cost
	each := 1 + kind.count/rounds
	for range rounds {
		for i, side := range []*trial{t, reference} {
			send := func(ctx context.Context, node int) error { return kind.send(side.client, ctx, node) }
			before := costOf(side.servers.PIDs())
			if err := side.client.repeat(ctx, each, send); err != nil {
				return fmt.Errorf("%s: %w", kind.row, err)
			}
			spent := costOf(side.servers.PIDs()).since(before)
			totals[i] = totals[i].plus(spent)
		}
	}

	t.report(kind.row, totals[0].times(1/float64(rounds*each)), t.servers.PIDs())
	t.results.add(kind.row+": CPU relative to the first size", fmt.Sprintf("%.2f", totals[0].cpu/totals[1].cpu))
	return nil
}
