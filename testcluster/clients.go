package testcluster

import (
	"context"
	"net/http"

	"ringbin/testcluster/client"
	"ringbin/testcluster/workload"
)

// Client returns a client of one node. While the node is down, its requests
// return errors.
func (c *Cluster) Client(i int, key string) *Client {
	c.tb.Helper()
	c.requireNodes(i)
	return c.clients.Client(i, key)
}

// Transport returns a transport that reaches the nodes, for tests with their own
// clients.
func (c *Cluster) Transport() http.RoundTripper { return c.environment.transport() }

// Operator returns a client of one node with the operator's token.
func (c *Cluster) Operator(i int) *Client {
	c.tb.Helper()
	c.requireNodes(i)
	return c.clients.Operator(i)
}

// AdminToken returns the operator's token.
func (c *Cluster) AdminToken() string { return c.clients.OperatorToken() }

// UseSecret makes the operator's clients use the token of another cluster secret.
func (c *Cluster) UseSecret(file string) {
	c.tb.Helper()
	journal := c.clients.Journal
	c.clients = client.New(c.tb, c, []byte(file))
	c.clients.Journal = journal
}

// Account creates an account with a balance in cents and an API key. It returns
// the account's id and the key.
func (c *Cluster) Account(balanceCents int64) (account, key string) {
	c.tb.Helper()
	return c.clients.Account(c.servingNode(), balanceCents)
}

// Token creates an account with a PasteWizard token and returns the token.
// perMinute is its rate limit; 0: not limited.
func (c *Cluster) Token(perMinute int64, scopes ...string) string {
	c.tb.Helper()
	return c.clients.Token(c.servingNode(), perMinute, scopes...)
}

// PutUntil uploads content under one Idempotency-Key until it is acknowledged or ctx ends. It
// starts with node number `first`, and moves to the next node after each try. It gives up at once
// after a 4xx other than 409 and 429, and after three minutes if ctx can never end.
func (c *Cluster) PutUntil(ctx context.Context, first int, key string, content []byte, days int) (Upload, error) {
	c.tb.Helper()
	c.require(first >= 0, "there is no node %d: nodes are numbered from 0", first)
	return c.clients.PutUntil(ctx, first, key, content, days)
}

// startWriters starts writers, which run until [workload.Writers.End] or the end of the test. Without a key,
// they use a new account.
func (c *Cluster) startWriters(o workload.WritersOptions) *workload.Writers {
	c.tb.Helper()
	c.requireNodes(o.Nodes...)
	if o.Key == "" {
		o.Key = c.Key(HashBin).Secret
	}
	w := workload.StartWriters(c, o)
	c.tb.Cleanup(func() { _ = w.End() }) // a test that cares about the error calls End itself
	return w
}

func (c *Cluster) anyRunningNode() int {
	c.tb.Helper()
	for i := range c.nodes {
		if c.Running(i) != nil {
			return i
		}
	}
	c.tb.Fatal("no node is running: call Restart first")
	return 0
}
