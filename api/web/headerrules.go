package web

import (
	"net/http"
	"slices"
)

// This file decides what each request header means for a write, in every API. A header is rejected only where ignoring
// it would give a wrong result: clients and proxies send many headers that ask for nothing.

// Names of APIs and operations that [Decision.On] uses besides those of routes.
const (
	APIS3 = "s3"
	// RouteS3Form is the HTTP request of a form upload. Its fields are checked separately, as the headers of PostObject.
	RouteS3Form = "FormRequest"

	apiDashboard    = "dashboard"
	dashboardUpload = "/dashboard/buckets/:name" // passes its requests on to S3, which checks them again
	tusUploads      = "/api/uploads"
	tusUpload       = "/api/uploads/:id"
)

func applied(text string, on ...string) Decision {
	return Decision{On: on, Verdict: Applied, Text: text}
}

func rejected(text string, on ...string) Decision {
	return Decision{On: on, Verdict: Rejected, Text: text}
}

func harmless(text string, on ...string) Decision {
	return Decision{On: on, Verdict: Harmless, Text: text}
}

// when restricts a decision to the requests that pass a test. The manual shows the description.
func (d Decision) when(description string, test func(w write, value string) bool) Decision {
	d.When, d.test = description, test
	return d
}

func names(all ...string) []string { return all }

func rule(headers []string, decisions ...Decision) HeaderRule {
	return HeaderRule{Names: headers, Decisions: decisions}
}

func (r HeaderRule) alsoOnReads() HeaderRule {
	r.Reads = true
	return r
}

// HeaderRules returns the table of request headers. Headers that it does not list have no effect on a write, unless an
// API defines them.
func HeaderRules() []HeaderRule {
	return slices.Concat(bodyRules(), conditionRules(), otherStandardRules(), s3ObjectRules(), s3IntegrityRules(), s3RequestRules(), s3ImportRules(), s3MissingFeatureRules())
}

func bodyRules() []HeaderRule {
	const (
		whole  = "The body is the whole file"
		resume = "This request cannot send a file in pieces: send the whole file without this header, or use /api/uploads (tus) or an S3 multipart upload"
	)
	digestOnPages := rejected("The dashboard stores a form's files before it has read the whole body: remove the header, or use an API", apiDashboard)
	digestOnChunks := rejected("A chunk is stored before its end has arrived: remove the header, and begin the upload with X-Content-Hash", tusUploads, tusUpload)
	offersProtocol := harmless("It only offers a protocol, which the response does not take up")
	fromStart := harmless(whole).when("it is `0`", valueIs("0"))
	return []HeaderRule{
		rule(names("Content-Length", "Transfer-Encoding", "Expect"),
			applied("A body that ends early is not stored. Only `chunked` and `100-continue` are accepted")),
		rule(names("Content-Range"), applied(whole+", and must have that size").when("it covers the whole body", isWholeRange),
			harmless("The part's number decides its place", "UploadPart").when("it can be the part's place in the object", isPlaceOfPart), rejected(resume)),
		rule(names("Range"),
			harmless("HTTP defines it only for GET, and a POST may read a paste", http.MethodPost),
			harmless(whole).when("it is `bytes=0-`", valueIs("bytes=0-")), rejected("A write cannot change a part of an item: remove the header to change all of it")),
		rule(names("X-JSON-Path"),
			rejected("It selects a part only for reads: remove it, and send the whole record with PUT, or a bin's changes with PATCH",
				"/v3/b/:id", "/v3/b/:id/versions", "/v3/xl/b/:id", "/v3/s/:id"),
			harmless("The request replaces or deletes no record")),
		rule(names("Upload-Offset"), applied("It must be the upload's offset", tusUpload), fromStart, rejected(resume)),
		rule(names("X-Goog-Upload-Offset"), fromStart, rejected(resume)),
		rule(names("Upload-Length"), applied("It is the size of the content", tusUploads), harmless("The length was set when the upload began", tusUpload),
			harmless(whole).when("it is the size of the body", isBodySize), rejected(resume)),
		rule(names("Upload-Checksum"), digestOnChunks, harmless("Only tus defines it")),
		rule(names("Upload-Complete"), harmless(whole).when("it is `?1`", valueIs("?1")), rejected(resume)),
		rule(names("Upload-Incomplete"), harmless(whole).when("it is `?0`", valueIs("?0")), rejected(resume)),
		rule(names("Upload-Concat", "Upload-Defer-Length"),
			rejected("This extension of tus is not supported: send Upload-Length, and the chunks in order", tusUploads, tusUpload), rejected(resume)),
		rule(names("X-Update-Range", "X-Goog-Resumable"), rejected(resume)),
		rule(names("Tus-Resumable"), applied("It must be `1.0.0`", tusUploads, tusUpload), offersProtocol),
		rule(names("Upload-Draft-Interop-Version"), offersProtocol),
		rule(names("Content-Encoding"),
			applied("The bytes are stored as sent, and an object keeps the header", APIS3, dashboardUpload),
			applied("`gzip` is decompressed, and a body in another encoding is refused", "paste69", "jsonbin", "pastewizard"),
			applied("A compressed upload is refused, because the CID is computed from the bytes as sent", "POST /api/content", tusUpload),
			harmless("A compressed body is either decompressed or fails to parse")),
		rule(names("Content-Transfer-Encoding"),
			rejected("HTTP bodies are not decoded: send the bytes themselves").when("it is `base64` or `quoted-printable`", valueIs("base64", "quoted-printable")),
			harmless("The body needs no decoding")),
		rule(names("Content-MD5"), digestOnPages, digestOnChunks, applied("A body with another MD5 is refused")),
		rule(names("Content-Digest", "Repr-Digest", "Digest"), digestOnPages, digestOnChunks,
			applied("A body with another digest is refused. Algorithms other than `sha-256`, `sha-512`, `sha` and `md5` are ignored")),
		rule(names("Trailer"),
			rejected("Digests in HTTP trailers are not verified: send the digest as a header").when("it announces a digest", announcesDigest),
			harmless("Other trailers ask for nothing")),
	}
}

func conditionRules() []HeaderRule {
	const unchecked = "This request cannot check the condition: read the item first, and repeat the request without the header"
	onPageForms := rejected("A form can have several files: use its option to replace them, or an S3 client", dashboardUpload).when("it is a form", isPageForm)
	onObjects := applied("It is checked atomically with the change",
		"PutObject", "CopyObject", "PostObject", RouteS3Form, "CreateMultipartUpload", "CompleteMultipartUpload", "DeleteObject", dashboardUpload,
		"PutObjectAcl", "PutObjectLegalHold", "PutObjectRetention", "PutObjectTagging", "DeleteObjectTagging")
	onParts := harmless("A part changes no object, and some clients repeat the header on every request of an upload",
		"UploadPart", "UploadPartCopy", "AbortMultipartUpload")
	onDeletions := rejected("Put the condition into each entry, as ETag, Size or LastModifiedTime", "DeleteObjects")
	onBins := applied("The ETag is the revision", "/v3/b/:id", "/v3/b/:id/versions", "/v3/b/:id/meta/privacy", "/v3/b/:id/meta/name")
	onContent := applied("The ETag is the CID", "/api/content/:cid", "/api/content/:cid/extend", "/api/content/:cid/renewal", "/api/admin/content/:cid")
	onPastes := applied("The ETag is that of the raw text, and a short link has none",
		"DELETE /p/:id", "DELETE /p/:id/:key", "DELETE /:id", "DELETE /delete/:id", "DELETE /delete/:id/:key", "/p/:id/expire", "/p/:id/expiry")
	return []HeaderRule{
		rule(names("If-Match"), onPageForms, onObjects, onParts, onDeletions, onBins, onContent, onPastes,
			harmless("Only an existing item can be changed").when("it is `*` and the request creates nothing (any PUT of S3 or of the admin API may create something)", requiresExistingItem),
			rejected(unchecked)),
		rule(names("If-None-Match"), onPageForms, onObjects, onParts, onDeletions, onBins, onContent, onPastes,
			harmless("A new item never replaces another").when("the request creates an item", mayCreateItem),
			harmless("A POST has no ETag to compare, and caches add the header automatically", http.MethodPost).when("it is not `*`", isNotStar),
			rejected(unchecked)),
		rule(names("If-Unmodified-Since"), onPageForms, onObjects, onParts, onDeletions,
			harmless("Content never changes", onContent.On...),
			harmless("If-Match takes precedence").when("the request has `If-Match`", hasIfMatch),
			applied("It fails if the time of the bin's last change is unknown", onBins.On...).when("it is a date", isDate),
			applied("It is compared with the creation of a paste, and fails for a short link", onPastes.On...).when("it is a date", isDate),
			harmless("Nothing has changed since then").when("it is not in the past", isNotInThePast), rejected(unchecked)),
		rule(names("If-Modified-Since", "If-Range"), harmless("HTTP defines it only for reads, and caches add it automatically")),
		rule(names("If", "X-Goog-If-*"), rejected("The conditions of WebDAV and Google Cloud Storage are not supported: use If-Match or If-None-Match")),
	}
}

func otherStandardRules() []HeaderRule {
	ownMethod := harmless("It overrides nothing").when("it names the request's method", isOwnMethod)
	otherMethod := rejected("Send the request with the method that you want")
	return []HeaderRule{
		rule(names("X-HTTP-Method-Override"), applied("It selects `PATCH` or `DELETE`, as tus requires", "POST "+tusUpload), ownMethod, otherMethod),
		rule(names("X-HTTP-Method", "X-Method-Override"), ownMethod, otherMethod),
		rule(names("Idempotency-Key"),
			applied("A retry gets the first response",
				"POST /api/content", "POST /api/uploads", "POST /api/content/:cid/extend", "DELETE /api/content/:cid", "POST /api/admin/accounts",
				"POST /api/admin/accounts/:id/deposit", "POST /api/admin/accounts/:id/reversal"),
			applied("A retry has no second effect", retriedItemWrites...),
			rejected("A retry would create a second key: remove the header, and list the keys before you retry", "POST /v3/a", "/api/v1/token_create.php"),
			harmless("Client libraries send it with every write. The request does what it asks for, but a retry does so again and can create a second item")),
		rule(names("Content-Type"), applied("It selects how the body is parsed, or becomes the type of the content")),
		rule(names("Cache-Control", "Content-Disposition", "Content-Language", "Expires"),
			applied("The object keeps it", newObjects...), harmless("It describes the request. Other APIs have their own fields for a name and an expiry")),
		rule(names("Content-Location", "Prefer"), harmless("HTTP lets a server ignore it, and the response does not claim to follow it")),
	}
}

// retriedItemWrites are the routes of Paste69, JSONBin and PasteWizard that apply Idempotency-Key.
var retriedItemWrites = []string{
	"POST /p", "POST /", "POST /upload", "POST /documents", "PUT /", "PUT /:id", "/p/:id/expire", "/p/:id/expiry",
	"POST /u", "POST /url", "POST /shorten", "PUT /u/:id", "/u/:id/expire", "/u/:id/expiry", "/url/:id/expire",
	"POST /v3/b", "PUT /v3/b/:id", "PATCH /v3/b/:id", "/v3/b/:id/versions", "/v3/b/:id/meta/privacy", "/v3/b/:id/meta/name", "POST /v3/xl/b",
	"POST /v3/c", "/v3/c/:id/meta/name", "/v3/c/:id/schemadoc/add", "/v3/c/:id/schemadoc/remove", "POST /v3/s", "PUT /v3/s/:id", "/v3/s/:id/meta/name",
	"/api/v1/paste_create.php", "/api/v1/paste_edit.php",
}

// newObjects are the S3 operations that set the properties of a new object.
var newObjects = []string{"PutObject", "CopyObject", "PostObject", "CreateMultipartUpload"}

// clientKeyNames returns the names of the three headers of SSE-C.
func clientKeyNames(prefix string) []string {
	prefix += "server-side-encryption-customer-"
	return names(prefix+"algorithm", prefix+"key", prefix+"key-MD5")
}

func s3ObjectRules() []HeaderRule {
	const repeated = "The request creates no object, and some clients repeat the header on every request of an upload"
	onForm := rejected("A form upload takes it only as a field: move it into the form and its policy", RouteS3Form)
	onlyS3 := rejected("Only the S3 API has this feature: sign the request with an S3 key")
	copies := []string{"CopyObject", "UploadPartCopy"}
	return []HeaderRule{
		rule(names("x-amz-meta-*", "x-amz-tagging"), applied("The object keeps it", newObjects...), onForm, harmless(repeated)),
		rule(names("x-amz-acl"),
			applied("It must be a supported ACL, and one that the bucket's object ownership allows",
				append(names("CreateBucket", "PutBucketAcl", "PutObjectAcl"), newObjects...)...), onForm, harmless(repeated)),
		rule(names("x-amz-object-lock-mode", "x-amz-object-lock-retain-until-date", "x-amz-object-lock-legal-hold"),
			applied("The version is locked", newObjects...), onForm, harmless(repeated, APIS3), onlyS3),
		rule(names("x-amz-server-side-encryption"), onForm, applied("It must be `AES256`, and `s3.encryption` or `s3.encrypted_volumes` must be set", APIS3), onlyS3),
		rule(clientKeyNames("x-amz-"), onForm,
			applied("The object is encrypted with this key", append(names("UploadPart", "UploadPartCopy", "CompleteMultipartUpload"), newObjects...)...),
			harmless("The request needs no key, and some clients send it with every request for an object",
				"AbortMultipartUpload", "DeleteObject", "DeleteObjects", "PutObjectAcl", "PutObjectLegalHold", "PutObjectRetention", "PutObjectTagging", "DeleteObjectTagging"),
			rejected("Only an S3 object can have a client's key: send it with each upload", APIS3), onlyS3),
		rule(clientKeyNames("x-amz-copy-source-"), applied("The source is decrypted with this key", copies...),
			harmless("Some clients repeat the header on every request of a multipart copy", "CreateMultipartUpload", "CompleteMultipartUpload", "AbortMultipartUpload"),
			rejected("The request has no source: add x-amz-copy-source, or remove the header")),
		rule(names("x-amz-storage-class"), harmless("It must be one of S3's classes. Every object is stored as `STANDARD`, which meets the guarantees of all")),
		rule(names("x-amz-copy-source"), applied("It names the source", copies...), rejected("Only PUT can copy an object: use CopyObject", "PostObject", RouteS3Form),
			harmless(repeated)),
		rule(names("x-amz-copy-source-if-*"), applied("The source must meet the condition", copies...),
			rejected("The request has no source: add x-amz-copy-source, or use If-Match for the destination", "PutObject", "UploadPart", "PostObject", RouteS3Form),
			harmless(repeated)),
		rule(names("x-amz-copy-source-range"), applied("The part is that range of the source", "UploadPartCopy"),
			rejected("Only a part can be copied from a range: use a multipart upload with UploadPartCopy")),
		rule(names("x-amz-metadata-directive", "x-amz-tagging-directive"),
			applied("It selects the headers or tags of either the source or the request", "CopyObject"), harmless("Only a copy has a source to choose from")),
		rule(names("x-amz-if-match-size", "x-amz-if-match-last-modified-time"), applied("It is checked atomically with the deletion", "DeleteObject"),
			rejected("Only DeleteObject checks it: use If-Match, or Size and LastModifiedTime in DeleteObjects")).alsoOnReads(),
		rule(names("x-amz-if-match-initiated-time"), applied("The upload must have begun at that time", "AbortMultipartUpload"),
			rejected("Only AbortMultipartUpload checks it: remove the header")).alsoOnReads(),
		rule(names("x-amz-expected-bucket-owner", "x-amz-source-expected-bucket-owner"), onForm, applied("That account must own the bucket", APIS3), onlyS3),
	}
}

func s3IntegrityRules() []HeaderRule {
	return []HeaderRule{
		rule(names("x-amz-content-sha256", "x-amz-decoded-content-length", "x-amz-trailer"),
			harmless("The file of a form has no framing", "PostObject", RouteS3Form), applied("The body must have this hash, size and checksum", APIS3),
			harmless("Only S3 bodies have this framing")),
		rule(names("x-amz-checksum-crc32", "x-amz-checksum-crc32c", "x-amz-checksum-crc64nvme", "x-amz-checksum-sha1", "x-amz-checksum-sha256", "x-amz-checksum-sha512"),
			harmless("The request has no body").when("it is the checksum of nothing on a copy or CreateMultipartUpload", isChecksumOfNoBody),
			rejected("This request has no content to verify: send x-amz-checksum-algorithm, and the value with the content or the completion",
				"CopyObject", "UploadPartCopy", "CreateMultipartUpload"),
			rejected("A form upload takes it only as a field: move it into the form", RouteS3Form),
			applied("A body, or a completed upload, with another checksum is refused")),
		rule(names("x-amz-checksum-algorithm", "x-amz-checksum-type"),
			applied("It selects the checksum of the new object", "CopyObject", "CreateMultipartUpload"),
			applied("The type must be the one with which the upload began", "CompleteMultipartUpload"),
			harmless("The header or trailer with the checksum names its algorithm")),
		rule(names("x-amz-sdk-checksum-algorithm", "x-amz-checksum-mode"), harmless("It describes a checksum that is sent or returned separately")),
		rule(names("x-amz-checksum-*"), rejected("This algorithm is not supported: use CRC32, CRC32C, CRC64NVME, SHA1, SHA256 or SHA512")),
		rule(names("x-amz-mp-object-size"), applied("The parts must have this total size", "CompleteMultipartUpload"),
			harmless("Only the completion of an upload knows its total size")),
	}
}

func s3RequestRules() []HeaderRule {
	const ofBucket = "It configures a bucket, and this request does not"
	return []HeaderRule{
		rule(names("x-amz-bypass-governance-retention"),
			applied("It overrides a lock in governance mode, if the key may", "DeleteObject", "DeleteObjects", "PutObjectRetention"), harmless("The request shortens no lock")),
		rule(names("x-amz-bucket-object-lock-enabled", "x-amz-object-ownership"), applied("The bucket gets this setting", "CreateBucket"), harmless(ofBucket)),
		rule(names("x-amz-transition-default-minimum-object-size"), applied("It is stored and returned with the rules", "PutBucketLifecycleConfiguration"), harmless(ofBucket)),
		rule(names("x-amz-date", "x-amz-security-token"), harmless("It is part of the signature. Only temporary credentials need the token")),
		rule(names("amz-sdk-invocation-id"), applied("A retry of a conditional request gets the first response")),
		rule(names("x-amz-request-payer"), harmless("No bucket charges its requesters")),
		rule(names("x-amz-mfa"), harmless("No bucket requires a second factor: enabling `MfaDelete` is refused")),
		rule(names("x-amz-bucket-object-lock-token", "x-amz-confirm-remove-self-bucket-access", "x-amz-skip-destination-validation"),
			harmless("It waives a precaution that ringbin does not need: a policy cannot lock out the owner, and targets get no test event")),
		rule(names("x-amz-object-annotation-directive", "x-amz-client-token"), harmless("Objects have no annotations, and cannot be renamed")),
	}
}

func s3ImportRules() []HeaderRule {
	newVersions := names("PutObject", "CompleteMultipartUpload", "DeleteObject")
	elsewhere := rejected("Only \"ringbin bucket import\" sends this header, and not with this request: remove it")
	return []HeaderRule{
		rule(names("x-amz-ringbin-origin"), applied("The version records it, and does not get the default retention, which requires the scope `backdate`", append(names("CreateMultipartUpload"), newVersions...)...), elsewhere),
		rule(names("x-amz-ringbin-if-origin"),
			applied("The version that is followed, changed or erased must have this origin",
				append(names("PutObjectTagging", "PutObjectRetention", "PutObjectLegalHold", "PutObjectAcl"), newVersions...)...), elsewhere),
		rule(names("x-amz-ringbin-null-version", "x-amz-ringbin-modified"), applied("The version gets the ID `null`, or this `Last-Modified`", newVersions...), elsewhere),
		rule(names("x-amz-ringbin-etag"), applied("The object gets this ETag", "CompleteMultipartUpload"), elsewhere),
		rule(names("x-amz-ringbin-import-record"), applied("The bucket's import record changes together with the setting",
			"PutBucketVersioning", "PutObjectLockConfiguration", "PutBucketLifecycleConfiguration", "DeleteBucketLifecycle", "PutBucketCors", "DeleteBucketCors",
			"PutBucketNotificationConfiguration", "PutBucketOwnershipControls", "DeleteBucketOwnershipControls", "PutBucketTagging", "DeleteBucketTagging",
			"PutBucketPolicy", "DeleteBucketPolicy", "PutBucketAcl", "PutPublicAccessBlock", "DeletePublicAccessBlock"), elsewhere),
	}
}

func s3MissingFeatureRules() []HeaderRule {
	const separately = "Snowball and fan-out uploads are not supported: upload each object separately, for example with 'mc mirror'"
	noKeys := rejected("SSE-KMS is not supported: use AES256, or a client's key (SSE-C)")
	return []HeaderRule{
		rule(names("x-amz-grant-*"), rejected("ACL grants are not supported: use x-amz-acl or a bucket policy")).alsoOnReads(),
		rule(names("x-amz-server-side-encryption-bucket-key-enabled"), harmless("It asks for nothing").when("it is `false`", valueIs("false")), noKeys).alsoOnReads(),
		rule(names("x-amz-server-side-encryption-*", "x-amz-copy-source-server-side-encryption-*"), noKeys).alsoOnReads(),
		rule(names("x-amz-object-lock-*"), rejected("Event holds are not supported: use a retention date or a legal hold")),
		rule(names("x-amz-write-offset-bytes"), rejected("Objects cannot be appended to: upload the whole object")).alsoOnReads(),
		rule(names("x-amz-rename-source*"), rejected("Objects cannot be renamed: copy the object and delete the original")).alsoOnReads(),
		rule(names("x-amz-website-redirect-location"), rejected("Objects cannot redirect: use a short link or your reverse proxy")).alsoOnReads(),
		rule(names("x-amz-if-match-*", "x-amz-object-if-match"), rejected("This condition is not supported: use If-Match")).alsoOnReads(),
		rule(names("x-amz-bucket-namespace"), harmless("All buckets share one namespace").when("it is `global`", valueIs("global")),
			rejected("All buckets share one namespace: remove the header")),
		rule(names("x-amz-meta-snowball-auto-extract"), rejected(separately).when("it is `true`", valueIs("true")), applied("It is ordinary metadata")),
		rule(names("x-minio-fanout-list"), rejected(separately)),
	}
}
