//go:build !quick

package release_test

import (
	"crypto/md5"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/api/s3"
	"ringbin/storage/meta"
)

// matrixBuckets are the buckets of the matrix.
var matrixBuckets = []string{
	"plain",
	"public",
	"scratch", // the cells change its configuration
	"versioned",
	"suspended", // each object has an old version null behind a delete marker
	"locked",    // with a default retention, and every other configuration
}

// documents are valid configurations, by subresource.
var documents = map[string]string{
	"cors":              `<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>`,
	"encryption":        `<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>`,
	"legal-hold":        `<LegalHold><Status>ON</Status></LegalHold>`,
	"lifecycle":         `<LifecycleConfiguration><Rule><ID>r</ID><Filter/><Status>Enabled</Status><Expiration><Days>30</Days></Expiration></Rule></LifecycleConfiguration>`,
	"notification":      `<NotificationConfiguration/>`,
	"object-lock":       `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Days>2</Days></DefaultRetention></Rule></ObjectLockConfiguration>`,
	"ownershipControls": `<OwnershipControls><Rule><ObjectOwnership>BucketOwnerPreferred</ObjectOwnership></Rule></OwnershipControls>`,
	"policy":            `{"Statement": {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::$BUCKET/open/*"}}`,
	"publicAccessBlock": `<PublicAccessBlockConfiguration/>`,
	"ringbin-import":    `{}`,
	"tagging":           `<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>`,
	"versioning":        `<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>`,
}

var publicRead = []string{"X-Amz-Acl", "public-read"}

// operation is a row of the matrix. Its requests can use the variables that runCell replaces.
type operation struct {
	name     string
	buckets  string // in which it runs, separated by spaces
	existing bool   // $OBJECT exists
	folder   string // of $OBJECT
	steps    []step
}

type step struct {
	line, body string
	header     []string
}

func ask(line, body string, header ...string) []step { return []step{{line, body, header}} }

// matrixOperations returns the writes of objects, and a plain request for each other route of the S3 API.
func matrixOperations(t *testing.T) []operation {
	t.Helper()
	all := writeOperations()
	for _, r := range s3.Routes() {
		if slices.ContainsFunc(all, func(op operation) bool { return op.name == r.Name }) {
			continue
		}
		op := operation{name: r.Name, buckets: "plain locked"}
		path, body := strings.NewReplacer(":bucket", "$BUCKET", "*key", "in/shared").Replace(r.Pattern), ""
		_, subresource, _ := strings.Cut(path, "?")
		switch {
		case r.Name == "GetObject":
			op.buckets += " public"
		case r.Method == http.MethodPut:
			if op.buckets, body = "scratch", documents[subresource]; body == "" {
				t.Fatalf("the matrix has no request for %s", r.Name)
			}
		case r.Method == http.MethodDelete:
			op.buckets = "scratch"
		}
		op.steps = ask(r.Method+" "+path, body, "X-Amz-Object-Attributes", "ETag")
		all = append(all, op)
	}
	return all
}

func writeOperations() []operation {
	const everywhere = "plain versioned suspended locked"
	inDays := func(n int) string { return time.Now().AddDate(0, 0, n).UTC().Format(time.RFC3339) }
	retention := func(days int) string {
		return "<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>" + inDays(days) + "</RetainUntilDate></Retention>"
	}
	lock := []string{"X-Amz-Object-Lock-Mode", "COMPLIANCE", "X-Amz-Object-Lock-Retain-Until-Date", inDays(1)}
	source := []string{"X-Amz-Copy-Source", "/plain/in/shared"}
	const partLine = "PUT $OBJECT?partNumber=1&uploadId=$UPLOAD"
	begin, part := ask("POST $OBJECT?uploads", ""), ask(partLine, "new")
	multipart := func(extra string, header ...string) []step {
		list := fmt.Sprintf("<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>%x</ETag>%s</Part></CompleteMultipartUpload>", md5.Sum([]byte("new")), extra)
		return slices.Concat(ask("POST $OBJECT?uploads", "", header...), part, ask("POST $OBJECT?uploadId=$UPLOAD", list))
	}
	deleteMany := func(extra string) []step {
		return ask("POST /$BUCKET?delete", "<Delete><Object><Key>$KEY</Key>"+extra+"</Object></Delete>")
	}
	return []operation{
		{name: "CreateBucket", buckets: "plain", steps: ask("PUT /$UNIQUE", "")},
		{name: "CreateBucket with a storage class", buckets: "plain", steps: ask("PUT /$UNIQUE", "<CreateBucketConfiguration><StorageClass>STANDARD</StorageClass></CreateBucketConfiguration>")},
		{name: "DeleteBucket", buckets: "plain", steps: slices.Concat(ask("PUT /$UNIQUE", ""), ask("DELETE /$UNIQUE", ""))},
		{name: "PutBucketAcl", buckets: "public", steps: ask("PUT /$BUCKET?acl", "", publicRead...)},
		{name: "ListObjects with a prefix", buckets: "public", steps: ask("GET /$BUCKET?prefix=in/shared", "")},

		{name: "PutObject", buckets: everywhere, steps: ask("PUT $OBJECT", "new")},
		{name: "PutObject again", buckets: everywhere, existing: true, steps: ask("PUT $OBJECT", "new")},
		{name: "PutObject of a lock file", buckets: "plain versioned", existing: true, folder: "locks/", steps: slices.Concat(ask("PUT $OBJECT", "new"), ask("DELETE $OBJECT", ""))},
		{name: "PutObject with tags", buckets: "plain", steps: ask("PUT $OBJECT", "new", "X-Amz-Tagging", "a=b")},
		{name: "PutObject as private", buckets: "plain public", steps: ask("PUT $OBJECT", "new", "X-Amz-Acl", "private")},
		{name: "PutObject as public", buckets: "plain public", steps: ask("PUT $OBJECT", "new", publicRead...)},
		{name: "PutObject with a retention", buckets: "locked", steps: ask("PUT $OBJECT", "new", lock...)},
		{name: "PutObject with a hold", buckets: "locked", steps: ask("PUT $OBJECT", "new", "X-Amz-Object-Lock-Legal-Hold", "ON")},
		{name: "CopyObject", buckets: "plain", steps: ask("PUT $OBJECT", "", source...)},
		{name: "CopyObject again", buckets: "plain suspended", existing: true, steps: ask("PUT $OBJECT", "", source...)},
		{name: "CopyObject as public", buckets: "plain public", steps: ask("PUT $OBJECT", "", slices.Concat(source, publicRead)...)},
		{name: "CopyObject with a retention", buckets: "locked", steps: ask("PUT $OBJECT", "", slices.Concat(source, lock)...)},

		{name: "CreateMultipartUpload", buckets: "plain", steps: begin},
		{name: "UploadPart", buckets: "plain", steps: slices.Concat(begin, part)},
		{name: "UploadPartCopy", buckets: "plain", steps: slices.Concat(begin, ask(partLine, "", source...))},
		{name: "ListParts", buckets: "plain", steps: slices.Concat(begin, ask("GET $OBJECT?uploadId=$UPLOAD", ""))},
		{name: "AbortMultipartUpload", buckets: "plain", steps: slices.Concat(begin, ask("DELETE $OBJECT?uploadId=$UPLOAD", ""))},
		{name: "CompleteMultipartUpload", buckets: "plain", steps: multipart("")},
		{name: "CompleteMultipartUpload again", buckets: "plain suspended", existing: true, steps: multipart("")},
		{name: "CompleteMultipartUpload with an MD5", buckets: "plain", steps: multipart("<ChecksumMD5>Iq9kXRhZy1ym2gxITx836g==</ChecksumMD5>")},
		{name: "CompleteMultipartUpload as public", buckets: "public", steps: multipart("", publicRead...)},
		{name: "CompleteMultipartUpload with a retention", buckets: "locked", steps: multipart("", lock...)},

		{name: "PutObjectAcl", buckets: "plain", existing: true, steps: ask("PUT $OBJECT?acl", "", publicRead...)},
		{name: "PutObjectAcl as private", buckets: "public", existing: true, steps: ask("PUT $OBJECT?acl", "", "X-Amz-Acl", "private")},
		{name: "PutObjectRetention", buckets: "locked", existing: true, steps: ask("PUT $OBJECT?retention", retention(3))},
		{name: "PutObjectRetention to shorten", buckets: "locked", existing: true, steps: ask("PUT $OBJECT?retention", retention(1), "X-Amz-Bypass-Governance-Retention", "true")},
		{name: "PutObjectLegalHold", buckets: "locked", existing: true, steps: ask("PUT $OBJECT?legal-hold", documents["legal-hold"])},

		{name: "DeleteObject", buckets: everywhere, existing: true, steps: ask("DELETE $OBJECT", "")},
		{name: "DeleteObject that is missing", buckets: "plain versioned", steps: ask("DELETE $OBJECT", "")},
		{name: "DeleteObject with a version", buckets: "suspended", existing: true, steps: ask("DELETE $OBJECT?versionId=null", "")},
		{name: "DeleteObjects", buckets: "plain versioned", existing: true, steps: deleteMany("")},
		{name: "DeleteObjects from a listing", buckets: "plain", existing: true, steps: deleteMany("<LastModified>2026-01-01T00:00:00Z</LastModified>")},
	}
}

// createKeys creates keys with each scope and with the usual combinations, and keys of a second
// account, whose id it returns.
func (m *matrix) createKeys() (guest string) {
	owner, _ := m.p.Clients().Account(0, 0)
	guest, _ = m.p.Clients().Account(0, 0)
	create := func(name, account, scopes, more string) {
		a := m.send(s3Key{Key: m.p.OperatorToken()}, "POST /api/admin/accounts/"+account+"/apikeys",
			`{"name": "k", "api": "s3", "scopes": ["`+strings.ReplaceAll(scopes, ",", `","`)+`"]`+more+`}`)
		var k s3Key
		if err := a.JSON(&k); err != nil || k.ID == "" {
			m.t.Fatalf("key %s: %d %s", name, a.Status, a.Body)
		}
		m.keys[name] = k
	}
	for _, scopes := range append((^meta.Actions(0)).Scopes(), "read,write", "get,list,put,delete", "put,delete,bypass", "read,write,bypass", "append,lock", "put,publish") {
		create(scopes, owner, scopes, "")
	}
	for _, scopes := range []string{"read,write", "write", "append", "put"} {
		create(scopes+" of a guest", guest, scopes, "")
		create(scopes+" for a prefix", owner, scopes, `, "buckets": ["`+strings.Join(matrixBuckets, `/in/","`)+`/in/"]`)
	}
	m.owner = m.keys["read,write"]
	return guest
}

func (m *matrix) createBuckets(guest string) {
	const policy = `{"Statement": {"Effect": "Allow", "Principal": {"AWS": %q}, "Action": ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"], "Resource": "arn:aws:s3:::%s/in/*"}}`
	for _, bucket := range matrixBuckets {
		m.must(m.owner, "PUT /"+bucket, "")
		if bucket != "scratch" {
			m.must(m.owner, "PUT /"+bucket+"?policy", fmt.Sprintf(policy, guest, bucket))
		}
	}
	m.must(m.owner, "PUT /public?acl", "", publicRead...)
	const configured = "plain?lifecycle scratch?versioning versioned?versioning locked?versioning locked?object-lock locked?cors locked?lifecycle locked?tagging locked?publicAccessBlock"
	for path := range strings.FieldsSeq(configured) {
		_, subresource, _ := strings.Cut(path, "?")
		m.must(m.owner, "PUT /"+path, documents[subresource])
	}
}

// createObjects stores the objects that the cells of all stages expect.
func (m *matrix) createObjects() {
	for _, bucket := range matrixBuckets {
		m.must(m.owner, "PUT /"+bucket+"/in/shared", "old")
	}
	forEachObject := func(method, body, prefix string) {
		m.forEachCell(func(c cell) {
			for _, stage := range stages {
				if path := c.object(stage); c.existing && strings.HasPrefix(path, prefix) {
					m.must(m.owner, method+" "+path, body)
				}
			}
		})
	}
	forEachObject(http.MethodPut, "old", "/")

	m.must(m.owner, "PUT /suspended?versioning", documents["versioning"])
	forEachObject(http.MethodDelete, "", "/suspended/")
	m.must(m.owner, "PUT /suspended?versioning", strings.Replace(documents["versioning"], "Enabled", "Suspended", 1))
}
