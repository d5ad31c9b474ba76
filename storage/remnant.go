package storage

// Remnant is a blob that a node has of some content, whatever the content's record says: a whole replica, or a shard
// of any scheme.
type Remnant struct {
	Name CID `cbor:"1,keyasint"`
	// Suspect is true if the node does not count the blob as a good copy, for example because it is in quarantine.
	// Any of its chunks may still be readable.
	Suspect bool `cbor:"2,keyasint,omitempty"`
}

// Limits of the RPC that lists remnants.
const (
	RemnantQueryMax = 128 // contents in one request
	RemnantsMax     = 32  // remnants of one content in a reply; all its forms together have 13 blobs
)

// IsPartOf reports whether c names the content itself or one of its shards.
func (c CID) IsPartOf(content CID) bool { return c == content || c.IsShardOf(content) }

// HasCompleteForm reports whether blobs of one content include a whole replica, or K different shards of one scheme.
func HasCompleteForm(names []CID) bool {
	indexes := map[Scheme]map[int]bool{}
	for _, name := range names {
		if !name.IsShard() {
			return true
		}
		s := name.Scheme()
		if indexes[s] == nil {
			indexes[s] = map[int]bool{}
		}
		if indexes[s][name.ShardIndex()] = true; len(indexes[s]) == s.Data() {
			return true
		}
	}
	return false
}
