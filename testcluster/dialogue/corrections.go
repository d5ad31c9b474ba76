package dialogue

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/tools/txtar"
)

// Correction patches a dialogue (a file of requests and expected answers) from an older release. It
// is needed where this version answers differently, because the old answer was wrong.
type Correction struct {
	File   string // API/NAME.txtar or API/FOLDER/NAME.txtar
	Old    string // text to replace; occurs at most once, and not in releases that are already right
	New    string // text that replaces it
	Reason string // what was wrong for clients; required
}

// Corrections lists the patches that make the API tests of releases before 1.2.0 pass against this version. Clients
// rely on released behaviour, so a response may change only if it was wrong, not merely to improve it.
var Corrections = []Correction{
	{
		File: "hashbin/operator.txtar",
		Old: `{"paste69.rates.write_addr.burst": 5}` + "\n=> 400\n\n" + `error invalid_parameter {"field": "paste69.rates.write_addr.burst",` + "\n" +
			`  "paste69.rates.write_addr.burst": "must be nested, as in {\"paste69\": {\"rates\": {\"write_addr\": {\"burst\": VALUE}}}}"}`,
		New:    `{"paste69.rates.write_addr.burst": -5}` + "\n=> 400\n\n" + `error invalid_parameter {"field": "paste69.rates.write_addr.burst", "paste69.rates.write_addr.burst": "<text>"}`,
		Reason: "the API rejected the dotted names that the command line and the manual use",
	},
	{
		File:   "hashbin/items.txtar",
		Old:    "\"access_key\": \"minio-nas\"}\n=> 400\n\nerror invalid_parameter {\"field\": \"access_key\", \"access_key\": \"<text>\"}\n",
		New:    "\"access_key\": \"my-nas\"}\n=> 200\n\n{\"id\": \"my-nas\", \"key\": \"<text>\", \"name\": \"mine\", \"created\": \"<time>\", \"expires\": null}\n",
		Reason: "the API rejected a chosen access key id that the dashboard accepted from the same user",
	},
	{
		File:   "s3/public.txtar",
		Old:    "X-Amz-Checksum-Mode: ENABLED\n\n=> 403\n\n<Error><Code>AccessDenied</Code><Message><any></Message><Resource>/site/index.html</Resource><RequestId><id></RequestId></Error>\n",
		New:    "X-Amz-Checksum-Mode: ENABLED\n\n=> 200\n\n<p>Hello</p>\n",
		Reason: "an object that its owner had made public was denied at every host except the S3 domain",
	},
	{
		File: "hashbin/references.txtar", Old: `"<LATEST-360d>", "status": "active", "content_type": "image/png"`,
		New:    `"<LATEST-360d>", "status": "active", "content_type": "text/css"`,
		Reason: "an account's list showed the type that another account had declared for the same bytes",
	},
	{
		File: "hashbin/references.txtar", Old: "-- still readable --\nGET /api/content/$BIG\n\n=> 200\nContent-Type: image/png",
		New:    "-- still readable --\nGET /api/content/$BIG\n\n=> 200\nContent-Type: text/css",
		Reason: "content kept the type of an upload that had been deleted",
	},
	{"hashbin/upload_second_form.txtar", "Content-Type: text/css\n", "Content-Type: application/octet-stream\n", "the type that an owner declared in a second upload was ignored, so a wrong one could not be corrected"},
	{"hashbin/upload_second_form.txtar", `"text/markdown"}`, `"text/markdown; charset=utf-8"}`, "the declared charset was dropped, so browsers garbled the text"},
	{"s3/nodes/tags.txtar", "</Tagging>\n=> 204", "</Tagging>\n=> 200", "minio-js threw an error although the bucket's tags were stored: S3's API model and MinIO answer 200"},
	{"s3/nodes/locks.txtar", "or has a legal hold</Message>", "or has a legal hold. Only a key with the scope bypass can<any></Message>", "the refusal did not name the scope that the key lacked"},
	{
		File: "paste69/create_refused.txtar", Old: "form-data\n\nx\n=> 400\n\nerror Invalid request body\n",
		New:    "form-data\n\nx\n=> 400\n\nerror Invalid request body: the header Content-Type must be multipart/form-data with one boundary\n",
		Reason: "the message did not say that Content-Type lacks its boundary",
	},
	{
		File: "pastewizard/bodies.txtar", Old: "form-data\n\n--x--\n=> 400\n\nerror Unsupported content type\n",
		New:    "form-data\n\n--x--\n=> 400\n\nerror Unsupported content type: the header Content-Type must be multipart/form-data with one boundary\n",
		Reason: "the message did not say that Content-Type lacks its boundary",
	},
	{
		File: "jsonbin/xl.txtar", Old: "form-data\nX-Master-Key: $MASTER\n\n=> 400\n\nerror Invalid multipart/form-data. Please send the record as the file xlbin\n",
		New:    "form-data\nX-Master-Key: $MASTER\n\n=> 400\n\nerror Invalid multipart/form-data. Please send the record as the file xlbin: the header Content-Type must be multipart/form-data with one boundary\n",
		Reason: "the message did not say that Content-Type lacks its boundary",
	},
	{
		File: "hashbin/root.txtar", Old: "GET /$TEN.\n\n=> 404\nAccess-Control-Allow-Origin: *\n\nerror endpoint_not_found {}\n",
		New:    "GET /$TEN.\n\n=> 200\nAccess-Control-Allow-Origin: *\n\n0123456789\n",
		Reason: "a link that was copied with the period of its sentence was not found",
	},
	{
		File: "hashbin/root.txtar", Old: "GET /$TEN.tar.gz\n",
		New:    "GET /$TEN.txt.gz\n",
		Reason: "a link could not end in .tar.gz, so download tools saved an archive as .gz",
	},
	{"paste69/links.txtar", `{"url": "https://example.com/", "private": "on"}`, `{"url": "https://example.com/", "private": "off"}`, "a short link that was requested as private was created, and everybody could follow it"},
	{"jsonbin/bins.txtar", "If-Match: \"1\", W/\"2\"\n\n[2]\n=> 412", "If-Match: \"1\", W/\"3\"\n\n[2]\n=> 412", "behind a compressing proxy, which weakens ETags, an unchanged bin was reported as changed"},
	{"pastewizard/tokens.txtar", "revoked=yes", "revoked=perhaps", "yes is a word for a flag, as forms send it"},
	{"pastewizard/read.txtar", "\"password\": 1}", "\"password\": [1]}", "a number stands for its text: clients write passwords of digits without quotes"},
	{"pastewizard/pages.txtar", "confirm=yes", "confirm=perhaps", "yes is a word for a flag"},
	{"pastewizard/create.txtar", "\"title\": 7}", "\"title\": [7]}", "a number stands for its text"},
	{"pastewizard/edit.txtar", "\"clear_password\": \"yes\"}", "\"clear_password\": \"perhaps\"}", "yes is a word for a flag"},
	{"pastewizard/bodies.txtar", "highlight=yes", "highlight=perhaps", "yes is a word for a flag"},
	{"jsonbin/bins.txtar", "${repeat:1001:[}${repeat:1001:]}\n=> 400\n\nerror Invalid JSON. Please try again", "${repeat:1001:[}${repeat:1001:]}\n=> 400\n\nerror Invalid JSON: it is nested more than 1000 levels deep", "the answer did not say what is wrong with valid JSON"},
	{"jsonbin/bins.txtar", "-- read: bare --\nGET /v3/B/$BIN/000\nX-Master-Key: $MASTER\nX-Bin-Meta: False\n\n=> 200\nETag: \"1\"", "-- read: bare --\nGET /v3/B/$BIN/000\nX-Master-Key: $MASTER\nX-Bin-Meta: False\n\n=> 200\nETag: \"1-297e6455\"", "browsers showed the wrong body: one tag stood for several answers of one URL"},
	{"pastewizard/create.txtar", "\"password\": 1234}", "\"password\": [1234]}", "a number stands for its text"},
	{"paste69/routes.txtar", "PATCH /abcdefgh\n\n=> 405\nAllow: DELETE, GET, HEAD, OPTIONS", "PATCH /abcdefgh\n\n=> 405\nAllow: DELETE, GET, HEAD, PUT, OPTIONS", "the path takes uploads of curl -T now"},
	{"jsonbin/versions.txtar", "X-Preserve-Latest: no\n\n", "X-Preserve-Latest: False\n\n", "words other than false deleted the newest record"},
	{"pastewizard/create.txtar", "\"language\": \"\"}", "\"language\": \"no such language\"}", "an empty optional field is an absent one: forms send all their fields"},
	{"jsonbin/versions.txtar", "-- row 10: plain --\nGET /v3/b/$BIN?meta=false\nX-Master-Key: $MASTER\n\n=> 200\nETag: \"7\"", "-- row 10: plain --\nGET /v3/b/$BIN?meta=false\nX-Master-Key: $MASTER\n\n=> 200\nETag: \"7-297e6455\"", "browsers showed the wrong body: one tag stood for several answers of one URL"},
	{"jsonbin/versions.txtar", "ETag: \"5\"\n\n{\"n\":2}", "ETag: \"5-297e6455\"\n\n{\"n\":2}", "browsers showed the wrong body: one tag stood for several answers of one URL"},
	{"jsonbin/routes.txtar", "GET /v3/l\nX-Master-Key: $MASTER\n\n=> 404\n\nerror Route not found!", "GET /v3/l\nX-Master-Key: $MASTER\n\n=> 404\n\nerror No logs found", "the route of JSONBin was missing"},
	{"jsonbin/routes.txtar", "POST /v3/xl/b\nX-Master-Key: $MASTER\n\n=> 404\n\nerror Route not found!", "POST /v3/xl/b\nX-Master-Key: $MASTER\n\n=> 400\n\nerror You need to pass Content-Type set to multipart/form-data", "the route of JSONBin was missing"},
	{
		File: "pastewizard/logs.txtar", Old: "to=2026-01-01T00:00:00Z", New: "to=yesterday",
		Reason: "a time with a T is a time: browsers and the other APIs send it so",
	},
	{
		File: "pastewizard/logs.txtar", Old: "to=2026-01-01+00:00:00.5", New: "to=2026-01-01+25:00:00",
		Reason: "a time with a fraction is a time",
	},
	{
		File: "jsonbin/bins.txtar", Old: `{"records":[1,2],`, New: `{"record":[1,2],"records":[1,2],`,
		Reason: "clients that read a bin's record found nothing when they sent X-JSON-Path",
	},
	{
		File: "pastewizard/pages.txtar", Old: "Content-Security-Policy: default-src 'none'; style-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'\n",
		New:    "",
		Reason: "all pages of the web site have one frame and one login now",
	},
	{
		File: "pastewizard/pages.txtar", Old: "Cache-Control: no-store\nAccess-Control-Allow-Origin: <absent>\n",
		New:    "Cache-Control: private, no-store\nAccess-Control-Allow-Origin: <absent>\n",
		Reason: "all pages of the web site have one frame and one login now",
	},
	{
		File: "pastewizard/pages.txtar", Old: "Cache-Control: no-store\n\n<any>&lt;Title&gt;<any><span class=\"tx\"><span class=\"nx\">a</span> <span class=\"p\">&lt;</span> <span class=\"nx\">b</span><any>\n",
		New:    "Cache-Control: private, no-store\n\n<any>&lt;Title&gt;<any><span class=\"tx\"><span class=\"nx\">a</span> <span class=\"p\">&lt;</span> <span class=\"nx\">b</span><any>\n",
		Reason: "all pages of the web site have one frame and one login now",
	},
	{
		File: "pastewizard/pages.txtar", Old: "Cache-Control: no-store\n\n",
		New:    "Cache-Control: private, no-store\n\n",
		Reason: "all pages of the web site have one frame and one login now",
	},
	{
		File: "pastewizard/pages.txtar", Old: "<any>This key is not known<any><input type=\"hidden\" name=\"to\" value=\"/api_keys.php\"><any>\n",
		New:    "<any>This key is not known<any><input type=\"hidden\" name=\"to\" value=\"/dashboard\"><any>\n",
		Reason: "all pages of the web site have one frame and one login now",
	},
	{
		File: "pastewizard/pages.txtar", Old: "Location: /api_keys.php\n",
		New:    "Location: /dashboard\n",
		Reason: "all pages of the web site have one frame and one login now",
	},
	{
		File: "pastewizard/pages.txtar", Old: "=> 200\n\n<any>id=\"token\"><token=MADE></code><any>\n",
		New:    "=> 303\nLocation: /admin/api_tokens\nSet-Cookie: __Host-ringbin-new-key.admin.api_tokens=<token=MADE>; <any>\n\n",
		Reason: "a reload of the page made a second token",
	},
	{
		File: "pastewizard/pages.txtar", Old: "new_secret=<token=MADE>; Path=/admin/api_tokens; Max-Age=60; HttpOnly; SameSite",
		New:    "__Host-ringbin-new-key.admin.api_tokens=<token=MADE>; Path=/; Max-Age=60; HttpOnly; Secure; SameSite",
		Reason: plantedKey,
	},
	{
		File: "pastewizard/pages.txtar", Old: "; new_secret=$MADE",
		New:    "; __Host-ringbin-new-key.admin.api_tokens=$MADE",
		Reason: plantedKey,
	},
	{
		File: "pastewizard/pages.txtar", Old: "new_secret=; Path=/admin/api_tokens; Max-Age=0; HttpOnly; SameSite",
		New:    "__Host-ringbin-new-key.admin.api_tokens=; Path=/; Max-Age=0; HttpOnly; Secure; SameSite",
		Reason: plantedKey,
	},
	{
		File: "pastewizard/leaked.txtar", Old: "new_secret=<token=FIRST>; Path=/api_keys.php; Max-Age=60; HttpOnly; SameSite",
		New:    "__Host-ringbin-new-key.api_keys.php=<token=FIRST>; Path=/; Max-Age=60; HttpOnly; Secure; SameSite",
		Reason: plantedKey,
	},
	{
		File: "pastewizard/leaked.txtar", Old: "new_secret=<token=SECOND>; Path=/api_keys.php; Max-Age=60; HttpOnly; SameSite",
		New:    "__Host-ringbin-new-key.api_keys.php=<token=SECOND>; Path=/; Max-Age=60; HttpOnly; Secure; SameSite",
		Reason: plantedKey,
	},
	{
		File: "pastewizard/pages.txtar", Old: "GET /assets/wizard.css\n",
		New:    "GET /assets/style.css\n",
		Reason: "all pages of the web site have one frame and one login now",
	},
	{
		File: "paste69/read.txtar", Old: "Vary: Accept\nContent-Security-Policy: default-src 'none'; <any>frame-ancestors 'none'<any>\n",
		New:    "Vary: Accept, Accept-Encoding\nContent-Security-Policy: default-src 'none'; <any>frame-ancestors 'none'<any>\n",
		Reason: "pages are compressed now, and browsers find an icon",
	},
	{
		File:   "s3/public.txtar",
		Old:    "\nsecret\n=> 400\n\n<Error><Code>AccessControlListNotSupported</Code><Message><any></Message><Resource>/site/secret</Resource><RequestId><id></RequestId></Error>\n",
		New:    "\nsecret\n=> 200\n",
		Reason: objectACLs,
	},
	{
		File:   "s3/public.txtar",
		Old:    "PUT /diary/today\nX-Amz-Acl: public-read\n\npublic\n=> 400\n\n<Error><Code>AccessControlListNotSupported</Code><Message><any></Message><Resource>/diary/today</Resource><RequestId><id></RequestId></Error>\n",
		New:    "PUT /diary/open\nX-Amz-Acl: public-read\n\npublic\n=> 200\n",
		Reason: objectACLs,
	},
	{"paste69/manage.txtar", "2027-01-01T01:00:00.5+01:00", "$SOON_OFFSET", pastDate},
	{"paste69/manage.txtar", "2027-01-01T00:00:01Z", "$SOON_ROUNDED", pastDate},
	{"paste69/manage.txtar", "expires_at=2027-02-01&", "expires_at=$SOON&", pastDate},
	{"paste69/manage.txtar", "2027-02-01T00:00:00Z", "$SOON_MIDNIGHT", pastDate},
	{"paste69/manage.txtar", "<expires_at>2027-01-01</expires_at>", "<expires_at>$SOON</expires_at>", pastDate},
	{"paste69/manage.txtar", "2027-01-01T00:00:00Z", "$SOON_MIDNIGHT", pastDate},
	{
		File: "paste69/read.txtar", Old: "GET /favicon.ico\n",
		New:    "GET /favicon.bmp\n",
		Reason: "pages are compressed now, and browsers find an icon",
	},
	{
		File: "paste69/browser.txtar", Old: "Set-Cookie: deletion_url=; Path=/$ID.txt; Max-Age=0; HttpOnly; SameSite=Lax\n",
		New:    "Set-Cookie: <absent>\n",
		Reason: "an author who reloaded the page of a new paste lost the link that deletes it",
	},
	{
		File: "paste69/manage.txtar", Old: "GET /delete/$ID/$DEL\nAccept: application/json\n\n=> 200\nCache-Control: private, no-store\n\n{\"success\": true, \"data\": {\"id\": \"$ID\"}, \"id\": \"$ID\", \"message\": \"Send DELETE or POST to delete\"}",
		New:    "GET /delete/$ID/$DEL\nAccept: application/json\n\n=> 405\nAllow: DELETE, POST\n\nerror Nothing was deleted. Send DELETE or POST to this URL",
		Reason: notDeleted,
	},
	{
		File: "paste69/manage.txtar", Old: "GET /p/$ID/$DEL\n\n=> 200\n\n{\"success\": true, \"data\": {\"id\": \"$ID\"}, \"id\": \"$ID\", \"message\": \"Send DELETE or POST to delete\"}",
		New:    "GET /p/$ID/$DEL\n\n=> 405\nAllow: DELETE, POST\n\nerror Nothing was deleted. Send DELETE or POST to this URL",
		Reason: notDeleted,
	},
	{
		File: "paste69/manage.txtar", Old: "HEAD /u/$ID/$DEL\n\n=> 200\n\n",
		New:    "HEAD /u/$ID/$DEL\n\n=> 405\nAllow: DELETE, POST\n\n",
		Reason: notDeleted,
	},
	{
		File: "paste69/manage.txtar", Old: "-- nor under links --\nGET /u/$ID/$DEL\n\n=> 200\n\n{\"success\": true, \"data\": {\"id\": \"$ID\"}, \"id\": \"$ID\", \"message\": \"Send DELETE or POST to delete\"}",
		New:    "-- nor under links --\nGET /u/$ID/$DEL\n\n=> 405\nAllow: DELETE, POST\n\nerror Nothing was deleted. Send DELETE or POST to this URL",
		Reason: notDeleted,
	},
	{
		File: "paste69/links.txtar", Old: "GET /delete/$A/$DELA\n\n=> 200\n\n{\"success\": true, \"data\": {\"id\": \"$A\"}, \"id\": \"$A\", \"message\": \"Send DELETE or POST to delete\"}",
		New:    "GET /delete/$A/$DELA\n\n=> 405\nAllow: DELETE, POST\n\nerror Nothing was deleted. Send DELETE or POST to this URL",
		Reason: notDeleted,
	},
	{
		File: "paste69/private.txtar", Old: "GET /delete/$ID/$DEL\n\n=> 200\nCache-Control: private, no-store\nReferrer-Policy: no-referrer\nX-Robots-Tag: noindex\n\n{\"success\": true, \"data\": {\"id\": \"$ID\"}, \"id\": \"$ID\", \"message\": \"Send DELETE or POST to delete\"}",
		New:    "GET /delete/$ID/$DEL\n\n=> 405\nAllow: DELETE, POST\n\nerror Nothing was deleted. Send DELETE or POST to this URL",
		Reason: notDeleted,
	},
	{
		File: "paste69/views.txtar", Old: "GET /delete/$ID/$DEL\n\n=> 200\n\n<any>",
		New:    "GET /delete/$ID/$DEL\n\n=> 405\nAllow: DELETE, POST\n\nerror Nothing was deleted. Send DELETE or POST to this URL",
		Reason: notDeleted,
	},
	{
		File: "paste69/links.txtar", Old: "https://example.com/é?q=a b\n=> 400",
		New:    "https://example com/é?q=a\n=> 400",
		Reason: "browsers open links with blanks, so people paste them",
	},
	{
		File: "hashbin/read.txtar", Old: "\nRange: bytes=5-2\n\n=> 416\nContent-Range: bytes */10\n",
		New:    "\nRange: bytes=50-52\n\n=> 416\nContent-Range: bytes */10\n",
		Reason: noRange,
	},
	{
		File: "hashbin/read.txtar", Old: "\nRange: bytes=x\n\n=> 416\nContent-Range: bytes */10\n",
		New:    "\nRange: bytes=50-\n\n=> 416\nContent-Range: bytes */10\n",
		Reason: noRange,
	},
	{
		File: "hashbin/read.txtar", Old: "\nRange: lines=1-2\n\n=> 416\nContent-Range: bytes */10\n",
		New:    "\nRange: bytes=51-\n\n=> 416\nContent-Range: bytes */10\n",
		Reason: noRange,
	},
	{
		File: "s3/subresources.txtar", Old: "DELETE /photos?policy\n\n=> 501\n\n<Error><Code>NotImplemented</Code><Message>query: this server does not have the function &#34;policy&#34; with this method</Message>\n  <Resource>/photos</Resource><RequestId><id></RequestId></Error>\n",
		New:    "DELETE /photos?policy\n\n=> 204\n",
		Reason: "tools that bring a bucket into a wanted state delete what is not set, and stopped",
	},
	{
		File: "s3/lifecycle.txtar", Old: "<ID>parts</ID><Filter><Prefix></Prefix></Filter>", New: "<ID>parts</ID><Filter></Filter>",
		Reason: "an empty filter came back with a prefix, so Terraform waited indefinitely for the rule that it had sent",
	},
	{
		File: "s3/lifecycle.txtar", Reason: lifecycleRules, New: "=> 200\n",
		Old: "=> 501\n\n<Error><Code>NotImplemented</Code><Message>This server does not have this function: ObjectSizeGreaterThan in Filter</Message>\n" + photosErrorEnd,
	},
	{
		File: "s3/lifecycle.txtar", Reason: lifecycleRules, New: "2999-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>\n=> 200\n",
		Old: "2030-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>\n" +
			"=> 501\n\n<Error><Code>NotImplemented</Code><Message>This server does not have this function: Date in Expiration</Message>\n" + photosErrorEnd,
	},
	{
		File: "s3/lifecycle.txtar", Reason: lifecycleRules, New: "=> 200\n",
		Old: "=> 400\n\n<Error><Code>InvalidArgument</Code><Message>Rule: must have either Filter or Prefix; an empty one stands for all objects</Message>\n" + photosErrorEnd,
	},
	{"s3/strictxml.txtar", "&#34; in Filter, which takes only these elements: Prefix<", "&#34; in Filter, which takes only these elements: <any><", lifecycleRules},
	{"s3/strictxml.txtar", "prefix in Filter, which takes only these elements: Prefix<", "prefix in Filter, which takes only these elements: <any><", lifecycleRules},
	{
		File: "s3/sharing.txtar", Reason: "a public access block with only some of its flags was rejected, which failed Terraform",
		Old: "</BlockPublicAcls></PublicAccessBlockConfiguration>\n=> 501\n\n" +
			"<Error><Code>NotImplemented</Code><Message><any></Message><Resource>/shared</Resource><RequestId><id></RequestId></Error>\n",
		New: "</BlockPublicAcls></PublicAccessBlockConfiguration>\n=> 200\n-- all parts again --\nPUT /shared?publicAccessBlock\n\n<PublicAccessBlockConfiguration>" +
			"<BlockPublicAcls>true</BlockPublicAcls><IgnorePublicAcls>true</IgnorePublicAcls><BlockPublicPolicy>true</BlockPublicPolicy>" +
			"<RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>\n=> 200\n",
	},
	{
		File: "s3/objects.txtar", Old: "X-Amz-Storage-Class: GLACIER\n\nx\n=> 400",
		New:    "X-Amz-Storage-Class: COLD\n\nx\n=> 400",
		Reason: "clients that name a cheaper class could not store anything",
	},
	{
		File: "s3/subresources.txtar", Old: "PUT /photos?versioning\n\n<VersioningConfiguration><Status>Enabled</Status>",
		New:    "PUT /photos?versioning\n\n<VersioningConfiguration><Status>Enabled</Status><MfaDelete>Enabled</MfaDelete>",
		Reason: "buckets can keep versions now",
	},
	{
		File: "s3/subresources.txtar", Old: "DELETE /photos/a.txt?versionId=7\n\n=> 404\n\n<Error><Code>NoSuchVersion</Code><Message><any></Message><Resource>/photos/a.txt</Resource><RequestId><id></RequestId></Error>",
		New:    "DELETE /photos/a.txt?versionId=7\n\n=> 204",
		Reason: "a version that is not there counts as deleted, like an object: clients repeat deletions",
	},
	{
		File: "s3/lists.txtar", Old: "<Error><Key>x</Key><Code>NoSuchVersion</Code><Message><any></Message></Error>",
		New:    "<Deleted><Key>x</Key><VersionId>7</VersionId></Deleted>",
		Reason: "a version that is not there counts as deleted, like an object",
	},
	{"s3/objects.txtar", "<Message>This server does not have this function: x-amz-server-side-encryption</Message>", "<Message><any></Message>", "the answer named no way to have encryption"},
	{
		File: "s3/objects.txtar", Old: "\nIf-Match: \"0\"\n\n=> 412\nX-Amz-Meta-Colour:\n\n<Error><Code>PreconditionFailed</Code><Message><any></Message><Resource>",
		New:    "\nIf-Match: \"0\"\n\n=> 412\nX-Amz-Meta-Colour:\n\n<Error><Code>PreconditionFailed</Code><Message><any></Message><Condition>If-Match</Condition><Resource>",
		Reason: unnamedCondition,
	},
	{
		File: "s3/objects.txtar", Old: "\nIf-None-Match: *\n\nother\n=> 412\n\n<Error><Code>PreconditionFailed</Code><Message><any></Message><Resource>",
		New:    "\nIf-None-Match: *\n\nother\n=> 412\n\n<Error><Code>PreconditionFailed</Code><Message><any></Message><Condition>If-None-Match</Condition><Resource>",
		Reason: unnamedCondition,
	},
	{
		File: "s3/objects.txtar", Old: "\nIf-Match: *\n\n=> 412\n\n<Error><Code>PreconditionFailed</Code><Message><any></Message><Resource>",
		New:    "\nIf-Match: *\n\n=> 412\n\n<Error><Code>PreconditionFailed</Code><Message><any></Message><Condition>If-Match</Condition><Resource>",
		Reason: unnamedCondition,
	},
	{
		File: "s3/objects.txtar", Old: "\nIf-Match: \"5d41402abc4b2a76b9719d911017c592\"\n\n=> 412\n\n<Error><Code>PreconditionFailed</Code><Message><any></Message><Resource>",
		New:    "\nIf-Match: \"5d41402abc4b2a76b9719d911017c592\"\n\n=> 412\n\n<Error><Code>PreconditionFailed</Code><Message><any></Message><Condition>If-Match</Condition><Resource>",
		Reason: unnamedCondition,
	},
	{
		File: "s3/copies.txtar", Old: "\nX-Amz-Copy-Source-If-Unmodified-Since: Thu, 01 Jan 2026 00:00:00 GMT\n\n=> 412\n\n<Error><Code>PreconditionFailed</Code><Message><any></Message><Resource>",
		New:    "\nX-Amz-Copy-Source-If-Unmodified-Since: Thu, 01 Jan 2026 00:00:00 GMT\n\n=> 412\n\n<Error><Code>PreconditionFailed</Code><Message><any></Message><Condition>x-amz-copy-source-If-Unmodified-Since</Condition><Resource>",
		Reason: unnamedCondition,
	},
	{
		File: "s3/copies.txtar", Old: "\nX-Amz-Copy-Source-If-None-Match: 5d41402abc4b2a76b9719d911017c592\n\n=> 412\n\n<Error><Code>PreconditionFailed</Code><Message><any></Message><Resource>",
		New:    "\nX-Amz-Copy-Source-If-None-Match: 5d41402abc4b2a76b9719d911017c592\n\n=> 412\n\n<Error><Code>PreconditionFailed</Code><Message><any></Message><Condition>x-amz-copy-source-If-None-Match</Condition><Resource>",
		Reason: unnamedCondition,
	},
	{"paste69/routes.txtar", "gives no keys on request", "Key requests are disabled", unclearPage},
	{"pastewizard/pages.txtar", "keep no login by plain HTTP", "does not work over plain HTTP", unclearPage},
	{
		File:   "s3/objects.txtar",
		Old:    "If-None-Match: \"795f3202b17cb6bc3d4b771d8c6c9eaf\"\n\nx\n=> 501\n\n<Error><Code>NotImplemented</Code><Message><any></Message>",
		New:    "If-None-Match: \"795f3202b17cb6bc3d4b771d8c6c9eaf\"\n\nx\n=> 412\n\n<Error><Code>PreconditionFailed</Code><Message><any></Message><Condition>If-None-Match</Condition>",
		Reason: "a write with If-None-Match and an ETag was refused whether or not its condition held",
	},
	{"s3/objects.txtar", "X-Amz-Tagging: a=b", "X-Amz-Grant-Read: a=b", "objects can have tags now"},
	{"s3/uploads.txtar", "Content-Type: video/quicktime\nX-Amz-Checksum-Algorithm: CRC32\n", "Content-Type: video/quicktime\n", "lists left out the checksum that the client had chosen"},
	{"s3/uploads.txtar", "\nX-Amz-Checksum-Crc32: AAAAAA==\nX-Amz-Mp-Object-Size: 5242885\n", "\nX-Amz-Mp-Object-Size: 5242885\n", "a wrong checksum of the whole object was accepted"},
	{
		File: "paste69/content_ids.txtar", Old: "Bearer $HASHKEY\n\n=> 401\n\nerror Invalid API key",
		New:    "Bearer $HASHKEY\n\n=> 401\n\nerror Invalid API key: this looks like a full-access (HashBin) key, but a Paste69 key is required. Get it with: ringbin key create --api paste69 --name NAME",
		Reason: wrongKind,
	},
	{
		File: "paste69/keys_log.txtar", Old: "hb_live_00000000000000000000000000000000\n\n=> 401\n\nerror Invalid API key",
		New:    "hb_live_00000000000000000000000000000000\n\n=> 401\n\nerror Invalid API key: this looks like a full-access (HashBin) key, but a Paste69 key is required. Get it with: ringbin key create --api paste69 --name NAME",
		Reason: wrongKind,
	},
	{
		File: "pastewizard/apart.txtar", Old: "Bearer $TOKEN\n\n=> 401\n\n{\"success\": false, \"error\": \"Invalid API key",
		New:    "Bearer $TOKEN\n\n=> 401\n\n{\"success\": false, \"error\": \"Invalid API key: this looks like a PasteWizard token, but a Paste69 key is required. Get it with: ringbin key create --api paste69 --name NAME",
		Reason: wrongKind,
	},
	{
		File: "pastewizard/auth.txtar", Old: "Bearer $KEY\n\n=> 401\n\nerror Invalid API token",
		New:    "Bearer $KEY\n\n=> 401\n\nerror Invalid API token: this looks like a Paste69 key, but a PasteWizard token is required. Get it with: ringbin key create --api pastewizard",
		Reason: wrongKind,
	},
}

// releasesBefore120 are the releases that need [Corrections]. These could damage a later dialogue that is already right.
var releasesBefore120 = []string{"0239ac2", "db00ed9", "585526c", "d021cd40"}

// CorrectionsSince120 is like [Corrections] for the responses that were still wrong in 1.2.0.
var CorrectionsSince120 = []Correction{
	{"pastewizard/report.txtar", `"reason":"spam 3"`, `"reason":"spam\n\nspam 0\n\nspam 1\n\nspam 2\n\nspam 3"`, "a second report from one network erased the reason of the first"},
	{"hashbin/targets.txtar", `size=200", "token": "secret"}`, `size=200", "token": "secret", "accounts": []}`, openTarget},
	{"hashbin/targets.txtar", `example.net/", "overtaking": true}`, `example.net/", "overtaking": true, "accounts": []}`, openTarget},
	{
		File: "pastewizard/apart.txtar", Old: "Get it with: ringbin key create --api paste69 --name NAME",
		New:    "This key cannot create one. Use the dashboard if /login offers you a login with full access, such as by email, or ask the operator to run: ringbin key create --api paste69 --name NAME --account EMAIL",
		Reason: "the advised command refused the caller's key",
	},
	{
		File: "pastewizard/auth.txtar", Old: "Get it with: ringbin key create --api pastewizard",
		New:    "Log in with this key at /login and create one at /api_keys.php, or ask the operator to run: ringbin key create --api pastewizard --account EMAIL",
		Reason: "the advised command refused the caller's key",
	},
	{"s3/sharing.txtar", `"Deny", "Principal": "*", "Action": "s3:*"`, `"Deny", "Principal": "*", "NotAction": "s3:GetObject"`, "a Deny was not implemented"},
	{"s3/sharing.txtar", "Effect Deny in a policy", "NotAction in a policy", "a Deny was not implemented"},
	{"paste69/keys_log.txtar", "the key at once --\nGET ", "the key at once --\nPOST ", "a mail scanner that followed the link received the key"},
	{"jsonbin/versions.txtar", "ETag: \"5-297e6455\"\n\n{\"n\":2}", "ETag: \"v0-5-297e6455\"\n\n{\"n\":2}", "an update with the base record's ETag destroyed a newer version"},
	{"s3/cors.txtar", "Vary: Service-Worker, Origin", "Vary: Authorization, Service-Worker, Origin", "a shared cache gave a private object to anonymous clients"},
	{
		File: "hashbin/read.txtar", Old: "If-Match: W/\"$TEN\"\n\n=> 412\n\nerror precondition_failed {}\n",
		New:    "If-Match: W/\"$TEN\"\n\n=> 200\n\n0123456789\n",
		Reason: "behind a compressing proxy, which weakens ETags, content that cannot change was reported as changed",
	},
}

// pageCaching matches the values of Cache-Control after which web pages now have no-transform. Without it, a CDN changed
// the text of pastes.
var pageCaching = regexp.MustCompile(`(?m)^Cache-Control: (public, no-cache|private, no-store)$`)

// explainedMessages lists, by API, the error messages that are now followed by a colon and their cause, in every dialogue.
// Older releases knew the cause and did not give it, so clients could not tell what to correct.
var explainedMessages = map[string][]string{
	"jsonbin": {
		"Invalid Schema Doc provided", "Remote $ref is not allowed in a Schema Doc",
		"Invalid JSON. Please try again", "Invalid X-JSON-Path expression passed",
	},
	"pastewizard": {"Insufficient scope", "Invalid JSON"},
}

// wrongKind explains why the message for a key of another API is longer than in older releases.
const wrongKind = "a valid key of another API was only called invalid, so its holder could not tell what to do"

// unclearPage explains why a sentence on a web page differs from that of older releases.
const unclearPage = "the page did not say plainly what is unavailable; its status, forms and links are unchanged"

// noRange explains why the response to a malformed or non-byte Range header differs from that of older releases.
const noRange = "RFC 9110 has servers ignore a Range that they do not understand"

// notDeleted explains why a GET request for a deletion URL returns 405, where older releases returned 200.
const notDeleted = "the answer said success, and nothing was deleted"

// plantedKey explains why the cookie that carries a newly created API key has another name than in older releases.
const plantedKey = "pages of other hosts below the same domain could set the cookie, and the site showed their key"

// Reasons why some responses of the S3 API differ from those of older releases.
const (
	policies   = "policies of buckets were missing"
	objectACLs = "programs that choose the ACL of each upload could not use a bucket with another one"
)

// lifecycleRules explains why lifecycle rules that older releases rejected are accepted.
const lifecycleRules = "common tools send rules without a filter, or with a tag, a size or a date, and could not store them"

// openTarget explains why a new event target needs the member accounts.
const openTarget = "a target that named no accounts accepted the events of every account"

// photosErrorEnd is the last line of an S3 error about the bucket "photos".
const photosErrorEnd = "  <Resource>/photos</Resource><RequestId><id></RequestId></Error>\n"

// unnamedCondition explains why a 412 response of the S3 API has one more element than in older releases.
const unnamedCondition = "clients such as fsspec need the element Condition to tell which precondition failed"

// pastDate explains why a hard-coded expiry date in an older release's test file is replaced. The
// date was in the future when that release was made.
const pastDate = "an expiry must lie ahead"

// PermissionCorrection accepts that some cells of the upgrade matrix differ from a release, whose result was wrong.
type PermissionCorrection struct {
	Cells   string // regular expression for the whole of "OPERATION in BUCKET by KEY"
	Allowed bool   // the release denied the request and this version allows it; otherwise the reverse
	Reason  string // why the old result was wrong; required
}

// PermissionCorrections lists the only changes to what an existing S3 key may do.
var PermissionCorrections = []PermissionCorrection{
	{
		Cells:  `PutObjectAcl in plain by (put|put,delete,bypass|(put|write) for a prefix)`,
		Reason: "a key that cannot read could read any object by making it public",
	},
	{
		Cells:  `(\w+ as public in \w+|PutObjectAcl in \w+) by (append|put|get,list,put,delete|put,delete,bypass|(append|put|write) for a prefix)`,
		Reason: "a key from before 1.1.0 could publish objects without the scope publish, also on a node without an S3 domain",
	},
	{
		Cells:  `\w+ again in suspended by append.*`,
		Reason: "an append key erased an old version, although it must not replace or delete anything",
	},
	{
		Cells:  `DeleteObject (that is missing in versioned|in suspended) by append.*`,
		Reason: "an append key added delete markers, which erase the old version null while versioning is suspended",
	},
	{
		Cells:  `DeleteObject in suspended by (read,)?write of a guest`,
		Reason: "another account deleted an old version, although the policy did not allow it to delete versions",
	},
	{
		Cells:  `((Put|Delete)BucketEncryption|DeleteBucketOwnershipControls) in scratch by (read|get|list|append|get,list,put,delete|.* for a prefix|.* of a guest)`,
		Reason: "a key that cannot change a bucket's settings was told that it had changed one",
	},
	{
		Cells: `\w+ again in suspended by (put|put for a prefix|(put|write|read,write) of a guest)`, Allowed: true,
		Reason: "1.1.0 refused to overwrite the version null for keys that may overwrite objects, which 1.0.0 had documented",
	},
	{
		Cells: `GetObject in public by (append|read,write) of a guest`, Allowed: true,
		Reason: "0.2.0 denied a public object to other accounts, although anonymous clients could read it",
	},
	{
		Cells: `((Put|Delete)BucketEncryption|DeleteBucketOwnershipControls) in scratch by write`, Allowed: true,
		Reason: "a key with the scope write could not change these settings without the scope read, although the manual allowed it",
	},
	{
		Cells: `GetObject(Acl|Retention|LegalHold) in \w+ by (read,write|append) (for a prefix|of a guest)`, Allowed: true,
		Reason: "a key that could read an object was denied its ACL and lock, although explain allowed them, so s3cmd could not copy it",
	},
	{
		Cells: `GetBucketVersioning in \w+ by (read,write|append) (for a prefix|of a guest)`, Allowed: true,
		Reason: "clients ask for the versioning status before they delete, and failed or logged an error",
	},
}

// IsPermissionCorrected reports whether [PermissionCorrections] explains that a cell is now allowed, or now denied.
func IsPermissionCorrected(cell string, allowed bool) bool {
	return slices.ContainsFunc(PermissionCorrections, func(c PermissionCorrection) bool {
		return c.Allowed == allowed && c.Reason != "" && regexp.MustCompile("^(?:"+c.Cells+")$").MatchString(cell)
	})
}

// parseReleased reads a txtar test file of an older release, and applies the patches that [Corrections] has for it.
func parseReleased(file string) (*txtar.Archive, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	path := filepath.ToSlash(file)
	name := strings.Replace(path[strings.LastIndex(path, "/api/")+len("/api/"):], "/testdata/", "/", 1)
	if slices.Contains(releasesBefore120, os.Getenv("RINGBIN_RELEASE")) {
		return applyCorrections(name, b, slices.Concat(Corrections, CorrectionsSince120))
	}
	return applyCorrections(name, b, CorrectionsSince120)
}

func applyCorrections(name string, b []byte, all []Correction) (*txtar.Archive, error) {
	for _, c := range all {
		if c.File != name {
			continue
		}
		if n := bytes.Count(b, []byte(c.Old)); n > 1 || strings.TrimSpace(c.Reason) == "" {
			return nil, fmt.Errorf("a correction of %s needs a reason, and a text that stands there once, not %d times: %q", name, n, c.Old)
		}
		b = bytes.Replace(b, []byte(c.Old), []byte(c.New), 1)
	}
	api, _, _ := strings.Cut(name, "/")
	for _, message := range explainedMessages[api] {
		b = bytes.ReplaceAll(b, []byte("\nerror "+message+"\n"), []byte("\nerror "+message+": <any>\n"))
	}
	if api == "paste69" || api == "pastewizard" {
		b = pageCaching.ReplaceAll(b, []byte("$0<any>"))
	}
	return txtar.Parse(b), nil
}
