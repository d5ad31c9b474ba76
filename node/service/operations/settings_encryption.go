package operations

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/datadir"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// EncryptionPlan describes what a change of s3.encryption means for the operator.
type EncryptionPlan struct {
	Summary []string `json:"summary"`
}

// wantedEncryption returns the value that a patch gives s3.encryption, or nil.
func wantedEncryption(p meta.SettingsPatch) *meta.EncryptionSetting {
	if p.S3 == nil {
		return nil
	}
	return p.S3.Encryption
}

// planEncryption plans a change of s3.encryption. It refuses to turn encryption on if the key could be lost with a data
// directory, or is lost already.
func (s *Service) planEncryption(ctx context.Context, to meta.EncryptionSetting) (*EncryptionPlan, error) {
	const op = "operations.planEncryption"
	if !to.IsOn() {
		return &EncryptionPlan{Summary: []string{
			"Encrypted objects stay encrypted, and still need the cluster secret.",
			"Uploads that ask for SSE-S3, or whose bucket encrypts by default, are refused unless s3.encrypted_volumes is set.",
		}}, nil
	}

	// First, because the advice to move a wrong secret could make the operator overwrite the right one.
	if err := s.keys.CheckNewestMasterKey(); err != nil {
		return nil, &storage.Error{Op: op, Kind: storage.KindConflict, Err: err, Text: "this node's cluster secret does not unlock the cluster's master key: first restore the previous secret file on every node"}
	}

	s.monitor.CheckHealth(ctx)
	if names := s.membersWithSecret(peer.SecretOnlyInDataDir); names != "" {
		return nil, &storage.Error{Op: op, Kind: storage.KindConflict, Text: fmt.Sprintf(
			"s3.encryption makes the cluster secret the key to the data, but %s reads it from the data directory or a drive, where it would be lost or stolen with the data: "+
				"move the secret file (by default %q) out of that directory (in a container, to another volume), keep a copy on another machine, and restart the node with --cluster-secret-file", names, datadir.SecretFile)}
	}

	plan := &EncryptionPlan{Summary: []string{
		"The cluster secret is now the key to the encrypted objects. If you lose it, neither the nodes nor a backup can return them: keep a copy on another machine, apart from the backups.",
		"Existing objects and their old versions stay as they are.",
	}}
	if len(s.monitor.LastStatuses()) < len(s.fsm.Nodes()) {
		plan.Summary = append(plan.Summary, "Some members do not respond. Check that they do not read the secret from their data directory.")
	}
	if to == meta.EncryptionRequested && s.fsm.Settings().S3.EncryptedVolumes {
		plan.Summary = append(plan.Summary, "Buckets whose default encryption was set under s3.encrypted_volumes have none now: set it again, or choose s3.encryption=always.")
	}
	if names := s.membersWithSecret(peer.SecretCopyInDataDir); names != "" {
		plan.Summary = append(plan.Summary, fmt.Sprintf(
			"The data directory of %s still has a copy of the secret in the file %q. Save it elsewhere if older backups need it. Delete it, or anyone who obtains that directory can decrypt the objects.", names, datadir.SecretFile))
	}
	return plan, nil
}

// membersWithSecret lists the responding members that keep the cluster secret in this way.
func (s *Service) membersWithSecret(place peer.SecretPlace) string {
	var names []string
	for _, st := range s.monitor.LastStatuses() {
		if st.SecretPlace == place {
			names = append(names, st.Name)
		}
	}

	slices.Sort(names)
	return strings.Join(names, ", ")
}

// prepareEncryption does what must precede a change of s3.encryption to a value that is on.
func (s *Service) prepareEncryption(ctx context.Context) error {
	if err := s.keys.CreateFirstMasterKey(ctx); err != nil {
		return err
	}

	wasOn := s.fsm.Settings().S3.Encryption.IsOn()
	if wasOn || len(s.view.OtherMembers()) == 0 {
		return nil
	}

	// A member that has not applied the master key stores plaintext without asking until its lease expires.
	select {
	case <-ctx.Done():
		return storage.E("operations.prepareEncryption", storage.KindUnavailable, ctx.Err())
	case <-time.After(objects.PlaintextLease + objects.PlaintextLease/10): // the members' clocks may run at different rates
		return nil
	}
}
