package transfer

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	s3api "ringbin/api/s3"
	"ringbin/node/service/undo"
	"ringbin/storage/meta"
)

// What was restricted and then deleted after the last backup is known only from the running cluster's undo records.

// listChanges returns a page of the cluster's undo records. A bucket that does not exist has none.
func (r *run) listChanges(ctx context.Context, query url.Values, since time.Time) (undo.Changes, error) {
	query.Set("since", since.UTC().Format(time.RFC3339Nano))
	list, err := getJSON[undo.Changes](ctx, r.rateLimitedClient(r.Client.Clone(), nil), "/api/undo?"+query.Encode())
	if err != nil && httpStatusOf(err) != http.StatusNotFound {
		return list, fmt.Errorf("reading the cluster's undo records: %w", err)
	}
	return list, nil
}

// readDeletedBuckets returns the restrictions of the account's buckets of one name that were deleted since a time.
func (r *run) readDeletedBuckets(ctx context.Context, name string, since time.Time) (all []undo.BucketRestrictions, err error) {
	query := url.Values{"place": {string(undo.Buckets)}, "name": {name}}
	for {
		list, err := r.listChanges(ctx, query, since)
		if err != nil {
			return nil, err
		}
		for _, change := range list.Changes {
			var had undo.BucketRestrictions // a node of 1.4.0 tells none
			if change.Restrictions != nil {
				had = *change.Restrictions
			}
			all = append(all, had)
		}
		if !list.More {
			return all, nil
		}
		if len(all) > entriesMax {
			return nil, errTooMany
		}
		query.Set("until", list.OlderUntil.Format(time.RFC3339Nano))
	}
}

func lacksDenies(r undo.BucketRestrictions) bool { return !r.DeniesKnown }

func policiesOf(deleted []undo.BucketRestrictions) (texts [][]byte) {
	for _, had := range deleted {
		texts = append(texts, []byte(had.Denies))
	}
	return texts
}

const aclsDisabled = `<OwnershipControls><Rule><ObjectOwnership>BucketOwnerEnforced</ObjectOwnership></Rule></OwnershipControls>`

// addRecordedSettings adds the public access block, the ownership control and the encryption of a deleted bucket.
func (b *bucketImport) addRecordedSettings(had undo.BucketRestrictions) {
	documents := map[string]string{
		"publicAccessBlock": s3api.PublicBlockDocument(had.Block),
		encryptionResource:  encryptionDocument(meta.BucketEncryption{ByDefault: had.Encrypts, BlocksClientKeys: had.BlocksClientKeys}),
	}
	if had.DisablesACLs {
		documents["ownershipControls"] = aclsDisabled
	}
	b.addSettings(documents)
}

// isStillPublic reports whether an object that was public in the backup may return so to its public bucket.
func (u *bucketUndo) isStillPublic(ctx context.Context, key string) (bool, error) {
	exists, isPublic, err := readPublicity(ctx, u.copier.to, key)
	if err != nil || exists {
		return isPublic, err
	}

	query := url.Values{"place": {string(undo.Objects)}, "bucket": {u.o.Bucket}, "name": {key}}
	records, err := u.copier.listChanges(ctx, query, u.o.Past.Time.Add(time.Millisecond))
	if err != nil {
		return false, err
	}
	existedAfter := true
	if u.after != nil {
		existedAfter, _, err = readPublicity(ctx, u.after, key)
	}
	return err == nil && wasDeletedWhilePublic(records, !existedAfter), err
}

// wasDeletedWhilePublic needs evidence, because a name may have been made private just before its deletion. If the backup
// has the deletion, it has applied what preceded that. A node of 1.4.0 lists its records without their privacy.
func wasDeletedWhilePublic(records undo.Changes, backupHasDeletion bool) bool {
	if records.Privacy == meta.PrivacyUnknown && len(records.Changes) == 0 {
		return backupHasDeletion
	}
	return records.Privacy == meta.DeletedNotPrivate
}

// readPublicity reports whether a bucket has an object of this name, and whether an ACL lets anonymous clients read it.
func readPublicity(ctx context.Context, bucket *remote, key string) (exists, isPublic bool, err error) {
	text, _, err := bucket.call(ctx, onlyEffective(bucket.keyRequest(http.MethodGet, key, url.Values{"acl": {""}})))
	switch httpStatusOf(err) {
	case http.StatusNotFound:
		return false, false, nil
	case http.StatusForbidden:
		return true, false, nil
	}
	return true, parseACL(string(text)).public, err
}
