package content

import (
	"bytes"
	"context"
	"fmt"
	"testing"

	"ringbin/node/internal/accountstest"
	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/limits"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

var ann = accounts.Caller{Account: "a"}

// newService returns a service whose only owner node confirms any content. The account of ann has 100 cents.
func newService(t *testing.T) *Service {
	t.Helper()
	owners, st := accountstest.New(t)
	ring := storage.Ring{Version: 1, R: 1, W: 1, Nodes: []storage.RingNode{{ID: "owner", Incarnation: 1, Capacity: 1}}}
	for range storage.Partitions {
		ring.Owners = append(ring.Owners, []uint16{0})
	}
	statetest.MustRun(t, st, meta.PutNode{Node: meta.Node{ID: "owner", Name: "owner", Incarnation: 1, Capacity: 1, Level: meta.LevelNewest}})
	statetest.MustRun(t, st, meta.SetRing{Ring: ring})
	statetest.MustRun(t, st, meta.Deposit{EntryID: "deposit", Account: "a", AmountCents: 100, Reference: "r"})

	confirm := func(_ context.Context, id storage.NodeID, cid storage.CID) (storage.Receipt, bool, error) {
		return storage.Receipt{
			Node: id, Incarnation: 1, CID: cid, Time: st.Applied.Times().Running, Generation: st.Applied.AppliedIndex(),
		}, true, nil
	}
	s := New(st, owners, limits.New(st, nil, nil), nil, confirm, Resources{UploadSlots: 8, RecordBytes: 1 << 20})
	s.findLost = func(context.Context, []storage.CID) (map[storage.CID][]storage.NodeID, error) {
		return Unreadable{}, nil
	}
	return s
}

// blobOf returns the CID of 10,000 equal bytes.
func blobOf(b byte) storage.CID { return storage.SumCID(bytes.Repeat([]byte{b}, 10_000)) }

// upload records an upload of ann for 30 days.
func upload(t *testing.T, s *Service, cid storage.CID) meta.Reference {
	t.Helper()
	statetest.MustRun(t, s.state, meta.CommitUpload{
		Account: "a", CID: cid, Days: 30, ContentType: "text/plain", EntryID: fmt.Sprint("e", s.state.Applied.AppliedIndex()),
		Receipts: s.CollectReceipts(t.Context(), cid),
	})
	ref, err := s.Retention().Upload(t.Context(), ann, cid)
	if err != nil {
		t.Fatal(err)
	}
	return ref
}

func TestWhatIsServed(t *testing.T) {
	t.Parallel()
	s := newService(t)
	live := upload(t, s, blobOf(1))
	deleted := upload(t, s, blobOf(2)).CID
	statetest.MustRun(t, s.state, meta.DeleteReference{Account: "a", CID: deleted})
	reported := upload(t, s, blobOf(3)).CID
	statetest.Hide(t, s.state, meta.Item{Kind: meta.ItemContent, ID: reported.String()})
	blocked := storage.SumCID([]byte("blocked"))
	statetest.MustRun(t, s.state, meta.BlockContent{CID: blocked, Block: true, Reason: "spam"})
	pasted := blobOf(4)
	statetest.MustRun(t, s.state, meta.CreatePaste{
		ID: "Private1", Account: "a", CID: pasted, Filename: "f", Extension: "txt", MediaType: "text/plain",
		Private: true, Created: s.state.Now(), Receipts: s.CollectReceipts(t.Context(), pasted),
	})
	now := s.state.Now()
	deadline := live.Expires + deadlineZone.Milliseconds()

	for name, row := range map[string]struct {
		cid  storage.CID
		now  int64
		want bool
	}{
		"live":                   {live.CID, now, true},
		"the clock may be ahead": {live.CID, deadline - 1, true},
		"expired":                {live.CID, deadline, false},
		"unknown":                {blobOf(0), now, false},
		"deleted":                {deleted, now, false},
		"reported":               {reported, now, false},
		"only in a paste":        {pasted, now, false},
		"inline":                 {storage.SumCID([]byte("x")), now, true},
		"inline, taken down":     {blocked, now, false},
	} {
		s.state.Now = func() int64 { return row.now }
		if got, err := s.Exists(t.Context(), row.cid); err != nil || got != row.want {
			t.Errorf("%s: %t, %v", name, got, err)
		}
	}

	s.state.AwaitWithdrawals = func(context.Context) error { return state.NoLeaderError("test", nil) }
	statetest.ExpectCode(t, "a node that may lack a deletion", statetest.ErrorOf(s.Exists(t.Context(), live.CID)), "no_leader")
}

func TestOperationsCheckTheirCaller(t *testing.T) {
	t.Parallel()
	s := newService(t)
	ctx := t.Context()
	cid := upload(t, s, blobOf(1)).CID
	c := accountstest.LogIn(t, s.accounts, "a", accounts.APIPaste69)

	for name, row := range map[string]struct {
		err  error
		want string
	}{
		"Begin":        {statetest.ErrorOf(s.Begin(ctx, c, Upload{})), "scope_missing"},
		"Extend":       {statetest.ErrorOf3(s.Retention().Extend(ctx, c, Extension{CID: cid, Days: 30})), "scope_missing"},
		"Delete":       {statetest.ErrorOf3(s.Delete(ctx, c, cid, nil)), "scope_missing"},
		"References":   {statetest.ErrorOf(s.References(ctx, c, 1, "")), "scope_missing"},
		"Files":        {statetest.ErrorOf(s.Retention().Files(ctx, c, meta.UploadQuery{Limit: 1})), "scope_missing"},
		"ByExpiry":     {statetest.ErrorOf(s.Retention().ByExpiry(ctx, c, meta.UploadQuery{})), "scope_missing"},
		"Upload":       {statetest.ErrorOf(s.Retention().Upload(ctx, c, cid)), "scope_missing"},
		"SetRenewal":   {statetest.ErrorOf(s.Retention().SetRenewal(ctx, c, cid, 30)), "scope_missing"},
		"BlockContent": {statetest.ErrorOf(s.BlockContent(ctx, c, cid, "", true, "")), "auth_invalid"},
		"Takedowns":    {statetest.ErrorOf(s.Takedowns(ctx, c, 1, "")), "auth_invalid"},
		"Refill":       {s.Refill(ctx, c, cid, nil), "auth_invalid"},
	} {
		statetest.ExpectCode(t, name, row.err, row.want)
	}
}
