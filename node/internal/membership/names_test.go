package membership

import (
	"log/slog"
	"strings"
	"testing"

	"ringbin/cluster"
	"ringbin/node/httpserver"
	"ringbin/node/internal/addresses"
	"ringbin/node/internal/faults"
	"ringbin/node/internal/viewtest"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

func TestMadeNames(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, rpc string
		unnamed   bool
	}{
		{"box-8081", "10.0.0.1:8081", true},
		{"box-8081-2", "10.0.0.1:8081", true},
		{"box-8081-12", "[::1]:8081", true},
		{"my-box-8081", "10.0.0.1:8081", true},
		{"box-8081", "10.0.0.1:9081", false},
		{"box-8081-1", "10.0.0.1:8081", false},
		{"box-8081-02", "10.0.0.1:8081", false},
		{"box-8081-x", "10.0.0.1:8081", false},
		{"box-80812", "10.0.0.1:8081", false},
		{"-8081", "10.0.0.1:8081", false},
		{"box", "10.0.0.1:8081", false},
		{"box", "", true}, // without an RPC address the name counts as generated
	} {
		if got := HasDefaultName(meta.Node{Name: c.name, RPC: c.rpc}); got != c.unnamed {
			t.Errorf("%s at %s counts as unnamed: %t", c.name, c.rpc, got)
		}
	}
	members := []meta.Node{{Name: "box-8081"}, {Name: "box-8081-3"}, {Name: "box-8081-2"}}
	if got := UnusedName("box-8081", members); got != "box-8081-4" {
		t.Errorf("the next free name is %s", got)
	}
	if got := UnusedName("other-8081", members); got != "other-8081" {
		t.Errorf("a free name became %s", got)
	}
}

func TestFindMember(t *testing.T) {
	t.Parallel()
	members := []meta.Node{{ID: "x1", Name: "a"}, {ID: "x2", Name: "b"}, {ID: "x3", Name: "b"}, {ID: "a", Name: "c"}}
	for _, c := range []struct{ ref, id, code string }{
		{"x2", "x2", ""}, {"a", "a", ""}, {"c", "a", ""}, {"b", "", codeNameAmbiguous}, {"nobody", "", errcode.NoSuchMember}, {"", "", errcode.NoSuchMember},
	} {
		m, err := FindMember("test", members, c.ref)
		e, _ := err.(*storage.Error) //nolint:errorlint // made by the function itself
		if string(m.ID) != c.id || (e == nil) != (c.code == "") || e != nil && e.Code != c.code {
			t.Errorf("%q: %s, %v", c.ref, m.ID, err)
		}
		if c.code == codeNameAmbiguous && !strings.Contains(e.Text, "x2, x3") {
			t.Errorf("%q does not list the ids: %s", c.ref, e.Text)
		}
	}
}

func TestReplaceCommand(t *testing.T) {
	t.Parallel()
	members := []meta.Node{
		{ID: "x1", Name: "box-8081", RPC: "h:8081"},
		{ID: "x2", Name: "it's b", RPC: "h:8081"},
		{ID: "x3", Name: "c", RPC: "h:8081"},
		{ID: "x4", Name: "c", RPC: "h:8081"},
		{ID: "x5", Name: "d", RPC: "h:8081"},
	}
	for i, want := range []string{"--replace box-8081 --join", `--replace 'it'\''s b' --name 'it'\''s b' --join`, "--replace x3 --join", "--replace x4 --join", "--replace d --name d --join"} {
		if got := ReplacementShellCommand(members[i], members, []string{"a:1", "b:2"}, false); !strings.HasPrefix(got, "ringbin serve "+want+" a:1,b:2 ") {
			t.Errorf("%s: %s", members[i].ID, got)
		}
	}
}

func TestRestartKeepsANumberedNameSilently(t *testing.T) {
	t.Parallel()
	v, st := viewtest.New(t)
	trust := viewtest.Trust(t, cluster.NewSecret())
	identity, err := trust.IssueIdentity(v.SelfID())
	viewtest.Must(t, err)
	book := addresses.New(t.Context(), addresses.Options{
		View: v, Config: addresses.Config{Network: httpserver.System{}},
		Trust: trust, Identity: identity, Listeners: viewtest.Listen(t), Faults: faults.New(v.Logger, nil),
	})
	numbered := defaultName(book.Advertised().RPC) + "-2"
	viewtest.PutMember(t, st, meta.Node{ID: v.SelfID(), Name: numbered})

	// This is the node's state after a restart without --name.
	var log strings.Builder
	v.Logger = slog.New(slog.NewTextHandler(&log, nil))
	restarted := New(Options{View: v, Addresses: book})
	restarted.resolveNameConflict()
	if restarted.NodeName() != numbered || log.Len() > 0 {
		t.Errorf("the name is %s, want %s without a log line: %s", restarted.NodeName(), numbered, &log)
	}
}
