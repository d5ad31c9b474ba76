package minioiam

import (
	"fmt"
	"path"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"ringbin/api/web/policy"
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
		{`{"Effect":"Allow","Action":"s3:*","Resource":"/data/*"}`, "GetBucketLocation data", "DeleteBucket data", "changing their bucket"},
		{`{"Effect":"Allow","Action":"s3:PutBucketTagging","Resource":["/data","/data/*"]}`, "PutBucketTagging data", "DeleteBucket data", ""},
		{`{"Effect":"Allow","Action":"s3:*","Resource":"/*-logs"}`, "GetObject data/a-logs", "ListBucket web-logs", "no such feature"},
		{`{"Effect":"Allow","NotAction":"s3:Delete*","Resource":"/*"}`, "PutObject data/a", "DeleteObjectVersion data/a", "admin:*"},
		{all + `{"Effect":"Deny","Action":"s3:*","Resource":"/data/*"}`, "ListBucket logs", "ListBucket data", "could erase"},
		{all + `{"Effect":"Deny","Action":"s3:GetObjectVersion","Resource":"/data/*"}`, "PutObject data/a", "GetObject data/a", "may ignore"},
		{all + `{"Effect":"Deny","Action":"s3:PutObject","NotResource":"/data/*"}`, "GetObject data/a", "PutObject data/a", "NotResource"},
		{all + `{"Effect":"Deny","Action":"s3:PutObject","Resource":"/*","Condition":{"NumericLessThan":{"aws:EpochTime":5}}}`, "GetObject data/a", "PutObject data/a", "is widened"},
		{all + `{"Effect":"Allow","Action":"admin:ServerInfo"}`, "PutObject data/a", "PutObjectAcl data/a", "admin:*"},
	} {
		e, err := readFiles(exportWith(c.statements))
		if err != nil {
			t.Fatal(err)
		}
		keys := e.Keys("", time.Now())
		for i, text := range [][]byte{keys[0].Policy, keys[1].ParentPolicy} {
			losses := fmt.Sprint(keys[i].Losses)
			if !allows(text, c.allowed) || allows(text, c.refused) || !strings.Contains(losses, c.reported) || c.reported == "" && losses != "[]" {
				t.Errorf("%s\nbecame %s\nwith the losses %s", c.statements, text, losses)
			}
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
