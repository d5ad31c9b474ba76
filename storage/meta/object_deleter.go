package meta

import "ringbin/storage/access"

// Deleter decides a client's requests to delete many names in a bucket. It evaluates once what does not depend on the name.
// Its decisions are those of [Client.Decide].
type Deleter struct {
	client Client
	bucket Bucket // only for decisions, and never stored
}

// Deleting returns the client's Deleter for a bucket.
func (c Client) Deleting(b Bucket) Deleter {
	q := access.To(access.DeleteObject, b.Name, "")
	b.Policy = b.Policy.Settled(c.Principal, q)
	c.KeyPolicy = c.KeyPolicy.Settled(c.Principal, q)
	c.SessionPolicy = c.SessionPolicy.Settled(c.Principal, q)
	if parent := c.Imported.ParentPolicy(); parent != nil {
		c.Imported = &ImportedKey{Inherited: &KeyPolicy{Statements: parent.Settled(c.Principal, q)}}
	}

	if len(b.Members) > 0 && c.Account != b.Account {
		b.Members = []Member{{Account: c.Account, Role: c.RoleIn(&b)}}
	}
	return Deleter{client: c, bucket: b}
}

// Decide decides the deletion of an object, or of its version with this id.
func (d *Deleter) Decide(name, version string) access.Decision {
	return d.client.Decide(&d.bucket, access.To(access.DeleteObject, d.bucket.Name, name).OfVersion(version))
}

// settle returns b, whose counters may have changed, with the settled policy and members.
func (d *Deleter) settle(b Bucket) Bucket {
	b.Policy, b.Members = d.bucket.Policy, d.bucket.Members
	return b
}

// commandWorkMax limits the [access.Policy.Work] of one command to a few milliseconds, during which all other commands wait.
const commandWorkMax = 3 << 20

// NamesPerCommand returns about how many names one command may have, so that deciding them does not hold up the log.
func (c Client) NamesPerCommand(b Bucket) int {
	work := 1 + b.Policy.Work(ObjectKeyMax)
	for _, p := range c.credentialPolicies() {
		work += p.Work(ObjectKeyMax)
	}
	for _, g := range b.Grants {
		if g.Pattern {
			work += ObjectKeyMax
		}
	}
	return max(commandWorkMax/work, 1)
}
