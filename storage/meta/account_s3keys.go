package meta

import (
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Keys of the S3 API are in the same table as all other keys, with API set to APIS3. The id of such
// a key is its access key id, which clients send in clear with every request. So the id alone never
// authenticates a request: [Key].Hash is the hash of the secret access key, not of the id. The
// secret itself is stored encrypted, because nodes need it to check signatures.
const (
	// APIS3 is the value of [Key].API for keys that only the S3 API accepts.
	APIS3 = "s3"

	S3Read  = "read"
	S3Write = "write"
	// S3Append allows reading and adding objects. It allows replacing or deleting only the objects
	// in folders called "locks".
	S3Append = "append"

	// The scopes below can be given to API keys only after the cluster has reached the feature level Level3.

	S3Get    = "get"    // read objects
	S3List   = "list"   // list buckets and objects
	S3Put    = "put"    // add and replace objects
	S3Delete = "delete" // delete objects
	S3Bypass = "bypass" // shorten or remove object locks, except in compliance mode

	// The scopes below need Level5. They apply to the objects that the key's other scopes let it write.

	S3Lock    = "lock"    // set and extend retention periods, and set legal holds
	S3Publish = "publish" // make uploads public, and existing objects that the key can read

	// S3Backdate lets an import keep timestamps and ETags. It needs Level5. Only the operator can give it to a key,
	// because the age of a version can be evidence.
	S3Backdate = "backdate"
)

// Limits of [Key].Buckets, the buckets and prefixes to which an S3 key is restricted.
const (
	S3BucketScopesMax    = 20
	s3BucketScopesLength = 4096 // bytes of all together
)

// CreateS3Key makes a key for the S3 API; applying it returns a [Key].
type CreateS3Key struct {
	ID      string   `cbor:"1,keyasint"` // the access key id
	Account string   `cbor:"2,keyasint"`
	Name    string   `cbor:"3,keyasint"`
	Hash    [32]byte `cbor:"4,keyasint"` // SHA-256 of the secret
	Sealed  []byte   `cbor:"5,keyasint"` // the encrypted secret
	Scopes  []string `cbor:"6,keyasint"`
	Days    int      `cbor:"7,keyasint,omitempty"` // 0: the key does not expire
	Buckets []string `cbor:"8,keyasint,omitempty"` // see [Key].Buckets
	// Chosen is true if a person chose the key's id or secret, instead of having it generated. Hash then covers both id
	// and secret, so that several keys can share a secret. From Level3 on.
	Chosen bool `cbor:"9,keyasint,omitempty"`
	// Reassign lets the key take the id of a revoked S3 key of any account. It is set only for the operator.
	Reassign bool       `cbor:"10,keyasint,omitempty"`
	Policy   *KeyPolicy `cbor:"11,keyasint,omitempty"`
}

func (c CreateS3Key) requiredLevel() Level {
	if c.Policy != nil {
		return Level6
	}
	if slices.ContainsFunc(c.Scopes, isGrantable) || slices.Contains(c.Scopes, S3Backdate) {
		return Level5
	}
	if c.Reassign {
		return Level4
	}
	later := []string{S3Get, S3List, S3Put, S3Delete, S3Bypass}
	if c.Chosen || len(c.Buckets) > 0 || slices.ContainsFunc(c.Scopes, func(s string) bool { return slices.Contains(later, s) }) {
		return Level3
	}
	return LevelReleased
}

// ResealS3Key replaces an S3 key's encrypted secret with a new encryption of the same secret.
// Applying it returns nothing.
type ResealS3Key struct {
	ID     string `cbor:"1,keyasint"`
	Sealed []byte `cbor:"2,keyasint"`
}

func (t *tx) createS3Key(h Header, c CreateS3Key) Key {
	refuseInvalidIf(c.Days < 0 || c.Days > daysAheadMax, "days", "0 to 36500")
	refuseInvalidIf(len(c.Sealed) == 0 || len(c.Sealed) > sealedMax, "sealed", "1 to 1024 bytes")
	for i, s := range c.Scopes {
		refuseInvalidIf(ActionsForScope(s) == 0 || slices.Contains(c.Scopes[:i], s), "scopes", "read, write and append, each at most once")
	}
	length := 0
	for _, bucketScope := range c.Buckets {
		length += len(bucketScope)
	}
	refuseInvalidIf(len(c.Buckets) > S3BucketScopesMax || length > s3BucketScopesLength, "buckets", "at most 20, with 4096 bytes")
	t.requireLiveAccount(c.Account)
	k := Key{
		ID: c.ID, Account: c.Account, API: APIS3, Name: c.Name, Hash: c.Hash, Created: t.nowInWholeSeconds(), Scopes: c.Scopes, Sealed: c.Sealed,
		CreatedWith: t.creatorKeyID(h), Index: t.newKeyIndex(), Buckets: c.Buckets, Policy: c.Policy,
	}
	if k.Policy != nil {
		k.checkPolicy()
	}
	if c.Days > 0 {
		k.Expires = k.Created + int64(c.Days)*dayMillis
	}
	t.requireSecretNotRevoked(c.ID, c.Hash)
	if old, _ := keys.Get(t, c.ID); c.Reassign && old.API == APIS3 && old.Revoked != 0 {
		t.removeKeyRecord(old.ID)
		if t.level() >= Level7 {
			k.RevokedImports = old.revokedImportsOf(c.Account)
		}
	}
	t.requireKeyUniqueAndWithinLimit(k)
	t.addKey(k)
	return k
}

func (t *tx) resealS3Key(_ Header, c ResealS3Key) none {
	k, ok := keys.Get(t, c.ID)
	refuseIf(!ok || k.API != APIS3 || k.Revoked != 0, storage.KindNotFound, errcode.NotFound)
	refuseInvalidIf(len(c.Sealed) == 0 || len(c.Sealed) > sealedMax, "sealed", "1 to 1024 bytes")
	k.Sealed = c.Sealed
	keys.put(t, k)
	return none{}
}
