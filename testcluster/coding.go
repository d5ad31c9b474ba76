package testcluster

import (
	"context"

	"ringbin/storage"
	"ringbin/testcluster/wait"
)

// Code gives all content of at least [storage.CodedMin] bytes a scheme, and waits until the nodes store it in that form
// alone. Content that is uploaded later may stay replicated. All members must be up, and no client may write.
func (c *Cluster) Code(scheme storage.Scheme) {
	c.tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), convergeWait)
	defer cancel()
	c.WaitConverged()
	first := c.Node(c.anyRunningNode())
	must := func(err error) {
		c.tb.Helper()
		if err != nil {
			c.tb.Fatalf("coding with %v: %v", scheme, err)
		}
	}
	must(first.PlaceShards(ctx))
	wait.Until(c.tb, convergeWait, "places for shards", func() string {
		if cur, _ := first.Rings(); !cur.HasShardPlaces() {
			return "the ring has none"
		}
		return ""
	})
	c.WaitConverged()
	must(first.Convert(ctx, scheme))
	c.WaitConverged()
	for i := range c.nodes {
		if n := c.Running(i); n != nil {
			must(n.EraseReplaced())
		}
	}
}

// Shards returns the names of the shards that are the form of some content, by index; nil if it is replicated.
func (c *Cluster) Shards(cid storage.CID) []storage.CID {
	c.tb.Helper()
	form, err := c.Node(c.anyRunningNode()).Form(cid)
	if err != nil {
		c.tb.Fatal(err)
	}
	if !form.Scheme.IsCoded() {
		return nil
	}
	return form.Shards
}
