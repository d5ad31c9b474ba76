package node_test

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"ringbin/node"
	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/node/service/bins"
	"ringbin/node/service/content"
	"ringbin/node/service/notes"
	"ringbin/node/service/pastes"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// unread is a body that nobody may read.
type unread struct{ t *testing.T }

func (u unread) Read([]byte) (int, error) {
	u.t.Error("the body is read")
	return 0, errors.New("unread")
}

// TestFullQuotaStoresNothing tries each way to store content in an account, or
// anonymously, that has no room for it. No owner may get its bytes. Where the client
// declares the size, the body may not be read.
func TestFullQuotaStoresNothing(t *testing.T) {
	t.Parallel()
	r := openPasteRig(t)
	s, ctx := r.s, t.Context()
	small, big := []byte(strings.Repeat("s", 1000)), []byte(strings.Repeat("b", 4000))
	cid := storage.SumCID(big)
	bin, token := r.bins(t), r.a
	if _, err := s.Operations.SetSettings(ctx, r.op, meta.SettingsPatch{
		AnonymousQuotaBytes: new(int64(3000)), FreeQuotaBytes: new(int64(3000)), PriceCentsPerGiB: new(int64(0)),
	}); err != nil {
		t.Fatal(err)
	}
	doc, err := s.Bins.CreateSchemaDoc(ctx, bin, "d", small)
	if err != nil {
		t.Fatal(err)
	}
	made, err := s.Bins.CreateBin(ctx, bin, bins.NewBin{Record: small})
	if err != nil {
		t.Fatal(err)
	}
	note, err := s.Notes.CreateNote(ctx, token, notes.NewNote{Content: small, Language: "go"})
	if err != nil {
		t.Fatal(err)
	}
	before := r.node.StoreStats().Blobs
	paste := func(c accounts.Caller, body io.Reader, length int64) error {
		_, _, err := createPaste(t, s, c, body, length, pastes.NewPaste{})
		return err
	}
	upload := func(u content.Upload, body io.Reader) error {
		_, _, err := s.Content.Put(ctx, token, u, body, "")
		return err
	}
	for name, try := range map[string]func() error{
		"anonymous paste":             func() error { return paste(accounts.Caller{}, bytes.NewReader(big), -1) },
		"anonymous paste, declared":   func() error { return paste(accounts.Caller{}, unread{t}, int64(len(big))) },
		"paste with a key":            func() error { return paste(r.b, bytes.NewReader(big), -1) },
		"paste with a key, declared":  func() error { return paste(r.b, unread{t}, int64(len(big))) },
		"upload":                      func() error { return upload(content.Upload{Days: 30, ContentLength: -1}, bytes.NewReader(big)) },
		"upload, declared":            func() error { return upload(content.Upload{Days: 30, ContentLength: 4000}, unread{t}) },
		"upload under its CID":        func() error { return upload(content.Upload{Days: 30, CID: &cid, ContentLength: -1}, unread{t}) },
		"upload, its days come later": func() error { return upload(content.Upload{CID: &cid, ContentLength: -1}, unread{t}) },
		"note": func() error {
			_, err := s.Notes.CreateNote(ctx, r.b, notes.NewNote{Content: big, Language: "go"})
			return err
		},
		"edited note": func() error {
			_, err := s.Notes.EditNote(ctx, token, note.Hash, notes.NoteEdit{Content: &big})
			return err
		},
		"bin": func() error {
			_, err := s.Bins.CreateBin(ctx, bin, bins.NewBin{Record: big})
			return err
		},
		"new version of a bin": func() error {
			_, err := s.Bins.UpdateBin(ctx, accounts.Caller{}, made.ID, bins.BinUpdate{Record: big})
			return err
		},
		"XL bin": func() error {
			in, err := s.Bins.BeginXL(ctx, bin)
			if err != nil {
				return err
			}
			defer in.Close()
			if err := in.Read(ctx, bytes.NewReader(big), 1<<20); err != nil {
				return err
			}
			_, err = in.Commit(ctx, "", true)
			return err
		},
		"schema doc": func() error {
			_, err := s.Bins.CreateSchemaDoc(ctx, bin, "e", big)
			return err
		},
		"another schema": func() error {
			_, err := s.Bins.UpdateSchemaDoc(ctx, bin, doc.ID, big, nil)
			return err
		},
	} {
		err := try()
		e, _ := errors.AsType[*storage.Error](err)
		if e == nil || e.Kind != storage.KindFull || e.Code != "insufficient_storage" || e.Text == "" {
			t.Errorf("%s: %v", name, err)
		}
	}
	if after := r.node.StoreStats().Blobs; after != before {
		t.Errorf("%d blobs were stored", after-before)
	}
	// What replaces content of the same size needs no room.
	if _, err := s.Notes.EditNote(ctx, token, note.Hash, notes.NoteEdit{Content: new([]byte(strings.Repeat("t", 900)))}); err != nil {
		t.Error(err)
	}
}

// bins returns a caller with the master key of a new account.
func (r *pasteRig) bins(t *testing.T) accounts.Caller {
	t.Helper()
	rig := &binRig{t: t, nodes: []*node.Node{r.node}, op: r.op}
	_, rig.master = rig.newAccount("bins@example.com")
	return rig.caller(0)
}

// TestAddressHasDailyBytes checks that clients without a key share the allowance of
// their address, and that those with a key do not need one.
func TestAddressHasDailyBytes(t *testing.T) {
	t.Parallel()
	r := openPasteRig(t)
	if _, err := r.s.Operations.SetSettings(t.Context(), r.op, meta.SettingsPatch{AnonymousDailyBytes: new(int64(5000))}); err != nil {
		t.Fatal(err)
	}
	paste := func(c accounts.Caller, from, seed string) error {
		ctx, body := fairshare.WithTenant(t.Context(), fairshare.AccountTenant(from)), strings.NewReader(strings.Repeat(seed, 3000))
		in, err := r.s.Pastes.Begin(ctx, c, pastes.Announcement{ContentLength: 3000})
		if err != nil {
			return err
		}
		defer in.Close()
		if err := in.Read(ctx, body); err != nil {
			return err
		}
		_, _, err = in.Commit(ctx, pastes.NewPaste{})
		return err
	}
	code(t, "the first", paste(accounts.Caller{}, "192.0.2.1", "a"), "")
	code(t, "the second", paste(accounts.Caller{}, "192.0.2.1", "b"), "rate_limited")
	code(t, "from elsewhere", paste(accounts.Caller{}, "192.0.2.2", "b"), "")
	code(t, "with a key", paste(r.a, "192.0.2.1", "c"), "")
}
