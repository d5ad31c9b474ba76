package transfer

import (
	"fmt"
	"strings"
	"testing"

	s3api "ringbin/api/s3"
	"ringbin/storage/meta"
)

func newSourceSettings(name, text string) *sourceSettings {
	return &sourceSettings{original: map[string]string{name: text}, want: map[string]string{name: text}, dropped: map[string]string{}}
}

func TestReduceEntries(t *testing.T) {
	t.Parallel()
	tag := func(key string) string { return "<Tag><Key>" + key + "</Key><Value>v</Value></Tag>" }
	queue := func(target, events string) string {
		return "<QueueConfiguration><Queue>arn:minio:sqs::" + target + ":webhook</Queue>" + events + "</QueueConfiguration>"
	}
	const created, accessed = "<Event>s3:ObjectCreated:*</Event>", "<Event>s3:ObjectAccessed:*</Event>"
	notification := "<NotificationConfiguration>%s" + queue("hook", created) + "</NotificationConfiguration>"
	for _, test := range []struct{ name, document, entry, dropped string }{
		{"tagging", "<Tagging><TagSet>%s" + tag("team") + "</TagSet></Tagging>", tag("aws:stack"), `the Tag "aws:stack"`},
		{"notification", "<NotificationConfiguration>" + queue("hook", "%s"+created) + "</NotificationConfiguration>", accessed, "ObjectAccessed"},
		{"notification", notification, queue("other", created), "ringbin s3 target add"},
		{"notification", notification, "<EventBridgeConfiguration/>", "EventBridge"},
		{
			"cors", "<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin>%s<AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>",
			"<AllowedMethod>PATCH</AllowedMethod>", "AllowedMethod",
		},
	} {
		s, cluster := newSourceSettings(test.name, fmt.Sprintf(test.document, test.entry)), s3api.ImportLimits{Level: meta.Level6, Targets: []string{"hook"}}
		s.reduceEntries(test.name, func(text string) error { return cluster.CheckSetting(test.name, text) })
		if s.want[test.name] != fmt.Sprintf(test.document, "") || !strings.Contains(s.dropped[test.name], test.dropped) {
			t.Errorf("%s: kept %s, dropped %q", test.entry, s.want[test.name], s.dropped[test.name])
		}
	}
}

func TestBlockIsReadInAnySpelling(t *testing.T) {
	t.Parallel()
	for inside, want := range map[string]bool{
		"<IgnorePublicAcls>\n TRUE\n</IgnorePublicAcls>":     true,
		`<IgnorePublicAcls xmlns="s3">1</IgnorePublicAcls>`:  true,
		"<IgnorePublicAcls>perhaps</IgnorePublicAcls>":       true,
		"<!-- <IgnorePublicAcls>true</IgnorePublicAcls> -->": false,
	} {
		all := map[string]string{"publicAccessBlock": "<PublicAccessBlockConfiguration>" + inside + "</PublicAccessBlockConfiguration>"}
		if got := blocks(all, meta.IgnorePublicACLs); got != want {
			t.Errorf("%s: ignores ACLs: %t", inside, got)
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
		s.reduceEntries("lifecycle", func(text string) error { return s3api.ImportLimits{UploadDays: 7}.CheckSetting("lifecycle", text) })
		days := append(parsedSetting(s.want, "lifecycle").Rules, meta.ExpiryRule{})[0].Days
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
