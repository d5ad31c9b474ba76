package policy

import (
	"slices"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestSharedFolderInPolicy(t *testing.T) {
	t.Parallel()
	const (
		head   = `{"Version":"2012-10-17","Statement":[`
		ann    = `{"Effect":"Allow","Principal":{"AWS":"user_ann"},"Action":"s3:GetObject","Resource":"arn:aws:s3:::b/2026/*"}`
		folder = `{"Effect":"Allow","Principal":{"AWS":"*"},"Action":"s3:GetObject","Resource":"arn:aws:s3:::b/2026/*"}`
		whole  = `{"Effect":"Allow","Principal":{"AWS":"*"},"Action":"s3:GetObject","Resource":"arn:aws:s3:::b/*"}`
		both   = `{"Effect":"Allow","Principal":{"AWS":"*"},"Action":"s3:GetObject","Resource":["arn:aws:s3:::b/2026/*","arn:aws:s3:::b/2025/*"]}`
		// MinIO's client writes this for a folder.
		mc = `{"Effect":"Allow","Principal":{"AWS":["*"]},"Action":["s3:GetBucketLocation"],"Resource":["arn:aws:s3:::b"]},` +
			`{"Effect":"Allow","Principal":{"AWS":["*"]},"Action":["s3:ListBucket"],"Resource":["arn:aws:s3:::b"],"Condition":{"StringEquals":{"s3:prefix":["2026/"]}}},` +
			`{"Effect":"Allow","Principal":{"AWS":["*"]},"Action":["s3:GetObject"],"Resource":["arn:aws:s3:::b/2026/*"]}`
		deny = `{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::b/2026/*"}`
		end  = `]}`
	)
	everybody := meta.Grant{Actions: meta.ActionGet, Prefix: "2026/", AnyHost: true}
	for name, tt := range map[string]struct {
		text, folder string
		shared       bool
		want         string
	}{
		"the first statement":            {folder: "2026/", shared: true, want: head + folder + end},
		"beside another one":             {text: head + ann + end, folder: "2026/", shared: true, want: head + ann + "," + folder + end},
		"the end beside a Deny":          {text: head + deny + "," + mc + end, folder: "2026/", want: head + deny + end},
		"again":                          {text: head + folder + end, folder: "2026/", shared: true, want: head + folder + end},
		"the end of the only statement":  {text: head + folder + end, folder: "2026/"},
		"the end beside other ones":      {text: `{"Id":"x","Statement":[` + ann + "," + folder + "," + whole + end, folder: "2026/", want: `{"Version":"2012-10-17","Id":"x","Statement":[` + ann + "," + whole + end},
		"the end for the whole bucket":   {text: head + folder + "," + whole + end, want: head + folder + end},
		"the end of what mc has written": {text: head + mc + end, folder: "2026/"},
		"mc's for another folder":        {text: head + mc + "," + strings.ReplaceAll(folder, "2026", "2025") + end, folder: "2025/", want: head + mc + end},
	} {
		edit := UnshareFolder
		if tt.shared {
			edit = ShareFolder
		}
		p, err := edit(meta.Bucket{Name: "b"}, []byte(tt.text), tt.folder)
		text, grants := p.Text, p.Grants
		if err != nil || string(text) != tt.want {
			t.Errorf("%s: %v\n%s\nwant\n%s", name, err, text, tt.want)
		}
		if tt.shared && !slices.Contains(grants, everybody) {
			t.Errorf("%s: nobody can read the folder: %v", name, grants)
		}
	}
	if _, err := UnshareFolder(meta.Bucket{Name: "b"}, []byte(head+both+end), "2026/"); storage.KindOf(err) != storage.KindConflict {
		t.Errorf("a statement about two folders: %v", err)
	}
}

func TestPolicyWithoutFolders(t *testing.T) {
	t.Parallel()
	const ann = `{"AWS":"user_ann"}`
	policy := func(principal, actions, resources, condition string) string {
		resources = strings.ReplaceAll(resources, `"b`, `"arn:aws:s3:::b`)
		return `{"Statement":{"Effect":"Allow","Principal":` + principal + `,"Action":[` + actions + `],"Resource":[` + resources + `]` + condition + `}}`
	}
	for text, want := range map[string][]meta.Grant{
		policy(ann, `"s3:*"`, `"b/team/*"`, ""):                                                                    nil,
		policy(ann, `"s3:PutObject"`, `"b/team/in/*","b/team/*.jpg","b/team/a"`, ""):                               nil,
		policy(`"*"`, `"s3:GetObject","s3:GetBucketLocation"`, `"b","b/team*"`, ""):                                nil,
		policy(`"*"`, `"s3:GetObject"`, `"b/team/*","b/teams/*","b/team"`, ""):                                     {{Actions: meta.ActionGet, Prefix: "teams/"}, {Actions: meta.ActionGet, Prefix: "team", Exact: true}},
		policy(ann, `"s3:GetObject"`, `"b/*"`, ""):                                                                 {{Account: "user_ann", Actions: meta.ActionGet}},
		policy(ann, `"s3:GetObject","s3:ListBucket"`, `"b","b/team/*"`, ""):                                        {{Account: "user_ann", Actions: meta.ActionList}},
		policy(ann, `"s3:ListBucket"`, `"b"`, `,"Condition":{"StringLike":{"s3:prefix":["team/*","team","x/*"]}}`): {{Account: "user_ann", Actions: meta.ActionList, Prefix: "x/"}},
	} {
		p, err := RevokeFolders(meta.Bucket{Name: "b"}, []byte(text), []string{"team/"})
		d, _ := parseStored(p.Text, "b")
		left, grants := p.Text, d.grants
		if err != nil || !slices.Equal(grants, want) || (left == nil) != (want == nil) {
			t.Errorf("%s\nbecomes %s\n%+v, %v", text, left, grants, err)
		}
	}
}
