package testcluster

import (
	"maps"
	"slices"

	"ringbin/testcluster/client"
)

// API names one of the five HTTP APIs.
type API string

// The APIs for which [Cluster.Key] creates keys.
const (
	HashBin     API = "hashbin"
	Paste69     API = "paste69"
	JSONBin     API = "jsonbin"
	PasteWizard API = "pastewizard"
	S3          API = "s3"
)

// Key is a key of one API.
type Key struct {
	Account string // the id of the account that owns the key
	ID      string // for S3, the access key id
	Secret  string // what clients send; for S3, the secret access key
}

// keyBalanceCents is the opening balance of the accounts that [Cluster.Key] creates.
const keyBalanceCents = 1_000_000

// keyRequests has the request that creates a key of each API. The keys outlive a clock that is a year ahead.
var keyRequests = map[API]string{
	HashBin:     `{"name":"test","expiresInDays":1800}`,
	Paste69:     `{"name":"test","api":"paste69"}`,
	JSONBin:     `{"api":"jsonbin"}`,
	PasteWizard: client.TokenRequestBody(0, "read", "write"),
	S3:          `{"name":"test","api":"s3"}`,
}

// Key creates an account with a balance of 1,000,000 cents, and returns a key that can read, write and delete through
// an API. For JSONBin, that is the master key.
func (c *Cluster) Key(of API) Key {
	c.tb.Helper()
	request, known := keyRequests[of]
	c.require(known, "unknown API %q: the APIs are %q", of, slices.Sorted(maps.Keys(keyRequests)))

	var key Key
	key.Account, key.ID, key.Secret = c.clients.CreateAccount(c.servingNode(), keyBalanceCents, request)
	return key
}

// URLs returns the base URL of each node, by index. Each serves all five APIs, and stays the same when its node restarts.
func (c *Cluster) URLs() []string {
	urls := make([]string, c.Len())
	for i := range urls {
		urls[i] = "http://" + c.Addr(i)
	}
	return urls
}
