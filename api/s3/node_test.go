package s3_test

import (
	"maps"
	"net/http"
	"strings"
	"testing"

	"ringbin/api/s3"
	"ringbin/node"
	"ringbin/testcluster/dialogue"
)

// TestDialogues runs each dialogue against a node. "make upgrade" runs it with the dialogues of released versions.
func TestDialogues(t *testing.T) {
	t.Parallel()
	operator := &dialogue.Dialect{ // only the operator's API is called with it, and tested elsewhere
		Rules: func(dialogue.Request, dialogue.Response) error { return nil }, IsForeign: func(dialogue.Request) bool { return true },
	}
	dialogues, _ := dialogue.LoadArchives(t)
	more, _ := dialogue.LoadFolder(t, "nodes")
	maps.Copy(dialogues, more)
	s3.RunDialogues(t, dialogues, func(t *testing.T) s3.Server {
		t.Helper()
		r := operator.NewFixture(t, func(c *node.Config) { c.S3Domain = s3.TestDomain })
		server := s3.Server{URL: "http://" + r.Node.Addresses().HTTP, Keys: map[string][2]string{}}
		r.Call(t, http.MethodPut, "/api/admin/s3/targets/thumbs", r.Node.AdminToken(), `{"url":"http://127.0.0.1/","accounts":[]}`) // it gets no events
		if _, setting, ok := strings.Cut(t.Name(), "/encryption_"); ok {
			r.Call(t, http.MethodPatch, "/api/admin/settings", r.Node.AdminToken(), `{"s3.encryption":"`+setting+`"}`)
		}
		for _, name := range []string{"OTHER", "KEY"} {
			made := r.Call(t, http.MethodPost, "/api/admin/accounts", r.Node.AdminToken(), `{"email":"`+name+`@example.com","name":"Test"}`)
			server.Account = made.JSONMember(t, "id")
			key := r.Call(t, http.MethodPost, "/api/admin/accounts/"+server.Account+"/apikeys", r.Node.AdminToken(), `{"name":"test","api":"s3"}`)
			server.Keys[name] = [2]string{key.JSONMember(t, "id"), key.JSONMember(t, "key")}
		}
		return server
	})
}
