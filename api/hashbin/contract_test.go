package hashbin_test

import (
	"slices"
	"strings"
	"testing"

	"ringbin/api/admin"
	"ringbin/api/hashbin"
	"ringbin/node"
)

func TestDocument(t *testing.T) {
	t.Parallel()
	optional := []string{
		"Entry.cid", "Cluster.last_backup", "Cluster.followers", "Follower.reaches", "Follower.standby", "Cluster.handover", "Handover.successor",
		"LastBackup.target", "Credential.buckets", "Member.silent_since", "Member.replace", "Member.certificate_ends", "Member.backup_read",
		"Item.filename", "Item.more_filenames", "Upload.filename", "Upload.former_cid", "UploadSecondForm.filename", "UploadSecondForm.former_cid",
		"ResumableUpload.result", "ResumableUpload.receiving", "Item.renewal_days", "Item.renewal_unpaid", "Item.kept_while_lost",
		"EventTarget.paused", "EventTarget.accounts", "EventTarget.overtaking", "Reversal.refund_id",
		"LostContent.id", "LostContent.bucket", "LostContent.key", "LostContent.version", "LostContent.account", "LostContent.email", "LostContent.part",
		"Account.contents", "Account.deletion_grace_seconds", "AccountRestore.keep_remaining", "BucketDetails.account_email",
		"BucketDetails.lifecycle_rules", "BucketDetails.public_access_block", "BucketDetails.object_ownership",
		"LifecycleRule.prefix", "LifecycleRule.tags", "LifecycleRule.size_greater_than", "LifecycleRule.size_less_than", "LifecycleRule.expire_days",
		"LifecycleRule.expire_date", "LifecycleRule.noncurrent_days", "LifecycleRule.noncurrent_kept", "LifecycleRule.remove_delete_markers", "LifecycleRule.abort_upload_days",
		"Credential.has_policy", "Credential.collection", "Policy.scopes", "Policy.expiring_buckets", "Policy.parent_policy", "Credential.imported",
		"BucketDetails.shared", "BucketDetails.role", "BucketDetails.owner_email", "BucketDetails.people", "BucketDetails.transfer", "Group.accounts", "Group.buckets",
		"Shown.unchanged", "Shown.content_gone",
		"BucketDetails.owner_being_deleted", "Person.account_id", "Person.name", "Person.disabled", "Person.group_size", "Person.group_accounts",
		"Member.no_content", "Member.leftovers", "Leftovers.kept_until", "Leftovers.weak_ring", "Move.pending", "Cluster.zones", "Cluster.capacity", "Cluster.stored",
		"Location.object", "Location.stale", "LocatedContent.part", "LocatedContent.partition", "LocatedCopy.zone", "LocatedCopy.shard", "LocatedCopy.offline_drives",
		"LocatedObject.version", "LocatedObject.parts", "LocatedObject.encrypted", "LocatedObject.delete_marker", "LocatedObject.taken_down",
		"Cluster.coding", "Coding.margin", "Coding.any_lost", "Coding.obstacle", "Coding.drives_tested", "Move.obstacle", "Held.accepted",
		"SettingsPlan.erasure_coding", "SettingsPlan.encryption", "SettingsPlan.deletion_grace", "SettingsPlan.copies",
		"Member.shards", "Member.shard_bytes", "Member.removal_cost", "Member.upload_outage", "DownMember.has_shards", "DownMember.replaced_by", "DownMember.stranded_drives",
		"Cluster.findings", "Finding.count", "Finding.since", "Finding.members", "DownMember.removable", "DownMember.secret_differs",
		"Member.drives", "Member.data_dir_free_bytes", "Member.data_dir_total_bytes", "Drive.id", "Drive.reason", "Drive.unlisted", "Drive.scrubbed",
		"Drive.conflict", "Drive.displaced", "Drive.protected_for", "Drive.unreadable", "Drive.unreadable_cause",
		"Revocation.revoked_service_accounts", "Revocation.buckets_to_review", "Revocation.keys_to_review", "Policy.warnings", "Capacity.data_dir_first",
		"EventsResumed.digest_resumed", "Account.unverified_email",
		"UndoSelection.bucket", "UndoSelection.prefix", "UndoSelection.name", "UndoSelection.since", "UndoSelection.until", "UndoSelection.by",
		"UndoRequest.bucket", "UndoRequest.prefix", "UndoRequest.name", "UndoRequest.until", "UndoRequest.by",
		"UndoRequest.dry_run", "UndoRequest.replace_newer", "UndoRequest.as", "UndoRequest.cursor",
		"Change.bucket", "Change.prefix", "Change.name", "Change.by", "Change.example", "Change.folder",
		"Changes.older_until", "Changes.off", "Changes.incomplete_until", "UndoStep.replaced_names",
		"Change.restrictions", "Changes.privacy", "UndoStep.stay_private", "UndoStep.without_renewal", "UndoStep.restrictions", "UndoStep.denies_known",
		"UndoRequest.only", "UndoRequest.through", "UndoStep.apply", "UndoStep.missing", "UndoStep.public", "UndoStep.no_longer_public", "Change.size",
		"UndoItem.title", "UndoItem.reason", "UndoItem.text", "UndoItem.overwritten", "UndoItem.versioned", "UndoItem.replaces",
		"UndoItem.public", "UndoItem.no_longer_public",
	}
	for member := range dialect.OpenAPI(t).Components.Schemas["MovedItem"].Value.Properties {
		optional = append(optional, "MovedItem."+member) // each kind has other members
	}
	dialect.CheckOpenAPI(t, optional...)
}

func TestRoutesAndDocumentAgree(t *testing.T) {
	t.Parallel()
	s := &node.Service{}
	public, operator := hashbin.New(s), hashbin.NewRouter()
	admin.AddPublicRoutes(public, s)
	admin.AddRoutes(operator, s)
	routes := public.Routes()
	dialect.CheckRoutes(t, routes)
	for _, r := range operator.Routes() {
		if !slices.Contains(routes, r) || !strings.HasPrefix(r.Pattern, "/api/admin/") {
			t.Errorf("%s %s is on the admin port", r.Method, r.Pattern)
		}
	}
}
