package bins

import (
	"testing"

	"ringbin/node/internal/accountstest"
	"ringbin/node/internal/statetest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/limits"
	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

// rig is a service for records that fit into their CIDs, and logins with full access to two accounts.
type rig struct {
	*Service

	accounts        *accounts.Service
	owner, stranger accounts.Caller
}

func newRig(t *testing.T) rig {
	t.Helper()
	owners, st := accountstest.New(t)
	contents := content.New(st, owners, limits.New(st, nil, nil), nil, nil, content.Resources{UploadSlots: 8, RecordBytes: 64 << 20})
	return rig{
		Service:  New(st, contents, Cluster{}),
		accounts: owners,
		owner:    accountstest.LogIn(t, owners, "a", accounts.APIJSONBin),
		stranger: accountstest.LogIn(t, owners, "b", accounts.APIJSONBin),
	}
}

func (r rig) accessKey(t *testing.T, right string) accounts.Caller {
	t.Helper()
	key, err := r.accounts.CreateAccessKey(t.Context(), r.owner, right, []string{right})
	if err != nil {
		t.Fatal(err)
	}
	c, err := r.accounts.AuthenticateBin(t.Context(), "", key.Key)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestWhoChangesABin(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	ctx := t.Context()
	const refused, noMaster = "not_authorized", "auth_missing"

	for name, row := range map[string]struct {
		c                     accounts.Caller
		private, publicUpdate bool
		update, clear, remove string
	}{
		"the owner":             {r.owner, true, false, "", "", ""},
		"a key that updates":    {r.accessKey(t, meta.ScopeUpdate), true, false, "", noMaster, refused},
		"a key that deletes":    {r.accessKey(t, meta.ScopeDelete), true, false, refused, noMaster, ""},
		"a stranger":            {r.stranger, true, false, refused, "bin_not_found", refused},
		"a stranger, public":    {r.stranger, false, true, "", "bin_not_found", refused},
		"anonymous, public":     {accounts.Caller{}, false, true, "", noMaster, refused},
		"anonymous, private":    {accounts.Caller{}, true, true, "key_needed", noMaster, refused},
		"anonymous, turned off": {accounts.Caller{}, false, false, "key_needed", noMaster, refused},
	} {
		patch := meta.JSONBinPatch{PublicUpdate: &row.publicUpdate}
		statetest.MustRun(t, r.state, meta.SetSettings{Patch: meta.SettingsPatch{JSONBin: &patch}})
		b, err := r.CreateBin(ctx, r.owner, NewBin{Record: []byte("[1]"), Private: row.private})
		if err != nil {
			t.Fatal(err)
		}

		// Apply checks some of this again, which would hide a wrong predicate.
		if may := hasRight(row.c, b, meta.ScopeUpdate) || r.allowsPublicUpdate(b); may != (row.update == "") {
			t.Errorf("%s may update: %t", name, may)
		}
		statetest.ExpectCode(t, name+": update", statetest.ErrorOf(r.UpdateBin(ctx, row.c, b.ID, BinUpdate{Record: []byte("[2]")})), row.update)
		statetest.ExpectCode(t, name+": clear", statetest.ErrorOf(r.ClearVersions(ctx, row.c, b.ID, false, nil)), row.clear)
		statetest.ExpectCode(t, name+": publish", statetest.ErrorOf(r.SetBinPrivacy(ctx, row.c, b.ID, false, nil)), row.clear)
		statetest.ExpectCode(t, name+": delete", statetest.ErrorOf(r.DeleteBin(ctx, row.c, b.ID, nil)), row.remove)

		if claim := quotaClaimForUpdate(row.c, b); claim.Account != "a" || claim.Anonymous != (row.c.Account == "") {
			t.Errorf("%s is charged as %+v", name, claim)
		}
	}
}

func TestOtherOperationsCheckTheirCaller(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	ctx := t.Context()
	deletes := r.accessKey(t, meta.ScopeDelete)
	collection, err := r.CreateCollection(ctx, r.owner, "c")
	if err != nil {
		t.Fatal(err)
	}
	doc, err := r.CreateSchemaDoc(ctx, r.owner, "s", []byte("{}"))
	if err != nil {
		t.Fatal(err)
	}
	xl, err := state.Submit[meta.Bin](ctx, r.state, r.owner, meta.CreateBin{Account: "a", CID: doc.CID, XL: true})
	if err != nil {
		t.Fatal(err)
	}

	for name, row := range map[string]struct {
		err  error
		want string
	}{
		"own collection":       {statetest.ErrorOf(r.Collection(ctx, r.owner, collection.ID)), ""},
		"another's collection": {statetest.ErrorOf(r.Collection(ctx, r.stranger, collection.ID)), "collection_not_found"},
		"own schema":           {statetest.ErrorOf(r.SchemaDoc(ctx, r.owner, doc.ID)), ""},
		"another's schema":     {statetest.ErrorOf(r.SchemaDoc(ctx, r.stranger, doc.ID)), "schema_not_found"},
		"another's XL bin":     {statetest.ErrorOf(r.DeleteXL(ctx, r.stranger, xl.ID)), "xl_bin_not_found"},
		"XL bin as a bin":      {statetest.ErrorOf(r.DeleteBin(ctx, deletes, xl.ID, nil)), "bin_not_found"},
		"CreateBin":            {statetest.ErrorOf(r.CreateBin(ctx, deletes, NewBin{})), "not_authorized"},
		"BeginXL":              {statetest.ErrorOf(r.BeginXL(ctx, deletes)), "auth_missing"},
		"DeleteXL":             {statetest.ErrorOf(r.DeleteXL(ctx, deletes, xl.ID)), "auth_missing"},
		"Collections":          {statetest.ErrorOf(r.Collections(ctx, deletes)), "auth_missing"},
		"Collection":           {statetest.ErrorOf(r.Collection(ctx, deletes, collection.ID)), "auth_missing"},
		"CreateCollection":     {statetest.ErrorOf(r.CreateCollection(ctx, deletes, "c")), "auth_missing"},
		"DeleteCollection":     {statetest.ErrorOf(r.DeleteCollection(ctx, deletes, collection.ID)), "auth_missing"},
		"BinsOfCollection":     {statetest.ErrorOf(r.BinsOfCollection(ctx, deletes, CollectionBins{})), "auth_missing"},
		"SchemaDoc":            {statetest.ErrorOf(r.SchemaDoc(ctx, deletes, doc.ID)), "auth_missing"},
		"CreateSchemaDoc":      {statetest.ErrorOf(r.CreateSchemaDoc(ctx, deletes, "s", nil)), "auth_missing"},
		"a record":             {statetest.ErrorOf(r.BinRecord(ctx, BinVersion{Found: true, cid: doc.CID})), ""},
		"no record":            {statetest.ErrorOf(r.BinRecord(ctx, BinVersion{})), "version_not_found"},
		"record taken down":    {statetest.ErrorOf(r.BinRecord(ctx, BinVersion{Found: true, blocked: true})), "content_blocked"},
		"XL record taken down": {statetest.ErrorOf(r.XLRecord(ctx, BinVersion{Found: true, blocked: true})), "content_blocked"},
		"schema taken down":    {statetest.ErrorOf(r.Schema(ctx, meta.SchemaDoc{TakenDown: true})), "content_blocked"},
	} {
		statetest.ExpectCode(t, name, row.err, row.want)
	}
	statetest.ExpectCode(t, "own XL bin", statetest.ErrorOf(r.DeleteXL(ctx, r.owner, xl.ID)), "")
}
