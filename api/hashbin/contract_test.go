package hashbin_test

import (
	"slices"
	"strings"
	"testing"

	"ringbin/api/hashbin"
	"ringbin/node"
)

func TestDocument(t *testing.T) {
	t.Parallel()
	optional := []string{
		"Entry.cid", "Cluster.last_backup", "Credential.buckets", "Member.silent_since", "Member.replace", "Member.certificate_ends", "Member.backup_read",
		"Item.filename", "Item.more_filenames", "Upload.filename", "Upload.former_cid", "UploadSecondForm.filename", "UploadSecondForm.former_cid",
		"EventTarget.paused",
	}
	for member := range dialect.Contract(t).Components.Schemas["MovedItem"].Value.Properties {
		optional = append(optional, "MovedItem."+member) // each kind has other members
	}
	dialect.CheckDocument(t, optional...)
}

func TestRoutesAndDocumentAgree(t *testing.T) {
	t.Parallel()
	routes := hashbin.New(&node.Service{}).Routes()
	dialect.CheckRoutes(t, routes)
	operator := hashbin.NewOperator(&node.Service{}).Routes()
	for _, r := range operator {
		if !slices.Contains(routes, r) || !strings.HasPrefix(r.Pattern, "/api/admin/") {
			t.Errorf("%s %s is on the admin port", r.Method, r.Pattern)
		}
	}
}
