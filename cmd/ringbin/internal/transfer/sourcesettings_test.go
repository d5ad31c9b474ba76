package transfer

import (
	"fmt"
	"strings"
	"testing"

	s3api "ringbin/api/s3"
	"ringbin/storage/meta"
)

func newSourceSettings(name, text string) *sourceSettings {
	return &sourceSettings{want: map[string]string{name: text}, dropped: map[string]string{}}
}

func TestReducePolicy(t *testing.T) {
	t.Parallel()
	statement := func(effect, principal, action, more string) string {
		return fmt.Sprintf(`{"Effect":%q,"Principal":%s,"Action":%s,"Resource":"arn:aws:s3:::pics/*"%s}`, effect, principal, action, more)
	}
	const get = `"s3:GetObject"`
	reads := statement("Allow", `"*"`, get, "")
	for name, test := range map[string]struct {
		statements         string
		public, restricted bool
		dropped            string
	}{
		"download":      {reads, true, false, ""},
		"upload too":    {statement("Allow", `{"AWS":["*"]}`, `["s3:PutObject","s3:GetObject"]`, ""), true, false, "does not allow s3:PutObject here"},
		"a user":        {statement("Allow", `{"AWS":["alice"]}`, get, ""), false, false, "is not an account of this cluster"},
		"a user too":    {reads + "," + statement("Allow", `{"AWS":"arn:aws:iam::1:user/bob"}`, `"s3:DeleteObject"`, ""), true, false, "s3:DeleteObject"},
		"deny":          {reads + "," + statement("Deny", `"*"`, get, ""), false, true, "stays private"},
		"a condition":   {statement("Allow", `"*"`, get, `,"Condition":{"IpAddress":{"aws:SourceIp":"192.0.2.0/24"}}`), false, true, "Condition"},
		"NotAction":     {`{"Effect":"Allow","Principal":"*","NotAction":"s3:PutObject","Resource":"arn:aws:s3:::pics/*"}`, false, true, "NotAction"},
		"not an object": {`7`, false, true, "stays private"},
	} {
		text := `{"Version":"2012-10-17","Statement":[` + test.statements + `]}`
		s := newSourceSettings("policy", text)
		s.reducePolicy("pics")
		grants, _ := s3api.ParsePolicy([]byte(s.want["policy"]), "pics")
		public := meta.Bucket{Grants: grants}.Allows("", meta.ActionGet, "a")
		if public != test.public || s.restricted != test.restricted || !strings.Contains(s.dropped["policy"], test.dropped) {
			t.Errorf("%s: public %t, restricted %t, dropped %q", name, public, s.restricted, s.dropped["policy"])
		}
		if test.dropped == "" && (s.want["policy"] != text || len(s.dropped) > 0) {
			t.Errorf("%s: the policy is now %s: %v", name, s.want["policy"], s.dropped)
		}
	}
}

func TestReduceLifecycle(t *testing.T) {
	t.Parallel()
	const expires = "<Expiration><Days>9</Days></Expiration>"
	for rule, want := range map[string]struct {
		days    int64
		dropped string
	}{
		expires: {9, ""},
		expires + "<Transition><Days>1</Days><StorageClass>GLACIER</StorageClass></Transition>":                                    {9, "Transition"},
		expires + "<AbortIncompleteMultipartUpload><DaysAfterInitiation>30</DaysAfterInitiation></AbortIncompleteMultipartUpload>": {9, "at most 7"},
		expires + "<Tag><Key>a</Key><Value>b</Value></Tag>":                                                                        {0, "Tag"}, // without the condition it would delete more
		"<Expiration><Days>9</Days><ExpiredObjectAllVersions>true</ExpiredObjectAllVersions></Expiration>":                         {0, "ExpiredObjectAllVersions"},
	} {
		s := newSourceSettings("lifecycle", "<LifecycleConfiguration>\n <Rule><ID>r</ID><Filter/><Status>Enabled</Status>"+rule+"</Rule>\n</LifecycleConfiguration>")
		s.reduceLifecycle(t.Context(), s3api.ImportLimits{UploadDays: 7})
		days := append(s.rules, meta.ExpiryRule{})[0].Days
		if dropped := s.dropped["lifecycle"]; days != want.days || !strings.Contains(dropped, want.dropped) || (dropped == "") != (want.dropped == "") {
			t.Errorf("%s: %d days, dropped %q", rule, days, dropped)
		}
	}
}

// TestPublicBucketACL: on Amazon S3 it allows listing, whereas here it would publish every object.
func TestPublicBucketACL(t *testing.T) {
	t.Parallel()
	for isRingbin, want := range map[bool]string{true: publicRead, false: ""} {
		s := newSourceSettings("acl", `<AccessControlPolicy><Owner><ID>1</ID></Owner><AccessControlList><Grant><Grantee>`+
			`<URI>http://acs.amazonaws.com/groups/global/AllUsers</URI></Grantee><Permission>READ</Permission></Grant></AccessControlList></AccessControlPolicy>`)
		s.isRingbin = isRingbin
		if s.reduceACL(); s.want["acl"] != want || (s.dropped["acl"] == "") != isRingbin {
			t.Errorf("from ringbin %t: %q, dropped %q", isRingbin, s.want["acl"], s.dropped["acl"])
		}
	}
}

func TestSettingDigest(t *testing.T) {
	t.Parallel()
	for texts, equal := range map[[2]string]bool{
		{`{"A":["x","y"],"B":1}`, `{"B":1, "A":["y","x"]}`}:                                                true,
		{`{"A":["x","y"]}`, `{"A":["x y"]}`}:                                                               false,
		{`<C xmlns="n"> <A>1</A><B>2</B></C>`, `<C><B>2</B><A>1</A></C>`}:                                  true,
		{`<S><Tag><K>a</K></Tag><Tag><K>b</K></Tag></S>`, `<S><Tag><K>b</K></Tag><Tag><K>a</K></Tag></S>`}: true,
		{`<C><Rule>1</Rule><Rule>2</Rule></C>`, `<C><Rule>2</Rule><Rule>1</Rule></C>`}:                     false,
	} {
		if got := settingDigest(texts[0]) == settingDigest(texts[1]); got != equal {
			t.Errorf("%q: equal is %t", texts, got)
		}
	}
}
