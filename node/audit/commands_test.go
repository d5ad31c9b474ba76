package audit

import (
	"strings"
	"testing"

	"ringbin/storage/meta"
)

func TestEachChangeOfAccessIsATarget(t *testing.T) {
	t.Parallel()
	transferred := meta.Result{Value: meta.Bucket{Transfer: &meta.Transfer{From: "ann"}}}
	for want, cmd := range map[string]meta.Command{
		"members bob write, members group:design none": meta.SetMembers{Bucket: "b", Members: []meta.Member{{Account: "bob", Role: meta.Writer}, {Group: "design"}}},
		"eve none, bob member":                         meta.ChangeGroup{Name: "design", Add: []string{"bob"}, Remove: []string{"eve"}},
		"owner bob owner, owner ann none":              meta.TransferBucket{Name: "b", To: "bob"},
		"acl * none":                                   meta.UpdateBucket{Name: "b", Public: new(false)},
		"acl * read":                                   meta.UpdateObject{Bucket: "b", Key: "k", Access: new(meta.AccessPublic)},
		"lifecycle":                                    meta.UpdateBucket{Name: "b", Rules: &[]meta.ExpiryRule{}},
		"events":                                       meta.SetBucketText{Bucket: "b", Kind: meta.TextEvents},
	} {
		_, trail := WithTrail(t.Context(), true)
		trail.AddCommand(cmd, transferred, nil)
		targets, _ := trail.TakeTargets()

		var got []string
		for _, target := range targets {
			got = append(got, strings.TrimSpace(target.Setting+" "+target.Principal+" "+target.Access))
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%T: %q, want %s", cmd, got, want)
		}
	}
}
