// Package explain words the errors that have a code but no text, for every API that has no wording of its own.
// Most are refusals of the state machine, which cannot carry a text because the replicated state stores them.
//
// The rule "messages" in .ci/rules fails if a route can return a code that neither this package nor its API words.
package explain

import (
	"cmp"
	"fmt"
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Error returns the reason of an error and the next step, or "" if its kind says all that is known.
func Error(e *storage.Error) string {
	if text := lookUp(e); text != "" {
		return text
	}
	if e.Code == "" || !isVague(e.Kind) {
		return ""
	}
	return "The request was refused: " + strings.ReplaceAll(e.Code, "_", " ") // such as a code of a newer node
}

// Knows reports whether [Error] has more to say than the error's code.
func Knows(e *storage.Error) bool { return lookUp(e) != "" }

func lookUp(e *storage.Error) string { return cmp.Or(e.Text, Limit(e), Field(e), reasons[e.Code]) }

// ErrorOr is like [Error], for an API that has a text for the error's kind. That text wins unless it would hide the reason.
func ErrorOr(e *storage.Error, kindText string) string {
	if isVague(e.Kind) {
		return cmp.Or(Error(e), kindText)
	}
	return cmp.Or(e.Text, kindText, Error(e))
}

// isVague reports whether a kind alone leaves a client without a next step.
func isVague(kind storage.Kind) bool {
	return kind == storage.KindInvalid || kind == storage.KindForbidden || kind == storage.KindConflict
}

// Field names the invalid input of an error and its valid values, or returns "".
func Field(e *storage.Error) string {
	want, _ := e.Details[e.Field].(string)
	if e.Field == "" || want == "" {
		return ""
	}
	return fmt.Sprintf("Invalid %s: %s", e.Field, want)
}

const (
	changedMeanwhile = "This item was changed by another request. Review it and try again"
	otherAccount     = "This belongs to another account"
	clusterChanged   = "The cluster's members or its ring have changed meanwhile. Check the cluster's status, and try again"
)

// reasons has the texts that need no details.
var reasons = map[string]string{
	// Requests.
	errcode.BadDigest:             "The request body does not match its checksum. Send it again",
	errcode.EndpointNotFound:      "Endpoint not found",
	errcode.HashMismatch:          "The content does not match its hash. Send it again",
	errcode.IdempotencyConflict:   "The Idempotency-Key was already used for a different request. Choose a new one",
	errcode.IdempotencyInProgress: "The same request is still in progress. Wait, and check its result",
	errcode.IDTaken:               "The new item's ID is already in use. Try again",
	errcode.IncompleteBody:        "The request body is incomplete. Send it again",
	errcode.InsufficientStorage:   "There is not enough free space for the content. Try again later, or contact the operator",
	errcode.InvalidHeader:         "A request header is invalid",
	errcode.NotFound:              "The item does not exist. It may have expired or been deleted",
	errcode.NotImplemented:        "This server does not support a feature that the request uses",
	errcode.PreconditionFailed:    "A precondition of the request failed",
	errcode.RangeNotSatisfiable:   "The requested range is outside the content",

	// Accounts, keys and money.
	errcode.AccessDenied:     "You do not have permission to do this",
	errcode.AccountDeleted:   "This account is being deleted, or has been deleted",
	errcode.AppendOnly:       "This key can only add objects: replacing or deleting one requires the scope write",
	errcode.DepositSpent:     "The balance does not cover the reversal",
	errcode.EmailLoginOff:    "Login by email is off on this server. The operator can turn it on with the setting email_login",
	errcode.ExpiryChanged:    "The upload's expiry has changed, so nothing was charged. Review it and try again",
	errcode.FactsNeeded:      "A policy changed during the request. Try again",
	errcode.KeyWithoutRights: "The key would allow nothing: give it a scope, or a policy with an Allow statement",
	errcode.MalformedPolicy:  "The policy is not valid",
	errcode.NoSuchGroup:      "The group does not exist",
	errcode.NotAuthorized:    otherAccount,
	errcode.NotOwnAccount:    otherAccount,
	errcode.NotOwner:         otherAccount,
	errcode.ScopeMissing:     "This key does not have permission for this. Use a key with more scopes",
	errcode.ScopesChanged:    "The token's scopes were changed by another request. Review them and try again",
	errcode.UserNotFound:     "The user does not exist",

	// Uploads, pastes and bins.
	errcode.BinNotFound:        "The bin does not exist",
	errcode.CollectionNotFound: "The collection does not exist",
	errcode.ContentBlocked:     "This content was taken down",
	errcode.ExpiredMeanwhile:   "The deleted item has expired since, so it cannot be restored",
	errcode.ExpiryNotFuture:    "The expiry must be in the future",
	errcode.FilenameTaken:      "Another file or folder has this name, and an upload-only key cannot replace it: choose another name",
	errcode.LinkReported:       "This link has been reported, and cannot be changed until the operator has reviewed it",
	errcode.NotRestorable:      "Undo no longer remembers this item",
	errcode.NoteBurned:         "The paste has already been burned",
	errcode.NoteExpired:        "The paste has expired",
	errcode.PasswordInvalid:    "The password is wrong",
	errcode.PasswordRequired:   "This paste needs a password",
	errcode.ReportTooLong:      "The earlier report from your network has no room for this text. Shorten it",
	errcode.RevisionChanged:    changedMeanwhile,
	errcode.RevisionMismatch:   changedMeanwhile,
	errcode.SchemaChanged:      "The collection's schema doc changed during the request. Try again",
	errcode.SchemaNotFound:     "The schema doc does not exist",
	errcode.VersioningOff:      "Versions of bins are off on this server. The operator can turn them on with the setting jsonbin.versioning",
	errcode.VersionNotFound:    "The bin has no such version",

	// Buckets and objects.
	errcode.ACLsDisabled:         "The bucket's ownership control disables ACLs, so only a bucket policy can make it public",
	errcode.ClientKeysBlocked:    "The bucket's encryption configuration blocks SSE-C: upload without a key",
	errcode.ClientKeyUnexpected:  "The object is not encrypted with a client's key (SSE-C): send the request without one",
	errcode.ClientKeyWrong:       "The key is not the one with which the object was encrypted",
	errcode.ConfigurationChanged: changedMeanwhile,
	errcode.EncryptionRequired:   "Encryption was turned on during the upload. Send it again",
	errcode.ForeignWriters:       "The bucket's object ownership lets no other account upload. Remove its ownership controls first",
	errcode.InvalidRange:         "The requested range is outside the object",
	errcode.IsMarker:             "This version is a delete marker, which can only be deleted",
	errcode.NoObjectLock:         "Object lock is not enabled for this bucket",
	errcode.NoSuchBucket:         "The bucket does not exist",
	errcode.NoSuchKey:            "The object does not exist",
	errcode.NoSuchUpload:         "The upload does not exist. It may have been completed or aborted, or have expired",
	errcode.NoSuchVersion:        "The object has no such version",
	errcode.NotAMember:           "The account or group is not a member, so nothing was changed",
	errcode.ObjectLocked:         "This version is locked. It cannot be deleted before its retention date, and that date can only be extended",
	errcode.OperatorQuota:        "The operator has set this bucket's quota. Ask the operator to change it",
	errcode.OtherOwner:           "A multipart object cannot be copied to another owner's bucket in one request: use a multipart copy",
	errcode.PublicBucketACL:      "This ownership control disables ACLs: make the bucket's ACL private first",
	errcode.SourceChanged:        "The source object was changed during the copy. Try again",
	errcode.TargetDenied:         "This account may not use the event target. Ask the operator to add the account to it",
	errcode.TransferRunning:      "The bucket is being transferred to another account. Try again when that is finished",
	errcode.UnknownTarget:        "The event target does not exist. Ask the operator for its name",
	errcode.UploadChanged:        "Another client changed the upload's parts during the request. Try again",
	errcode.WouldPublish:         "The change would make an object public, so it needs a confirmation",

	// The cluster.
	errcode.LastNode:          "The cluster's last member cannot leave. Add another node first",
	errcode.MasterKeyChanged:  "Another request has changed the encryption keys. Try again",
	errcode.NotTheCounter:     "The cluster's members have changed during the request. Try again",
	errcode.RingChanged:       clusterChanged,
	errcode.RingHeld:          "Rebalancing is paused. Resume it first",
	errcode.RingLacksShards:   "The new ring would have no places for the shards of erasure-coded content. Add nodes first",
	errcode.RingNamesStranger: clusterChanged,
	errcode.TargetChanged:     changedMeanwhile,
}
