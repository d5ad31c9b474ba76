//go:build !quick

package testcluster_test

import (
	"fmt"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"ringbin/node/service/accounts"
	"ringbin/node/service/pastes"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// TestOneGetsTheCustomID lets 1,000 clients ask for one ending of a short link, through all nodes at once. One gets it, and
// the link leads where that client wants.
func TestOneGetsTheCustomID(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	account, _ := c.Account(0)
	caller := accounts.Caller{Account: account}
	const clients = 1000
	var winner, refused atomic.Int64
	var group errgroup.Group
	for i := range int64(clients) {
		group.Go(func() error {
			s := c.Node(int(i) % c.Len()).Service()
			_, _, err := s.Pastes.CreateLink(t.Context(), caller, pastes.NewLink{Destination: fmt.Sprint("https://example.org/", i), CustomID: "sale"})
			switch {
			case err == nil:
				winner.Add(i + 1)
			case storage.CodeOf(err) == "ending_taken":
				refused.Add(1)
			default:
				return err
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
	if refused.Load() != clients-1 {
		t.Fatalf("%d of %d clients were refused", refused.Load(), clients)
	}
	for i := range c.Len() {
		l, err := c.Node(i).Service().Pastes.Link(t.Context(), "sale")
		if want := fmt.Sprint("https://example.org/", winner.Load()-1); err != nil || l.Destination != want {
			t.Errorf("node %d: it leads to %q, want %q: %v", i, l.Destination, want, err)
		}
	}
}
