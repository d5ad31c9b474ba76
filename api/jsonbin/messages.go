package jsonbin

import (
	"cmp"
	"fmt"

	"ringbin/api/web"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Messages for clients, in the words that JSONBin uses.
const (
	invalidJSON     = "Invalid JSON. Please try again"
	tooDeep         = "Invalid JSON: it is nested more than %d levels deep"
	needContentType = "You need to pass Content-Type set to application/json"
	needMultipart   = "You need to pass Content-Type set to multipart/form-data"
	invalidForm     = "Invalid multipart/form-data. Please send the record as the file xlbin"
	blankBin        = "Bin cannot be blank"

	needPatchType = "You need to pass Content-Type set to application/merge-patch+json"
	blankPatch    = "Patch cannot be blank"
	invalidPatch  = "Cannot apply the patch"

	invalidBinID        = "Invalid Bin Id provided"
	invalidVersion      = "Bin version is invalid"
	noVersion           = "Bin version not found"
	noVersions          = "No versions found"
	foreignOrNoBin      = "Bin not found or it doesn't belong to your account"
	noBin               = "Bin not found"
	needBinName         = "You need to pass X-Bin-Name header to Update the Bin Name"
	needPrivacy         = "You need to provide X-Bin-Private header to change the Bin privacy"
	invalidPath         = "Invalid X-JSON-Path expression passed"
	changedBin          = "Precondition failed: the bin was changed"
	olderRecord         = "Precondition failed: the ETag is not that of the bin's newest version. Read /v3/b/{id}/latest, and change that record"
	binDeleted          = "Bin deleted successfully"
	versionsDeleted     = "Versions for the Bin are deleted successfully"
	unclearPreserve     = "X-Preserve-Latest must be true or false"
	versionsDeletedKept = "Versions for the Bin are deleted successfully and latest version preserved on the base record."

	invalidXLBinID = "Invalid XL Bin Id provided"
	noXLBin        = "XL bin not found or it doesn't belong to your account"
	noLogs         = "No logs found"
	noLogsOfDay    = "Backup not found for %s."

	invalidCollectionID     = "Invalid Collection Id provided"
	invalidCollectionHeader = "Invalid X-Collection-Id provided"
	noCollection            = "Collection not found"
	noCollectionForBin      = "Collection not found or the Collection does not belong to the X-Master-Key provided"
	needCollectionName      = "You need to pass X-Collection-Name header to set a name for the Collection"
	blankCollectionName     = "X-Collection-Name cannot be blank"
	collectionDeleted       = "Collection deleted successfully"

	invalidSchemaID  = "Invalid Schema Id provided"
	invalidSchema    = "Invalid Schema Doc provided"
	remoteRef        = "Remote $ref is not allowed in a Schema Doc"
	mismatch         = "Schema Doc Validation Mismatch: "
	noSchemaDoc      = "Schema Doc not found"
	needSchemaDocID  = "You need to pass X-Schema-Doc-Id in the header"
	needSchemaName   = "You need to pass X-Schema-Doc-Name header to set a name for the Schema Doc"
	blankSchema      = "Schema Doc cannot be blank"
	invalidAccessID  = "Invalid Access Key Id provided"
	noAccessKey      = "Access Key not found"
	blankKeyName     = "X-Key-Name cannot be blank"
	invalidPayload   = "Validation failed, please try again"
	accessKeyDeleted = "Access Key deleted successfully"

	noRoute     = "Route not found!"
	internal    = "Internal Server Error"
	unavailable = "Service unavailable, please try again"
	tooMany     = "Too many requests, please try again later"
	refused     = "This content is refused"
)

// keyMessages are a route's messages for a missing key, an invalid master key and an
// invalid access key.
type keyMessages struct {
	none, master, access string
}

// messageFor returns the message for an authentication error, by its code.
func (t keyMessages) messageFor(code string) string {
	switch code {
	case errcode.MasterInvalid:
		return t.master
	case errcode.AccessInvalid:
		return t.access
	}
	return t.none
}

const (
	needMaster      = "You need to pass X-Master-Key in the header"
	needEither      = "You need to pass X-Master-Key or X-Access-Key in the header to "
	wrongMaster     = "Invalid X-Master-Key provided"
	wrongMasterBin  = "X-Master-Key is invalid or the bin doesn't belong to your account"
	wrongMasterPut  = "Invalid X-Master-Key provided or the bin does not belong to your account"
	wrongAccess     = "Invalid X-Access-Key provided"
	wrongAccessBin  = "X-Access-Key is invalid or the bin doesn't belong to your account"
	lacksPermission = "X-Access-Key does not have the permission to %s bins"
)

// Authentication error messages of each route. On routes that require a master key, a request with
// only an access key gets the message for a missing key.
var (
	keysList   = keyMessages{none: needMaster + " to fetch a list of Access Keys.", master: wrongMaster}
	keysMake   = keyMessages{none: needMaster + " to generate Access Key", master: wrongMaster}
	keysDelete = keyMessages{none: needMaster + " to delete the access key.", master: wrongMaster}
	binCreate  = keyMessages{none: needEither + "create a bin", master: wrongMaster, access: wrongAccess}
	binRead    = keyMessages{none: needEither + "read a private bin", master: wrongMasterBin, access: wrongAccessBin}
	binUpdate  = keyMessages{none: needEither + "update a private bin", master: wrongMasterPut, access: wrongAccessBin}
	binDelete  = keyMessages{none: needEither + "delete a bin", master: wrongMasterBin, access: wrongAccessBin}
	xlRead     = keyMessages{none: needEither + "read a private bin", master: wrongMasterBin}
	binCount   = keyMessages{none: needMaster + " to get version count for the private bin", master: wrongMasterBin}
	masterOnly = keyMessages{none: needMaster, master: wrongMaster}
)

// badRequestError returns an error with status 400 and a message.
func badRequestError(text string) error {
	return &storage.Error{Op: "jsonbin", Kind: storage.KindInvalid, Text: text}
}

// nameTooLongError returns the error for a name of more than limit characters. The argument `subject` is the
// kind of object that has the name.
func nameTooLongError(subject string, limit int64) error {
	return badRequestError(fmt.Sprintf("Name of the %s cannot be above %d characters", subject, limit))
}

// messagesFor returns the messages for errors that have a code but no text.
func messagesFor(settings meta.JSONBinSettings) web.Messages {
	return web.Messages{Codes: map[string]string{
		errcode.AccessInvalid:      wrongAccess,
		errcode.MasterInvalid:      wrongMaster,
		errcode.BinNotFound:        foreignOrNoBin,
		errcode.XLBinNotFound:      noXLBin,
		errcode.VersionNotFound:    noVersion,
		errcode.CollectionNotFound: noCollection,
		errcode.SchemaNotFound:     noSchemaDoc,
		errcode.KeyNotFound:        noAccessKey,
		errcode.UsageNotFound:      noLogs,
		errcode.AccessKeyLimit:     fmt.Sprintf("You cannot create more than %d access keys.", cmp.Or(settings.AccessKeysMax, meta.AccessKeysMax)),
		errcode.VersioningOff:      "Versioning is not available for the Free users. Upgrade to Pro plan " + settings.UpgradeURL + " to avail this feature",
		errcode.QuotaExhausted:     "Requests exhausted. Buy additional requests at " + settings.PricingURL,
		errcode.RevisionMismatch:   changedBin,
		errcode.ContentBlocked:     refused,
	}}
}
