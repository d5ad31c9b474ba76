package s3

import (
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"

	"ringbin/api/web"
	"ringbin/node/service/explain"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// errorResponse is how the S3 API reports an error. Clients act on status and code: they repeat requests after
// a 500 or 503, and give up after other answers.
type errorResponse struct {
	status int
	code   string
	text   string // for errors without a text of their own
}

// errorResponses maps internal error codes to the status, S3 error code and message that the client gets.
var errorResponses = map[string]errorResponse{
	// About the request.
	errcode.InvalidParameter:    {400, "InvalidArgument", "Invalid argument"},
	codeInvalidRequest:          {400, "InvalidRequest", "The request is not valid"},
	errcode.InvalidXML:          {400, "MalformedXML", "The XML body is malformed or does not match the operation's schema"},
	errcode.NotImplemented:      {501, "NotImplemented", "This server does not have this function"},
	codeNotConfigured:           {404, "NoSuchConfiguration", "The bucket or object has no such configuration"},
	errcode.UpgradeUnfinished:   {501, "NotImplemented", "upgrade_unfinished: this feature is unavailable until all nodes of the cluster are upgraded"},
	errcode.HandedOver:          {503, "ServiceUnavailable", "This cluster was handed over to its standby: retry, or use the new address"},
	errcode.NoSuchVersion:       {404, "NoSuchVersion", "The specified version does not exist"},
	codeInvalidVersion:          {400, "InvalidArgument", "versionId must be a version id from a response or a listing"},
	errcode.IsMarker:            {405, "MethodNotAllowed", "This version is a delete marker, which can only be deleted"},
	errcode.BucketState:         {409, "InvalidBucketState", "Object lock requires versioning to be enabled, and prevents suspending it"},
	errcode.NoObjectLock:        {400, "InvalidRequest", "Object lock is not enabled for this bucket: enable it with PUT /BUCKET?object-lock"},
	errcode.ObjectLocked:        {403, "AccessDenied", lockedText},
	errcode.RetainUntil:         {400, "InvalidArgument", "The retain-until date is not valid"},
	errcode.RetentionDays:       {400, "InvalidRetentionPeriod", "The default retention must be at least 1 day"},
	codeACL:                     {400, "AccessControlListNotSupported", "The ACL must be private or public-read. Use a bucket policy to give access to other accounts"},
	errcode.MalformedPolicy:     {400, "MalformedPolicy", "The policy is not valid"},
	errcode.UploadDays:          {400, "InvalidArgument", "The period exceeds the maximum lifetime of incomplete multipart uploads"},
	codeStorageClass:            {400, "InvalidStorageClass", "Invalid storage class"},
	errcode.PreconditionFailed:  {412, "PreconditionFailed", "A precondition of the request failed"},
	errcode.RangeNotSatisfiable: {416, "InvalidRange", "The requested range is outside the object"},

	// About the signature.
	codeVersion:                 {400, "InvalidRequest", ""},
	codeMalformed:               {400, "AuthorizationHeaderMalformed", ""},
	codeURLParameter:            {400, "AuthorizationQueryParametersError", ""},
	codeExpired:                 {403, "AccessDenied", ""},
	codeUnsigned:                {403, "AccessDenied", ""},
	codeSkewed:                  {403, "RequestTimeTooSkewed", ""},
	codeMismatch:                {403, "SignatureDoesNotMatch", "The signature does not match: check the secret, and whether a proxy changes Host or another signed header"},
	errcode.SessionTokenInvalid: {403, "InvalidToken", "These temporary credentials need their own session token, and it is missing or not valid in this cluster"},
	errcode.SessionTokenExpired: {403, "ExpiredToken", "The link or the temporary credentials have expired: obtain new ones"},
	errcode.InvalidAccessKey:    {403, "InvalidAccessKeyId", "The access key does not exist, was revoked or has expired, or its account is disabled"},

	// Errors of browser form uploads and of CORS.
	codeFormRefused:  {403, "AccessDenied", "The POST policy does not allow this upload"},
	codeFormPolicy:   {400, "InvalidPolicyDocument", "The POST policy must be base64-encoded JSON, with expiration and conditions"},
	codeFormTooLarge: {400, "MaxPostPreDataLengthExceeded", "A form can have at most 100 fields before the file, totalling 20 KiB"},
	codeFileTooSmall: {400, "EntityTooSmall", "The file is smaller than the POST policy allows"},
	codePageRefused:  {403, "AccessForbidden", "No CORS rule of the bucket allows this origin with this method and these headers"},

	// About the body.
	codeBadChunk:            {400, "InvalidChunkSizeError", "The chunks of the body are malformed"},
	errcode.BadDigest:       {400, "BadDigest", "The body does not have this checksum"},
	errcode.ChecksumMissing: {400, "InvalidRequest", ""},
	codeBadSHA256:           {400, "XAmzContentSHA256Mismatch", "The body does not match the signed SHA-256"},
	errcode.IncompleteBody:  {400, "IncompleteBody", "The body ended early"},
	codeInvalidMD5:          {400, "InvalidDigest", "Content-MD5 must be a base64-encoded MD5 digest"},
	codeNoLength:            {411, "MissingContentLength", "Send Content-Length or x-amz-decoded-content-length"},
	errcode.PayloadTooLarge: {400, "EntityTooLarge", "The body is larger than this server allows: use a multipart upload"},

	// About encryption.
	codeKeyAlgorithm:            {400, "InvalidEncryptionAlgorithmError", ""},
	errcode.EncryptionOff:       {501, "NotImplemented", ""},
	errcode.ClientKeyMissing:    {400, "InvalidRequest", ""},
	errcode.ClientKeyUnexpected: {400, "InvalidRequest", "The object or upload is not encrypted with a client's key (SSE-C): send the request without one"},
	errcode.ClientKeyWrong:      {400, "InvalidArgument", "The key is not the one with which the object or upload was encrypted"},
	errcode.ClientKeysBlocked:   {403, "AccessDenied", "The bucket's encryption configuration blocks SSE-C: upload without a key, or remove BlockedEncryptionTypes"},

	// About buckets, objects and uploads.
	errcode.AccessDenied:      {403, "AccessDenied", "Access denied: the resource is private, or the key lacks the permission"},
	errcode.AccountDeleted:    {403, "AccessDenied", "The account that owns this bucket is being deleted"},
	errcode.ACLsDisabled:      {400, "AccessControlListNotSupported", "The bucket's object ownership is BucketOwnerEnforced, which disables ACLs: use a bucket policy for public access"},
	errcode.ForeignWriters:    {501, "NotImplemented", "The bucket's owner always owns all objects, so ObjectWriter and BucketOwnerPreferred cannot be combined with a policy that lets other accounts upload, or with members who may write: use BucketOwnerEnforced"},
	errcode.PublicBucketACL:   {400, "InvalidBucketAclWithObjectOwnership", "BucketOwnerEnforced disables ACLs, so the bucket's ACL must be private: use a bucket policy for public access"},
	errcode.AppendOnly:        {403, "AccessDenied", "This key can only add objects: replacing or deleting one requires the scope write"},
	errcode.BucketExists:      {409, "BucketAlreadyExists", "Another account has a bucket of this name: choose another name"},
	errcode.BucketNotEmpty:    {409, "BucketNotEmpty", "The bucket is not empty: delete its objects first"},
	errcode.BucketOwned:       {409, "BucketAlreadyOwnedByYou", "You have this bucket already"},
	errcode.CopyOntoItself:    {400, "InvalidRequest", "An object can be copied onto itself only to change its headers, with x-amz-metadata-directive: REPLACE"},
	errcode.InvalidGrants:     {400, "MalformedPolicy", "The policy is not valid"},
	errcode.InvalidBucketName: {400, "InvalidBucketName", "A bucket name must be 3 to 63 characters long, contain only a-z, 0-9, dots and hyphens, and begin and end with a letter or digit"},
	errcode.InvalidKey:        {400, "InvalidArgument", "An object key must be valid UTF-8 without NUL characters"},
	errcode.UnknownTarget:     {400, "InvalidArgument", "Queue must be arn:minio:sqs::NAME:webhook, with the name of a target that the operator has added"},
	errcode.TargetDenied:      {403, "AccessDenied", "This account may not use the event target; ask the operator to add the account to it"},
	errcode.InvalidTag:        {400, "InvalidTag", "A tag is not valid"},
	errcode.InvalidPart:       {400, "InvalidPart", "A part is missing or has a different ETag: upload it again"},
	codeNoPart:                {416, "InvalidPartNumber", "The object has no part with this number"},
	errcode.InvalidPartOrder:  {400, "InvalidPartOrder", "The parts must be listed in ascending order"},
	errcode.KeyTooLong:        {400, "KeyTooLongError", "An object key must not exceed 1024 bytes"},
	errcode.MetadataTooLarge:  {400, "MetadataTooLarge", "The x-amz-meta- headers must not exceed 2048 bytes in total, and all stored headers 8192"},
	errcode.NoSuchBucket:      {404, "NoSuchBucket", "The bucket does not exist. Clients must use path-style addressing unless the nodes run with --s3-domain"},
	errcode.NoSuchKey:         {404, "NoSuchKey", "There is no object of this name"},
	errcode.NoSuchUpload:      {404, "NoSuchUpload", "The multipart upload does not exist. It may have been completed or aborted, or have expired"},
	errcode.OtherOwner:        {501, "NotImplemented", "A multipart object can't be copied to another owner's bucket in one request: use a multipart copy"},
	errcode.PublicBlocked:     {403, "AccessDenied", "The public access block of the bucket refuses rights for everybody"},
	errcode.PartTooSmall:      {400, "EntityTooSmall", "Every part except the last must be at least 5 MiB"},
	errcode.SizeMismatch:      {400, "InvalidRequest", "The total size of the parts does not match x-amz-mp-object-size"},
	errcode.TooManyBuckets:    {400, "TooManyBuckets", ""},
	errcode.TooManyUploads:    {403, "AccessDenied", ""},
}

const lockedText = "The version is locked until its date, or has a legal hold. Only a key with the scope bypass can remove a legal hold, " +
	"or override governance mode with x-amz-bypass-governance-retention. Compliance mode cannot be overridden"

// errorResponsesByKind has the responses to errors whose code is not in errorResponses.
var errorResponsesByKind = map[storage.Kind]errorResponse{
	storage.KindInvalid:         {400, "InvalidRequest", "The request is not valid"},
	storage.KindUnauthenticated: {403, "InvalidAccessKeyId", "The access key is not valid"},
	storage.KindPayment:         {403, "AccessDenied", "The account's balance is too low"},
	storage.KindForbidden:       {403, "AccessDenied", "The key does not allow this"},
	storage.KindNotFound:        {404, "NoSuchKey", "The object does not exist"},
	storage.KindGone:            {404, "NoSuchKey", "The object does not exist"},
	storage.KindConflict:        {409, "OperationAborted", "A conflicting operation is in progress: try again"},
	storage.KindMismatch:        {409, "OperationAborted", "amz-sdk-invocation-id was already used for a different request"},
	storage.KindPrecondition:    {412, "PreconditionFailed", "A precondition of the request failed"},
	storage.KindTooLarge:        {400, "EntityTooLarge", "The request is too large"},
	storage.KindRange:           {416, "InvalidRange", "The requested range is outside the object"},
	storage.KindRateLimited:     {503, "SlowDown", "Too many requests: reduce the request rate or concurrency"},
	storage.KindUnavailable:     {503, "ServiceUnavailable", "The service is temporarily unavailable: try again"},
	storage.KindUnknown:         {503, "ServiceUnavailable", "The outcome of the request is unknown: check the result, or try again"},
	storage.KindFull:            {507, "InsufficientStorage", "The server is out of disk space"},
	storage.KindInternal:        {500, "InternalError", "Internal server error: search the server's log for the request id"},
	storage.KindCorrupt:         {500, "InternalError", "Internal server error: search the server's log for the request id"},
}

// quotaResponse answers requests that would exceed the account's quota. The code is AccessDenied because restic
// gives up at once after that code, but retries for minutes after others.
var quotaResponse = errorResponse{403, "AccessDenied", "The quota of the account or of the bucket is used up: delete something, or ask the operator for more"}

// Keys in the Details map of a storage.Error.
const (
	detailCode         = "s3_code" // S3's code for a configuration that is not set
	detailStringToSign = "string_to_sign"
	detailRequest      = "canonical_request"
)

// errorBody is an error in S3's format.
type errorBody struct {
	XMLName          xml.Name `xml:"Error"`
	Code             string
	Message          string
	Condition        string `xml:",omitempty"` // the header that caused a 412
	Resource         string
	RequestID        string `xml:"RequestId"`
	StringToSign     string `xml:",omitempty"`
	CanonicalRequest string `xml:",omitempty"`
	ActualObjectSize *int64 // only if the object lacks the range
}

// stsErrorBody is an error in the format of STS and IAM. Their clients report any other format as "Unknown".
type stsErrorBody struct {
	XMLName   xml.Name `xml:"https://sts.amazonaws.com/doc/2011-06-15/ ErrorResponse"`
	Type      string   `xml:"Error>Type"`
	Code      string   `xml:"Error>Code"`
	Message   string   `xml:"Error>Message"`
	RequestID string   `xml:"RequestId"`
}

// errorResponseFor returns the S3 status, code and final message for an error. Internal errors give clients no details.
func errorResponseFor(err error) errorResponse {
	if errors.Is(err, web.ErrMethodNotAllowed) {
		return errorResponse{405, "MethodNotAllowed", "The method is not allowed for this resource"}
	}
	e, ok := errors.AsType[*storage.Error](err)
	if !ok {
		return errorResponsesByKind[storage.KindInternal]
	}
	r, found := errorResponses[e.Code]
	if !found {
		r = errorResponsesByKind[e.Kind]
	}
	if _, quota := e.Details["reason"]; quota && e.Kind == storage.KindFull {
		r = quotaResponse
		if !storage.IsQuotaFull(e) { // only uploads in progress take up the room
			r = errorResponsesByKind[storage.KindRateLimited]
		}
	}
	if code, ok := e.Details[detailCode].(string); ok && e.Code == codeNotConfigured {
		r.code = code
	}
	switch {
	case r.status == http.StatusInternalServerError:
	case e.Text != "":
		r.text = e.Text
	case e.Field != "" && e.Details[e.Field] != nil:
		r.text = fmt.Sprintf("%s: %v", e.Field, e.Details[e.Field])
	case e.Field != "":
		r.text += ": " + e.Field
	case e.Code == errcode.PayloadTooLarge && e.Details["max_bytes"] != nil:
		r.text = fmt.Sprintf("The body is larger than the limit of %v bytes: use a multipart upload with smaller parts", e.Details["max_bytes"])
	case explain.Limit(e) != "":
		r.text = explain.Limit(e)
	case !found:
		r.text = explain.ErrorOr(e, r.text)
	}
	return r
}

// withMessage gives an error S3's message if the web pages would have none for it.
func withMessage(err error) error {
	e, ok := errors.AsType[*storage.Error](err)
	if !ok || explain.Knows(e) || errorResponses[e.Code].text == "" {
		return err
	}
	explained := *e
	explained.Text = errorResponseFor(err).text
	return &explained
}

// WriteError writes an error in S3's format.
func (d *Dialect) WriteError(w http.ResponseWriter, r *http.Request, err error) {
	if isMinIOAdminPath(r) && (storage.CodeOf(err) == errcode.NoSuchBucket || errors.Is(err, web.ErrMethodNotAllowed)) {
		err = noAdminAPIError()
	}
	response := errorResponseFor(err)
	h := w.Header()
	setRequestID(h)
	if response.status == http.StatusServiceUnavailable || response.status == http.StatusInsufficientStorage {
		web.SetRetryAfter(h, err)
	}
	setDeleteMarkerHeaders(h, err)
	if r.Method == http.MethodHead {
		setErrorHeaders(h, response)
		w.WriteHeader(response.status)
		return
	}
	if isOpenedInBrowser(r) && d.showDeadLink(w, r, response, err) == nil {
		return
	}
	if mayBeLink(r) {
		h.Add("Vary", "Accept")
	}
	if r.URL.Path == "/" && isSTS(r) {
		writeXML(w, response.status, stsErrorBody{Type: "Sender", Code: response.code, Message: response.text, RequestID: h.Get("X-Request-Id")})
		return
	}
	out := errorBody{Code: response.code, Message: response.text, Resource: r.URL.Path, RequestID: h.Get("X-Request-Id")}
	if response.status == http.StatusPreconditionFailed {
		out.Condition = failedPreconditionHeader(r)
	}
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Code == codeMismatch {
		out.StringToSign, _ = e.Details[detailStringToSign].(string)
		out.CanonicalRequest, _ = e.Details[detailRequest].(string)
	}
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Code == errcode.RangeNotSatisfiable {
		if size, ok := e.Details["size"].(int64); ok {
			out.ActualObjectSize = &size
		}
	}
	writeXML(w, response.status, out)
}

const (
	codeACL            = "acl_unsupported"
	codeInvalidRequest = "invalid_request"
	codeNoPart         = "no_such_part"
	codeNotConfigured  = "not_configured"
	codeStorageClass   = "invalid_storage_class"
)

// invalidArgumentError returns the error for an invalid header, parameter or XML element. `want` describes a valid
// value.
func invalidArgumentError(field, want string) error {
	return storage.Invalid("s3.invalidArgumentError", errcode.InvalidParameter, field, want)
}

// unsupportedError returns the error for an S3 feature that this server lacks.
func unsupportedError(what string) error {
	return &storage.Error{Op: "s3.unsupportedError", Kind: storage.KindInvalid, Code: errcode.NotImplemented, Field: what}
}

// malformedXMLError returns the error for a body whose XML elements do not fit the operation. `text` describes
// what is expected.
func malformedXMLError(text string) error {
	return &storage.Error{Op: "s3.malformedXMLError", Kind: storage.KindInvalid, Code: errcode.InvalidXML, Text: text}
}

// codedError returns an error of KindInvalid with a code. The client's message comes from the table `errorResponses`.
func codedError(code string) error {
	return &storage.Error{Op: "s3.codedError", Kind: storage.KindInvalid, Code: code}
}
