package undo

import (
	"github.com/dustin/go-humanize/english"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// restoreBucketCommand returns the command that restores a deleted bucket under a name, with its Deny statements. It
// refuses a name under which one of the account's keys would escape its own Deny.
func (s *Service) restoreBucketCommand(account string, deleted meta.Restoration, name string) (meta.RestoreBucket, error) {
	cmd := meta.RestoreBucket{Record: deleted.Record, Name: name}
	if err := s.checkKeysFollow(account, deleted.Name, name); err != nil {
		return cmd, err
	}
	if deleted.Restrictions.Denies == nil {
		return cmd, nil
	}

	denies, err := deleted.Restrictions.Denies.DeniesFor(deleted.Name, name)
	if err != nil {
		return cmd, storage.E("undo.restoreBucketCommand", storage.KindInternal, err)
	}
	cmd.Denies = &denies
	return cmd, nil
}

func (s *Service) checkKeysFollow(account, from, to string) error {
	all, err := s.state.Applied.Keys(account, meta.APIS3)
	if err != nil {
		return err
	}

	now := s.state.ClusterTime()
	for _, k := range all {
		if hasExpired := k.Expires != 0 && k.Expires <= now; hasExpired {
			continue
		}
		if err := k.CheckDeniesFollow(from, to); err != nil { // a revoked key has no policy
			return err
		}
	}
	return nil
}

// BucketRestrictions are those of a deleted bucket, for a client that brings it back from a backup.
type BucketRestrictions struct {
	Denies           string          `json:"denies,omitempty"` // a policy
	DeniesKnown      bool            `json:"denies_known"`
	Block            meta.BlockFlags `json:"public_access_block"`
	DisablesACLs     bool            `json:"disables_acls"`
	Encrypts         bool            `json:"encrypts"`
	BlocksClientKeys bool            `json:"blocks_client_keys"`
}

func restrictionsOf(deleted meta.Change) (*BucketRestrictions, error) {
	had := deleted.Restrictions
	r := &BucketRestrictions{
		DeniesKnown: had.KnowsDenies, Block: had.BlockFlags(), DisablesACLs: had.DisablesACLs,
		Encrypts: had.Encryption.ByDefault, BlocksClientKeys: had.Encryption.BlocksClientKeys,
	}
	if had.Denies == nil {
		return r, nil
	}

	denies, err := had.Denies.DeniesFor(deleted.Bucket, deleted.Bucket)
	if err != nil {
		return nil, storage.E("undo.restrictionsOf", storage.KindInternal, err)
	}
	r.Denies = string(denies.Text)
	return r, nil
}

// describeRestrictions returns a phrase for each restriction that returns with a bucket.
func describeRestrictions(r meta.BucketRestrictions) (phrases []string) {
	add := func(applies bool, phrase string) {
		if applies {
			phrases = append(phrases, phrase)
		}
	}
	var denies access.Policy
	if r.Denies != nil {
		denies = r.Denies.Statements
	}

	add(len(denies) > 0, english.Plural(len(denies), "Deny statement", "")+" of its policy")
	add(r.Block != meta.BlockUnset && r.Block != meta.BlockNothing, "its public access block")
	add(r.DisablesACLs, "its ownership control, which disables ACLs")
	add(r.Encryption.ByDefault, "its default encryption")
	add(r.Encryption.BlocksClientKeys, "its refusal of SSE-C")
	return phrases
}

// awaitsUpgrade is the prospect of an object that must stay private, in a cluster whose level cannot restore it so.
const awaitsUpgrade meta.Prospect = errcode.UpgradeUnfinished

// fitToLevel changes the plan for a cluster below Level8, where an object returns with no ACL but its own.
func (s *Service) fitToLevel(bucket string, page []meta.Restoration) error {
	if bucket == "" || s.state.Applied.Level() >= meta.Level8 {
		return nil
	}
	b, _, err := s.state.Applied.Bucket(bucket)

	for i, p := range page {
		if p.StaysPrivate && b.Public && mayReturn(p) {
			page[i].Prospect = awaitsUpgrade
		}
		page[i].StaysPrivate = false
	}
	return err
}
