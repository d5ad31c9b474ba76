package api

import (
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"
)

const (
	transitionSize = "X-Amz-Transition-Default-Minimum-Object-Size"
	tmpTag         = "<Tag><Key>tmp</Key><Value>a&amp;b</Value></Tag>"
	afterTwoDays   = "<Expiration><Days>2</Days></Expiration>"
	markersFalse   = "<Expiration><ExpiredObjectDeleteMarker>false</ExpiredObjectDeleteMarker></Expiration>"
	keepTwo        = "<NoncurrentVersionExpiration><NewerNoncurrentVersions>2</NewerNoncurrentVersions></NoncurrentVersionExpiration>"
)

// element returns an XML element. A name such as "a/b" nests two.
func element(path string, content ...string) string {
	name, below, nested := strings.Cut(path, "/")
	if nested {
		content = []string{element(below, content...)}
	}
	return "<" + name + ">" + strings.Join(content, "") + "</" + name + ">"
}

func oneRule(scope, actions string) string {
	return element("LifecycleConfiguration/Rule", "<ID>r</ID>", scope, "<Status>Enabled</Status>", actions)
}

// lifecycleDocuments has each way to write a rule.
var lifecycleDocuments = []string{
	oneRule("", afterTwoDays),
	oneRule(element("Prefix"), afterTwoDays),
	oneRule(element("Prefix", "a/"), markersFalse),
	oneRule(element("Filter"), markersFalse+keepTwo),
	oneRule(element("Filter/Prefix"), keepTwo),
	oneRule(element("Filter/Prefix", "a/"), element("AbortIncompleteMultipartUpload/DaysAfterInitiation", "3")),
	oneRule(element("Filter", tmpTag), element("Expiration/Date", "2999-01-31T00:00:00Z")),
	oneRule(element("Filter/ObjectSizeGreaterThan", "0"), afterTwoDays),
	oneRule(element("Filter/ObjectSizeLessThan", "1"), markersFalse),
	oneRule(element("Filter/And/Prefix", "a/"), element("Expiration/ExpiredObjectDeleteMarker", "true")),
	oneRule(element("Filter/And", tmpTag, element("Tag", "<Key>a</Key><Value></Value>")), afterTwoDays),
	oneRule(element("Filter/And", element("Prefix"), tmpTag, element("ObjectSizeGreaterThan", "5"), element("ObjectSizeLessThan", "9")), afterTwoDays),
}

func blockDocument(flags ...string) string {
	var all []string
	for i, name := range []string{"BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy", "RestrictPublicBuckets"} {
		all = append(all, element(name, flags[i]))
	}
	return element("PublicAccessBlockConfiguration", all...)
}

var xmlPreamble = regexp.MustCompile(`<\?xml.*\?>\s*| xmlns="[^"]*"`)

// TestConfigurationRoundTrip checks that each S3 configuration comes back as it was sent, and can be sent again.
func TestConfigurationRoundTrip(t *testing.T) {
	t.Parallel()
	b := newSettingsDesk(t)
	b.setSettings(`{"s3": {"encrypted_volumes": true}}`)
	if a := request(t, http.MethodPut, b.base+"/api/admin/s3/targets/hook", `{"url": "`+b.base+`/", "accounts": []}`, "X-Admin-Token", b.n.AdminToken()); a.status != http.StatusOK {
		t.Fatal(a.status, a.body)
	}
	roundTrip := func(path string, documents ...string) {
		t.Helper()
		for _, sent := range documents {
			body := sent
			for range 2 {
				b.s3(http.MethodPut, path, body)
				if body = b.s3(http.MethodGet, path, ""); xmlPreamble.ReplaceAllString(body, "") != sent {
					t.Errorf("%s is\n%s\nwant\n%s", path, body, sent)
				}
			}
		}
	}
	roundTrip("?lifecycle", lifecycleDocuments...)
	for _, size := range [][2]string{{"varies_by_storage_class", "varies_by_storage_class"}, {"", "all_storage_classes_128K"}} {
		for _, a := range []response{b.sendS3(http.MethodPut, "/photos?lifecycle", oneRule("", keepTwo), transitionSize, size[0]), b.sendS3(http.MethodGet, "/photos?lifecycle", "")} {
			if got := a.header.Get(transitionSize); got != size[1] {
				t.Errorf("sent %q, got %q", size[0], got)
			}
		}
	}
	roundTrip("?cors", element("CORSConfiguration/CORSRule", "<ID>a</ID><AllowedOrigin>*</AllowedOrigin><AllowedMethod>PUT</AllowedMethod><AllowedMethod>GET</AllowedMethod>",
		"<AllowedHeader>X-A</AllowedHeader><ExposeHeader>ETag</ExposeHeader><MaxAgeSeconds>0</MaxAgeSeconds>"))
	roundTrip("?policy", `{"Id": "a", "Statement": [{"Sid": "b", "Effect": "Allow", "Principal": {"AWS": "*"}, "Action": ["s3:GetObject"], "Resource": "arn:aws:s3:::photos/*"}]}`)
	roundTrip("?versioning", element("VersioningConfiguration/Status", "Suspended"), element("VersioningConfiguration", "<Status>Enabled</Status><MfaDelete>Disabled</MfaDelete>"))
	for _, period := range []string{"<Days>365</Days>", "<Years>1</Years>"} {
		roundTrip("?object-lock", element("ObjectLockConfiguration", "<ObjectLockEnabled>Enabled</ObjectLockEnabled>", element("Rule/DefaultRetention", "<Mode>GOVERNANCE</Mode>", period)))
	}
	for _, on := range []string{"true", "false"} {
		roundTrip("?encryption", element("ServerSideEncryptionConfiguration/Rule", element("ApplyServerSideEncryptionByDefault/SSEAlgorithm", "AES256"), element("BucketKeyEnabled", on)))
	}
	b.s3(http.MethodPut, "/a", "text")
	for _, of := range []string{"", "/a"} {
		roundTrip(of+"?tagging", element("Tagging/TagSet", tmpTag, element("Tag", "<Key>a</Key><Value></Value>")))
		for _, acl := range []string{"public-read", "private"} {
			b.sendS3(http.MethodPut, "/photos"+of+"?acl", "", "X-Amz-Acl", acl)
			document := b.s3(http.MethodGet, of+"?acl", "")
			if roundTrip(of+"?acl", xmlPreamble.ReplaceAllString(document, "")); strings.Contains(document, "AllUsers") != (acl == "public-read") {
				t.Errorf("%s is %s", acl, document)
			}
		}
	}
	roundTrip("/a?retention", element("Retention", "<Mode>GOVERNANCE</Mode>", element("RetainUntilDate", time.Now().AddDate(2, 0, 0).Format("2006-01-02")+"T01:02:03.456Z")))
	for path, tooLong := range map[string]string{
		"/a?retention": element("Retention", "<Mode>GOVERNANCE</Mode>", element("RetainUntilDate", "2999-01-01T00:00:00Z")),
		"?object-lock": element("ObjectLockConfiguration", "<ObjectLockEnabled>Enabled</ObjectLockEnabled>", element("Rule/DefaultRetention", "<Mode>GOVERNANCE</Mode><Years>11</Years>")),
	} {
		expectPage(t, b.sendS3(http.MethodPut, "/photos"+path, tooLong), http.StatusBadRequest, "3650 days")
	}
	roundTrip("/a?legal-hold", element("LegalHold/Status", "OFF"), element("LegalHold/Status", "ON"))
	roundTrip("?notification", element("NotificationConfiguration/QueueConfiguration", "<Id>a</Id><Queue>arn:minio:sqs::hook:webhook</Queue><Event>s3:ObjectRemoved:*</Event>",
		element("Filter/S3Key/FilterRule", "<Name>Prefix</Name><Value>in/</Value>")))
	roundTrip("?publicAccessBlock", blockDocument("true", "false", "false", "false"), blockDocument("false", "true", "false", "true"),
		blockDocument("true", "true", "true", "true"), blockDocument("false", "false", "false", "false"), blockDocument("true", "true", "false", "false"))
	for _, name := range []string{"ObjectWriter", "BucketOwnerPreferred", "BucketOwnerEnforced"} {
		roundTrip("?ownershipControls", element("OwnershipControls/Rule/ObjectOwnership", name))
	}
}

var formInput = regexp.MustCompile(`<input[^>]* name="([^"]+)"[^>]* value="([^"]*)"[^>]*>`)

// formFields returns what a browser sends for the first form of a page that has the id.
func formFields(page, id string) (fields []string) {
	_, form, _ := strings.Cut(page, ` id="`+id+`"`)
	form, _, _ = strings.Cut(form, "</form>")
	for _, m := range formInput.FindAllStringSubmatch(form, -1) {
		if !strings.Contains(m[0], `type="checkbox"`) || strings.Contains(m[0], " checked") {
			fields = append(fields, m[1], html.UnescapeString(m[2]))
		}
	}
	return append(fields, "do", "save")
}

func TestLifecycleFormKeepsEveryRule(t *testing.T) {
	t.Parallel()
	b := newSettingsDesk(t)
	for _, document := range lifecycleDocuments {
		b.s3(http.MethodPut, "?lifecycle", document)
		form := b.editLinks("lifecycle")[0]
		b.fill(http.StatusSeeOther, form, formFields(b.get(form, b.cookie).body, "rule")...)
		if got := xmlPreamble.ReplaceAllString(b.s3(http.MethodGet, "?lifecycle", ""), ""); got != document {
			t.Errorf("saved as\n%s\nwant\n%s", got, document)
		}
	}
	b.shows(b.page+"/settings", "Applies to objects that have the tag tmp=a&b and are larger than 5 bytes and are smaller than 9 bytes.")
}

func TestDashboardShowsFilteredExpiry(t *testing.T) {
	t.Parallel()
	b := newSettingsDesk(t)
	b.s3(http.MethodPut, "/plain", "text")
	b.sendS3(http.MethodPut, "/photos/tagged", "text", "X-Amz-Tagging", "tmp=yes")
	form := b.page + "/lifecycle"
	asked := b.fill(http.StatusOK, form, "do", "save", "id", "tmp", "days", "2", "tag_key1", "tmp", "tag_value1", "yes", "less", "100")
	b.wantText(asked, "1 object (4 bytes) will expire later")
	b.fill(http.StatusSeeOther, form, formFields(asked.body, "confirm")...)
	b.shows("/dashboard", "tagged object in photos", "!plain object")
	b.shows(b.page, "expires objects that have the tag tmp=yes and are smaller than 100 bytes, after 2 days", expiryAfterTwoDays())
	b.shows(b.page+"/file?key=plain", "Expires never")

	// Removing a condition deletes more, although the number of days is the same.
	b.wantText(b.fill(http.StatusOK, b.editLinks("lifecycle")[0], "do", "save", "days", "2"), "1 object (4 bytes) will expire later")
	b.wantText(b.fill(http.StatusOK, form, "do", "save", "date", "2020-01-01"), "2 objects (8 bytes) will expire immediately")
}

func TestDashboardShowsPartialBlock(t *testing.T) {
	t.Parallel()
	b := newSettingsDesk(t)
	b.fill(http.StatusSeeOther, b.page, "do", "open")
	b.fill(http.StatusSeeOther, b.page+"?folder=site/", "do", "share")
	b.s3(http.MethodPut, "?publicAccessBlock", blockDocument("false", "false", "false", "true"))
	b.shows(b.page, "Anyone can read these files", "!Public folders")
	b.s3(http.MethodPut, "?publicAccessBlock", blockDocument("false", "true", "false", "false"))
	b.shows(b.page, "prevents public ACLs", "Public folders", "!Anyone can read", "!Make public")
	b.shows(b.page+"?folder=site/", "Anyone can read this folder")
}
