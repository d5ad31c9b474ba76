package minioiam

import (
	"archive/zip"
	"bytes"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"ringbin/api/web/policy"
	"ringbin/node/service/accounts"
	"ringbin/storage/access"
)

// exportWith returns an export in which the user ada has one policy, and a service account that inherits it.
func exportWith(statements string) fstest.MapFS {
	files := fstest.MapFS{}
	for name, text := range map[string]string{
		"policies": `{"p":{"Statement":[` + strings.ReplaceAll(statements, `"/`, `"`+arnPrefix) + `]}}`,
		"users":    `{"ada":{"secretKey":"not-a-secret","status":"enabled"}}`, "user_mappings": `{"ada":{"policy":"p"}}`, "groups": "{}", "group_mappings": "{}",
		"svcaccts": `{"app":{"parent":"ada","secretKey":"not-a-secret","status":"on","sessionPolicy":null,"expiration":"1970-01-01T00:00:00Z"}}`,
	} {
		files["iam-assets/"+name+".json"] = &fstest.MapFile{Data: []byte(text)}
	}
	return files
}

func allows(text []byte, request string) bool {
	name, resource, _ := strings.Cut(request, " ")
	actions, versions := access.Named("s3:" + name)
	q := access.Request{Actions: actions | versions, Version: actions == 0}
	q.Bucket, q.Name, _ = strings.Cut(resource, "/")
	p, _ := policy.ForKey(text)
	return access.Decide(access.Principal{Facts: access.Facts{Known: true}}, q, []access.Layer{{Kind: access.KeyLayer, Policy: p.Statements}}).Allowed
}

// The suite compares random policies with a real MinIO. These are the rules themselves, and what its release lacks.
func TestTranslation(t *testing.T) {
	t.Parallel()
	const all = `{"Effect":"Allow","Action":["s3:*"],"Resource":["/*"]},`
	for _, c := range []struct{ statements, allowed, refused, reported string }{
		{`{"Effect":"Allow","Action":"s3:DeleteObject","Resource":"/data/${aws:username}/*"}`, "DeleteObjectVersion data/ada/a", "DeleteObject data/app/a", ""},
		{`{"Effect":"Allow","Action":["s3:ListBucket","s3:DeleteObjectVersion"],"Resource":"/data/*"}`, "ListBucketVersions data", "DeleteObjectVersion data/a", ""},
		{`{"Effect":"Allow","Action":"s3:*","Resource":"/data/*"}`, "CreateBucket data", "CreateBucket data2", ""},
		{`{"Effect":"Allow","Action":"s3:*","Resource":"/data/*"}`, "PutBucketCORS data", "GetObjectAcl logs/a", ""},
		{`{"Effect":"Allow","Action":"s3:*","Resource":"/data/in/*"}`, "GetObject data/in/a", "GetObjectAcl data/in/a", ""},
		{`{"Effect":"Allow","Action":"s3:*","Resource":"/*-a/*"}`, "ListBucket team-a", "GetObject logs/x-a", "ACLs of objects"},
		{`{"Effect":"Allow","Action":"s3:GetBucketPolicy","Resource":"/data"}`, "GetObjectAcl data/a", "GetObject data/a", "logging"},
		{all + `{"Effect":"Deny","Action":"s3:PutBucketPolicy","Resource":"/data"}`, "PutObjectAcl logs/a", "PutObjectAcl data/a", ""},
		{`{"Effect":"Allow","Action":["s3:GetObject","s3:PutObject","s3:ForceDeleteBucket"],"Resource":"/*"}`, "PutObject data/a", "PutObjectAcl data/a", "ForceDeleteBucket"},
		{`{"Effect":"Allow","Action":"s3:PutBucketTagging","Resource":["/data","/data/*"]}`, "PutBucketTagging data", "DeleteBucket data", ""},
		{`{"Effect":"Allow","Action":"s3:*","Resource":"/*-logs"}`, "GetObject data/a-logs", "ListBucket web-logs", ""},
		{`{"Effect":"Allow","NotAction":"s3:Delete*","Resource":"/*"}`, "PutObject data/a", "DeleteObjectVersion data/a", ""},
		{all + `{"Effect":"Deny","Action":"s3:*","Resource":"/data/*"}`, "ListBucket logs", "ListBucket data", "could erase"},
		{all + `{"Effect":"Deny","Action":"s3:GetObjectVersion","Resource":"/data/*"}`, "PutObject data/a", "GetObject data/a", "may ignore"},
		{all + `{"Effect":"Deny","Action":"s3:PutObject","NotResource":"/data/*"}`, "GetObject data/a", "PutObject data/a", "NotResource"},
		{all + `{"Effect":"Deny","Action":"s3:PutObject","Resource":"/*","Condition":{"NumericLessThan":{"aws:EpochTime":5}}}`, "GetObject data/a", "PutObject data/a", "is widened"},
		{`{"Effect":"Allow","Action":"s3:*","Resource":"/data*"},{"Effect":"Allow","Action":"admin:ServerInfo"}`, "PutObjectAcl data/a", "GetObject logs/a", "admin:*"},
	} {
		e, err := readFiles(exportWith(c.statements))
		if err != nil {
			t.Fatal(err)
		}
		keys := e.Keys(Options{Now: time.Now()})
		for i, text := range [][]byte{keys[0].Policy, keys[1].ParentPolicy} {
			losses := fmt.Sprint(keys[i].Losses)
			if !allows(text, c.allowed) || allows(text, c.refused) || !strings.Contains(losses, c.reported) || c.reported == "" && losses != "[]" {
				t.Errorf("%s\nbecame %s\nwith the losses %s", c.statements, text, losses)
			}
		}
	}
}

// Without ListAllMyBuckets, MinIO shows the buckets that a key can list or locate, and asks both with an empty prefix and "/".
func TestConditionsOnListingsDecideWhichBucketsAreShown(t *testing.T) {
	t.Parallel()
	const (
		slash     = `"\u002f"` // exportWith would take "/" for a resource
		onData    = `"Resource":["/data","/data/*"]`
		allowAll  = `{"Effect":"Allow","Action":"s3:*",` + onData
		denyAll   = `{"Effect":"Deny","Action":"s3:*",` + onData
		denyLists = `{"Effect":"Deny","Action":"s3:ListBucket",` + onData + `},`
	)
	for _, c := range []struct {
		statements     string
		shown, located bool
	}{
		{allowAll + `},` + denyAll + `,"Condition":{"StringEquals":{"s3:prefix":""}}}`, false, true},
		{allowAll + `},` + denyAll + `,"Condition":{"StringEquals":{"s3:prefix":"in/"}}}`, true, true},
		{allowAll + `,"Condition":{"StringNotEquals":{"s3:delimiter":` + slash + `}}}`, false, true},
		{denyLists + allowAll + `,"Condition":{"StringEquals":{"s3:delimiter":` + slash + `}}}`, true, false},
		{denyLists + allowAll + `}`, true, true},
		{allowAll + `},{"Effect":"Deny","Action":"s3:Get*",` + onData + `,"Condition":{"StringNotLike":{"s3:prefix":"in/*"}}}`, true, false},
	} {
		text := keysOf(t, exportWith(c.statements), Options{Now: time.Now()})[0].Policy
		p, err := policy.ForKey(text)
		if err != nil {
			t.Fatalf("%s: %v", c.statements, err)
		}

		q := access.Request{Actions: access.ListObjects | access.GetLocation, Bucket: "data", Delimiter: "/"}
		shown := access.Decide(access.Principal{}, q, []access.Layer{{Kind: access.KeyLayer, Policy: p.Statements}}).Allowed
		located := allows(text, "GetBucketLocation data")
		if shown != c.shown || located != c.located {
			t.Errorf("%s\nbecame %s\nshown: %t, located: %t", c.statements, text, shown, located)
		}
	}
}

func TestIncompleteExportIsRefused(t *testing.T) {
	t.Parallel()
	for name := range exportWith("") {
		files := exportWith("")
		delete(files, name)
		if _, err := readFiles(files); err == nil || !strings.Contains(err.Error(), path.Base(name)) {
			t.Errorf("without %s: %v", name, err)
		}
	}
	if _, err := readFiles(exportWith(`{"Effect":"Allow","Action":"s3:*","Resource":"/*","Unless":"x"}`)); err == nil {
		t.Error("an unknown element was ignored")
	}
}

func keysOf(t *testing.T, files fstest.MapFS, o Options) []Key {
	t.Helper()
	e, err := readFiles(files)
	if err != nil {
		t.Fatal(err)
	}
	return e.Keys(o)
}

func TestDeniedActionIsNoLoss(t *testing.T) {
	t.Parallel()
	const allowData = `{"Effect":"Allow","Action":"s3:*","Resource":["/data","/data/*"]},`
	const keepObjects = `{"Effect":"Deny","Action":"s3:DeleteObject","Resource":"/*"}`
	for _, c := range []struct {
		denies, action string
		isLost         bool
	}{
		{keepObjects, deleteObject, false},
		{keepObjects, putObject, true},
		{keepObjects, putPolicy, true},
		{keepObjects + `,{"Effect":"Deny","Action":"s3:PutBucket*","Resource":"/data"}`, putPolicy, false},
		{keepObjects + `,{"Effect":"Deny","Action":"s3:PutBucket*","Resource":"/logs"}`, putPolicy, true},
		{`{"Effect":"Deny","Action":"s3:DeleteObject","Resource":"/data/*"}`, deleteObject, false},
		{`{"Effect":"Deny","Action":"s3:DeleteObject","Resource":"/data/old/*"}`, deleteObject, true},
		{`{"Effect":"Deny","Action":"s3:DeleteObject","Resource":"/data/?"}`, deleteObject, true},
		{`{"Effect":"Deny","Action":"s3:DeleteObject","NotResource":"/data/tmp/*"}`, deleteObject, true},
		{`{"Effect":"Deny","Action":"s3:DeleteObject","Resource":"/*","Condition":{"Bool":{"aws:SecureTransport":"false"}}}`, deleteObject, true},
		{`{"Effect":"Deny","Action":"s3:ListBucketVersions","Resource":"/*"}`, listVersions, true},
	} {
		for _, k := range keysOf(t, exportWith(allowData+c.denies), Options{}) {
			isReported := slices.ContainsFunc(k.Losses, func(l Loss) bool { return slices.Contains(l.Actions, c.action) })
			if isReported != c.isLost {
				t.Errorf("with %s, %s has the losses %v, want %s among them: %t", c.denies, k.AccessKey, k.Losses, c.action, c.isLost)
			}
		}
	}
}

func TestPoliciesWithManyBucketsFit(t *testing.T) {
	t.Parallel()
	var resources []string
	for i := range 95 {
		resources = append(resources, fmt.Sprintf(`"/team-%d","/team-%[1]d/*"`, i))
	}
	for _, actions := range []string{`"s3:*"`, `["s3:GetObject","s3:ListBucket","s3:GetBucketLocation","s3:CreateBucket","s3:GetBucketPolicy"]`} {
		k := keysOf(t, exportWith(`{"Effect":"Allow","Action":`+actions+`,"Resource":[`+strings.Join(resources, ",")+`]}`), Options{})[0]
		if k.LeftOut != "" || !allows(k.Policy, "GetObject team-94/a") {
			t.Errorf("%s: %s", actions, k.LeftOut)
		}
	}
}

func TestPolicyHasTheIDOfImports(t *testing.T) {
	t.Parallel()
	k := keysOf(t, exportWith(`{"Effect":"Allow","Action":"s3:*","Resource":"/*"}`), Options{})[0]
	hasID := strings.Contains(string(k.Policy), accounts.ImportedPolicyID)
	if !hasID || !allows(k.Policy, "PutObjectAcl data/a") || len(k.Losses) > 0 {
		t.Errorf("%s with the losses %v", k.Policy, k.Losses)
	}
}

func TestServiceAccountOfRoot(t *testing.T) {
	t.Parallel()
	files := exportWith(`{"Effect":"Allow","Action":"s3:*","Resource":"/*"}`)
	files["iam-assets/svcaccts.json"].Data = []byte(`{"K7":{"parent":"root","name":"photo\ngallery","secretKey":"not-a-secret","status":"on"}}`)
	k := keysOf(t, files, Options{RootUser: "root"})[1]
	if k.Name != "photo gallery (MinIO service account of root)" || k.Parent != "" || k.ParentPolicy != nil || !allows(k.Policy, "PutBucketCORS data") {
		t.Errorf("%+v", k)
	}
}

func TestServiceAccountListsVersionsOnlyByACommonAction(t *testing.T) {
	t.Parallel()
	allowing := func(action string) string {
		return `{"Effect":"Allow","Action":["s3:GetObject","s3:` + action + `"],"Resource":"` + arnPrefix + `*"}`
	}
	for _, c := range []struct {
		user, own string
		want      bool
	}{
		{"ListBucket", "ListBucket", true},
		{"ListBucketVersions", "ListBucketVersions", true},
		{"*", "ListBucket", true},
		{"*", "ListBucketVersions", true},
		{"ListBucketVersions", "ListBucket", false},
		{"ListBucket", "ListBucketVersions", false},
	} {
		files := exportWith(allowing(c.user))
		own := `{"Version":"2012-10-17","Statement":[` + allowing(c.own) + `]}`
		files["iam-assets/svcaccts.json"].Data = []byte(`{"app":{"parent":"ada","secretKey":"not-a-secret","status":"on","sessionPolicy":` + own + `}}`)
		k := keysOf(t, files, Options{})[1]

		const request = "ListBucketVersions data"
		lists := allows(k.Policy, request) && allows(k.ParentPolicy, request)
		isReported := strings.Contains(fmt.Sprint(k.Losses), listVersions)
		if lists != c.want || isReported == c.want {
			t.Errorf("%+v: lists %t, with the losses %v", c, lists, k.Losses)
		}
	}
}

func zipOf(t *testing.T, prefix string, files fstest.MapFS, folders ...string) []byte {
	t.Helper()
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	add := func(name string, data []byte) {
		f, err := w.Create(name)
		if err == nil {
			_, err = f.Write(data)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range folders {
		add(name, nil)
	}
	for name, f := range files {
		add(prefix+name, f.Data)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestExportThatWasZippedAgain(t *testing.T) {
	t.Parallel()
	files := exportWith(`{"Effect":"Allow","Action":"s3:*","Resource":"/*"}`)
	for how, data := range map[string][]byte{
		"bsdtar":         zipOf(t, "./", files, "./", "./iam-assets/"),
		"a whole path":   zipOf(t, "/home/ada/Downloads/old/", files),
		"from a sibling": zipOf(t, "../old/", files),
		"PowerShell":     zipOf(t, `old\`, files, `old\`),
		"code page 850":  zipOf(t, "Schl\x81ssel/", files),
		"Shift JIS":      zipOf(t, "", fstest.MapFS{"\x95\x5c.zip": {Data: zipOf(t, "\x8c\xae/", files)}}), // the second byte is a backslash
		"names that differ only in code page 866": zipOf(t, "", withFiles(files, "\xa0.txt", "\xa1.txt")),
		"the ZIP itself": zipOf(t, "", fstest.MapFS{"old.zip": {Data: zipOf(t, "", files)}, "__MACOSX/._old.zip": {}}),
	} {
		name := filepath.Join(t.TempDir(), "iam.zip")
		if err := os.WriteFile(name, data, 0o600); err != nil {
			t.Fatal(err)
		}
		if e, err := Read(name); err != nil || len(e.users) != 1 {
			t.Errorf("%s: %v", how, err)
		}
	}
}

func withFiles(files fstest.MapFS, names ...string) fstest.MapFS {
	files = maps.Clone(files)
	for _, name := range names {
		files[name] = &fstest.MapFile{}
	}
	return files
}

// unzip leaves the bytes of such a name as they are.
func TestExportUnpackedUnderCodePageName(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.CopyFS(filepath.Join(dir, "Schl\x81ssel"), exportWith(`{"Effect":"Allow","Action":"s3:*","Resource":"/*"}`)); err != nil {
		t.Skip("the file system accepts only UTF-8:", err)
	}
	if e, err := Read(dir); err != nil || len(e.users) != 1 {
		t.Error(err)
	}
}

// An Allow keeps s3:*, so a Deny must also cover the actions that only ringbin has.
func TestDenyCoversEveryActionOfRingbin(t *testing.T) {
	t.Parallel()
	for denied, prefixes := range map[string][]string{`"s3:*"`: {""}, `["s3:Put*","s3:Delete*"]`: {"Put", "Delete"}, `"s3:Get*"`: {"Get"}} {
		files := exportWith(`{"Effect":"Allow","Action":"s3:*","Resource":"/*"},{"Effect":"Deny","Action":` + denied + `,"Resource":["/data","/data/*"]}`)
		text := keysOf(t, files, Options{})[0].Policy
		for action := access.Actions(1); action != 0; action <<= 1 {
			for _, version := range []bool{false, true} {
				name := strings.TrimPrefix(action.Name(version), "s3:")
				isDenied := slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
				if name != "" && action != access.ListBuckets && isDenied && allows(text, name+" data/a") {
					t.Errorf("a Deny of %s leaves %s", denied, name)
				}
			}
		}
	}
}
