package operator

import (
	"strings"
	"testing"

	"ringbin/node/service/operations"
	"ringbin/storage/audited"
	"ringbin/storage/meta"
)

// withBrackets returns a sentence in which each link is in brackets.
func withBrackets(s sentence) string {
	var text strings.Builder
	for _, p := range s {
		if p.Link != "" {
			p.Text = "[" + p.Text + "]"
		}
		text.WriteString(p.Text)
	}
	return strings.ReplaceAll(text.String(), "\u00a0", " ")
}

func TestEventsReadAsSentences(t *testing.T) {
	t.Parallel()
	names := map[string]string{"user_A": "Ann", "user_B": "%s Ben", "team": "team", "f00d": "n2", "n2": "n2", "e": "e"}
	n := narrator{lookUp: func(_ audited.Kind, id string) (string, error) { return names[id], nil }}
	check := func(a meta.Activity, want string) {
		t.Helper()
		if got := withBrackets(n.describe(operations.Event{Activity: a}).Sentence); got != want {
			t.Errorf("%+v:\n got %s\nwant %s", a, got, want)
		}
	}

	for _, tt := range [][2]string{
		{`create key key_1 scopes="read,write" account="user_A" name="a\"; delete bucket b"`, `The operator created the key “a"; delete bucket b” for [Ann] (scopes: read, write)`},
		{`revoke key key_1 account="user_X" name=""`, `The operator revoked a key for a deleted account (user_X)`},
		{`import key AKIA1 account="user_A" suspended=true`, `The operator imported the key AKIA1 for [Ann] as suspended`},
		{`create key payment_token:shop`, `The operator created the payment token “shop”`},
		{`create account user_X email="x@example.com"`, `The operator created the account x@example.com`},
		{`Olga: Ops: create account user_A email=""; create login link account="user_A"`, `Olga: Ops created the account [Ann] and created a login link for [Ann]`},
		{`update account user_B disabled=true admin=true quota_bytes=1024`, `The operator disabled [%s Ben], made [%s Ben] an administrator and set the quota of [%s Ben] to 1 KiB`},
		{`update bucket team quota_bytes=0`, `The operator removed the quota of the bucket [team]`},
		{`update bucket team members="user_A:write,staff:none"`, `The operator gave [Ann] write access to the bucket [team] and removed the group staff from the bucket [team]`},
		{`delete bucket gone`, `The operator deleted the bucket gone`},
		{`update group staff add="user_A,user_B" remove="user_A"`, `The operator added [Ann] and [%s Ben] to the group staff and removed [Ann] from the group staff`},
		{`update group staff add="user_A,use...`, `The operator added [Ann] to the group staff and made more changes than the log has recorded`},
		{`update member f00d leaving=true`, `The operator started to drain the node [n2]`},
		{`update rebalancing paused=false`, `The operator resumed rebalancing`},
		{`delete handover`, `The operator canceled the handover`},
		{`delete event_target hook`, `The operator deleted the event target hook`},
		{`Olga: POST /api/admin/accounts/user_A/items`, `Olga imported items for [Ann]`},
		{`POST /api/admin/newer`, `The operator sent the request POST /api/admin/newer`},
		{`update account user_A name="cut...`, `The operator made a change: update account user_A name="cut...`},
		{`a newer format`, `The operator made a change: a newer format`},
	} {
		check(meta.Activity{Kind: meta.ActivityChange, Text: tt[0]}, tt[1])
	}

	check(meta.Activity{Kind: meta.ActivityDriveOut, Subject: "e"}, "A drive of [e] is out of service")
	check(meta.Activity{Kind: meta.ActivityAway, Subject: "removed"}, "removed stopped answering")
	check(meta.Activity{Kind: meta.ActivityLeader}, "A new node leads the cluster now")
	check(meta.Activity{Kind: meta.ActivityDeposit, Subject: "user_A", Amount: 1250}, "$12.50 was deposited for [Ann]")
	check(meta.Activity{Kind: meta.ActivityAccountDeleting, Subject: "user_A", Text: "a@example.com"}, "The account [Ann] was scheduled for deletion")
	check(meta.Activity{Kind: meta.ActivityAccountDeleted, Subject: "user_X", Text: "x@example.com"}, "The account x@example.com was deleted")
}
