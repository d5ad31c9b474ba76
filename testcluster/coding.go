package testcluster

import (
	"errors"
	"fmt"
	"time"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/testcluster/wait"
)

// codeGrace is the deletion grace period during [Cluster.Code].
const codeGrace = 2 * time.Second

// Code sets erasure_coding, and waits until the nodes store all content of at least [storage.CodedMin] bytes with that
// scheme alone. It shortens the grace period until then. All members must be up, and no client may write.
func (c *Cluster) Code(scheme storage.Scheme) {
	c.tb.Helper()
	c.WaitConverged()
	grace := c.Node(c.anyRunningNode()).Service().Settings().DeletionGraceSeconds
	c.Configure(fmt.Sprintf(`{"erasure_coding":%q,"deletion_grace_seconds":%d}`, scheme, int64(codeGrace.Seconds())))
	c.WaitCoded(scheme)
	c.SetGrace(time.Duration(grace) * time.Second)
	c.WaitConverged()
}

// WaitCoded waits until the running nodes store all live content of at least [storage.CodedMin] bytes with a scheme, and
// have erased its other forms. The test must first shorten the grace period with SetGrace.
func (c *Cluster) WaitCoded(scheme storage.Scheme) {
	c.tb.Helper()
	wait.Until(c.tb, convergeWait, fmt.Sprintf("erasure_coding=%v", scheme), func() string {
		for i := range c.nodes {
			if n := c.Running(i); n != nil {
				if other, err := countOtherForms(n, scheme); other > 0 || err != nil {
					return fmt.Sprintf("node %d needs or has %d blobs of another form (%v); its coder reports %+v", i, other, err, n.Coding())
				}
			}
		}
		return ""
	})
}

// countOtherForms counts the blobs of large live content that do not belong to a scheme: those that a node's metadata
// lists, and those in its store.
func countOtherForms(n *node.Node, scheme storage.Scheme) (other int, err error) {
	var errs []error
	count := func(name storage.CID) {
		if name.ContentSize() >= storage.CodedMin && name.Scheme() != scheme {
			standings, err := n.Standings([]storage.CID{name})
			if errs = append(errs, err); err == nil && standings[0].Referenced {
				other++
			}
		}
	}
	page := func(after *storage.CID) ([]storage.CID, error) { return n.Catalogued(after, auditPage) }
	listed := forEachListItem(page, count, func(cid storage.CID) storage.CID { return cid })
	held := forEachReplica(n, func(b storage.BlobInfo) { count(b.CID) })
	return other, errors.Join(append(errs, listed, held)...)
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
