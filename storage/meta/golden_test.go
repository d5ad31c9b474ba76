package meta

import (
	"bytes"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/table"
)

// updateGolden writes golden files that do not exist yet. Other versions of this
// program wrote the existing ones. A test that finds a difference has found a
// break of the log format.
var updateGolden = flag.Bool("update", false, "write the golden files that are missing")

// golden compares bytes with the golden file of a name.
func golden(t *testing.T, name string, got []byte) []byte {
	t.Helper()
	path := filepath.Join("testdata", "golden", name+".hex")
	text, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) && *updateGolden {
		text = []byte(inLines(hex.EncodeToString(got)))
		err = os.WriteFile(path, text, 0o600)
	}
	if errors.Is(err, os.ErrNotExist) {
		t.Fatalf("%s is missing; go test ./storage/meta -run Golden -update writes it", path)
	}
	if err != nil {
		t.Fatal(err)
	}
	want, err := hex.DecodeString(strings.ReplaceAll(string(text), "\n", ""))
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("%s is\n%x\nand was\n%x", name, got, want)
	}
	return want
}

func inLines(s string) string {
	var b strings.Builder
	for len(s) > 96 {
		b.WriteString(s[:96] + "\n")
		s = s[96:]
	}
	return b.String() + s + "\n"
}

func goldenHeader() Header {
	h := Header{
		NotAfter: testStart + minute, Actor: Actor{Account: "acc_1", Key: "key_1"},
		Idem: &Idempotency{Scope: "acc_1"},
	}
	for i := range 32 {
		if i < len(h.ID) {
			h.ID[i] = byte(i + 1)
		}
		h.Idem.Key[i], h.Idem.Fingerprint[i] = byte(0x40+i), byte(0x80+i)
	}
	return h
}

// goldenCommands returns all commands with all their fields set.
func goldenCommands() []Command {
	cid := sized(1<<20, 0xab)
	var hash [32]byte
	copy(hash[:], bytes.Repeat([]byte{0xcd}, 32))
	ring := storage.Ring{
		Version: 8, R: 2, W: 2,
		Nodes: []storage.RingNode{
			{ID: "n1", Incarnation: 1, Zone: "a", Capacity: 100}, {ID: "n2", Incarnation: 300, Zone: "b", Capacity: 70000},
		},
		Owners: [][]uint16{{0, 1}, {1, 0}}, // a ring of two partitions, since only its form matters here
	}
	return []Command{
		Tick{},
		BeginResumable{ID: "upload1", Terms: goldenResumableTerms()},
		AppendPiece{Upload: "upload1", Offset: 300, CID: &cid, Receipts: goldenLateReceipts(), Extends: true, Receiving: true},
		AbortResumable{Upload: "upload1"},
		CreateAccount{ID: "acc_1", Email: "Ann@Example.org", Name: "Änn", BalanceCents: 1234, EntryID: "txn_1"},
		UpdateAccount{ID: "acc_1", Disabled: new(true), Name: new("Ann"), Email: new("ann@example.net"), QuotaBytes: new(int64(1 << 40))},
		Deposit{EntryID: "txn_2", Account: "acc_1", AmountCents: 5000, Reference: "wire 17"},
		ReverseDeposit{EntryID: "txn_5", Account: "acc_1", Reference: "wire 17", AmountCents: 4000, UpToBalance: true, Token: hash},
		CreatePaymentToken{Name: "shop", Hash: hash},
		RevokePaymentToken{Name: "shop"},
		CreateKey{
			ID: "key_1", Account: "acc_1", API: "hashbin", Name: "laptop", Hash: hash, Days: 365,
			Scopes: []string{"read", "write"}, RatePerMinute: 600,
		},
		RevokeKey{Account: "acc_1", ID: "key_1"},
		RenameKey{Account: "acc_1", ID: "key_1", Name: "desk"},
		RotateImportedKey{Account: "acc_1", ID: "app", Hash: hash, Sealed: []byte{1}},
		TouchKeys{Used: []KeyUse{{ID: "key_1", Time: testStart}, {ID: "key_2", Time: testStart + 1}}},
		CommitUpload{
			Account: "acc_1", CID: cid, Days: 30, ContentType: "text/plain; charset=utf-8", EntryID: "txn_3",
			Receipts: []storage.Receipt{
				{Node: "n1", Incarnation: 1, CID: cid, Generation: 17, Time: testStart, RingVersion: 7},
				{Node: "n2", Incarnation: 300, CID: cid, Generation: 18, Time: testStart + 2, RingVersion: 8},
			},
		},
		Extend{Account: "acc_1", CID: cid, Days: 60, EntryID: "txn_4"},
		DeleteReference{Account: "acc_1", CID: sized(5, 'x')},
		SetRenewal{Account: "acc_1", CID: sized(5, 'x'), Days: 360},
		RenewDue{EntryIDs: []string{"txn_5", "txn_6"}, Lost: []storage.CID{sized(100, 'x')}},
		RetryRenewal{Account: "acc_1", CID: sized(100, 'x'), EntryID: "txn_7", Receipts: goldenLateReceipts(), Lost: true},
		KeepLostUpload{Account: "acc_1", CID: sized(100, 'x')},
		BlockContent{CID: cid, Block: true, Reason: "court order"},
		Sweep{Limit: 500},
		PutNode{Node: testNode("n1", 3)},
		RemoveNode{ID: "n1"},
		SetRing{From: 7, Ring: ring},
		RingSynced{Node: "n2", Incarnation: 300, Version: 8},
		AbortRing{Version: 8},
		SetSettings{Patch: SettingsPatch{
			MaxUploadBytes: new(int64(1 << 33)), PriceCentsPerGiB: new(int64(4)), RateKeyPerMinute: new(int64(100)),
			RateIPPerMinute: new(int64(200)), CORSOrigins: new([]string{"https://example.org"}), AdminAPI: new(true),
			QuotaBytes: new(int64(1 << 41)), AnonymousQuotaBytes: new(int64(1 << 30)), Copies: new(3), VoterTarget: new(5),
		}},
		PartitionsSynced{Node: "n2", Incarnation: 300, Version: 8, Partitions: partitionSet(0, 9, 1023)},
		HoldRing{Hold: true},
		DrainNode{ID: "n1", Drain: true, Force: true},
		ReplaceNode{Old: "n1", New: "n4", Cancel: true},
		Condemn{CIDs: []storage.CID{sized(5, 'x'), cid}},
		DropCondemned{Limit: 500},
		CondemnEarly{Account: "acc_1", CIDs: []storage.CID{sized(1000, 1)}},
		SetForm{CID: codable, Scheme: storage.Scheme42, Hashes: shardHashes(7), Receipts: []storage.Receipt{
			{Node: "n1", Incarnation: 300, CID: codable.Shard(storage.Scheme42, 5, shardHashes(7)), Generation: 70_000, Time: testStart, RingVersion: 8},
		}},
		NewEpoch{Node: testNode("n1", 3), Ring: ring, Reason: "two of three were lost", Others: []storage.NodeID{"n2", "n3"}},
		FenceEpoch{Floor: testStart * 1000, PauseEvents: true},
		ResumeEvents{},
		SetDigest{Digest{"acc_1", 300, testStart, testStart, Warned{[]uint64{1}, 2, 3}, Warned{[]uint64{4}, 5, 6}, Warned{[]uint64{7}, 8, 9}}},
		GrantScopes{Account: "acc_1", ID: "minio-nas", Scopes: []string{S3Lock}},
		SetKeyPolicy{Account: "acc_1", ID: "minio-nas", Policy: goldenKeyPolicy()},
		RecordScopeRefusal{ID: "minio-nas", Scopes: []string{S3Lock}},
		testInit("1", 7),
		SetBucketQuota{Name: "photos", Bytes: 1 << 40},
		DeleteAccount{ID: "acc_1"},
		RestoreAccount{ID: "acc_1", Partly: true},
		RaiseLevel{Level: 300, Members: []storage.NodeID{"n1", "n2"}},
		CreatePaste{
			ID: "abc12345", Account: "acc_1", CID: cid, Filename: "Änn.txt", Extension: "txt", MediaType: "text/plain", UTF8: true,
			Private: true, Created: testStart, Expires: testStart + minute, DeleteKey: hash,
			Receipts: []storage.Receipt{{Node: "n1", Incarnation: 1, CID: cid, Generation: 17, Time: testStart, RingVersion: 7}},
		},
		DeletePaste{ID: "abc12345"},
		SetPasteExpiry{ID: "abc12345", Expires: testStart + minute},
		CreateLink{
			ID: "abc123", Account: "acc_1", Destination: "https://example.org/?ä", Title: "Änn", Created: testStart,
			Expires: testStart + minute, DeleteKey: hash,
		},
		DeleteLink{ID: "abc123"},
		SetLinkExpiry{ID: "abc123", Expires: testStart + minute},
		UpdateLink{ID: "abc123", Destination: new("https://example.org/?ä"), Title: new("Änn")},
		AddCounts{
			Views: []ViewCount{{ID: "abc12345", N: 3}},
			Clicks: []ClickCount{{
				ID: "abc123", Day: 19_675, N: 300, Last: testStart, Visitors: [][8]byte{{1, 2, 3, 4, 5, 6, 7, 8}, {9}},
				Referrers: map[string]int64{"news.example": 2, "a.example": 70_000}, Countries: map[string]int64{"CH": 1, "DE": 2},
				Browsers: map[string]int64{"curl": 1, "Firefox": 2},
			}},
			Uses: []KeyUse{{ID: "key_1", Time: testStart}},
		},
		SetSalt{Day: 19_675, Salt: hash},
		RequestKey{Email: "Ann@Example.org", Name: "Änn", Token: hash, Expires: testStart + minute},
		RedeemToken{Token: hash, Account: "acc_2", KeyID: "key_2", KeyHash: hash, API: "paste69"},
		OpenKey{Account: "acc_2", KeyID: "key_2", KeyHash: hash, API: "paste69", Email: "ann@example.org", Name: "Änn"},
		RequestLogin{Email: "ann@example.org", Account: "acc_1", Token: hash, Expires: testStart + minute},
		RedeemLogin{Token: hash, Session: hash, Expires: testStart + minute, NewAccount: "acc_2", Name: "Änn", KeyID: "key_2", KeyHash: hash},
		SettleLink{Token: hash, Sent: true},
	}
}

// goldenValues returns the values of commands that have a type of their own for
// them.
func goldenValues() []any {
	cid := sized(1<<20, 0xab)
	var hash [32]byte
	copy(hash[:], bytes.Repeat([]byte{0xcd}, 32))
	k := Key{
		ID: "key_1", Account: "acc_1", API: "paste69", Name: "laptop", Hash: hash, Created: testStart, Expires: testStart + minute,
		Revoked: testStart + 1, LastUsed: testStart + 2, Scopes: []string{"read"}, RatePerMinute: 600,
	}
	a := Account{
		ID: "acc_1", Email: "ann@example.org", Name: "Änn", BalanceCents: 1234, Disabled: true, Created: testStart, QuotaBytes: 1 << 40,
		UsedBytes: 1 << 30, UnverifiedEmail: "eve@example.org", Pastes: 3, Links: 4,
	}
	counted := a
	counted.Number, counted.Admin, counted.Notes = 300, true, 5
	counted.Paid = Usage{References: 6, Bytes: 1 << 30, Deleted: 7, DeletedBytes: 70_000}
	counted.Free = Usage{References: 300, Bytes: 1 << 20, Deleted: 8, DeletedBytes: 80_000}
	counted.DepositedCents, counted.LastUpload = 70_000, testStart+6000
	return []any{
		Paste{
			ID: "abc12345", Filename: "Änn.txt", Extension: "txt", MediaType: "text/plain", CID: cid, Account: "acc_1", UTF8: true,
			Private: true, Created: testStart, Expires: testStart + minute, DeleteKey: hash, Views: 7,
		},
		Link{
			ID: "abc123", Destination: "https://example.org/", Title: "Änn", Account: "acc_1", Created: testStart, Expires: testStart + minute,
			DeleteKey: hash, Clicks: 300, LastClick: testStart + 5,
		},
		Salt{Day: 19_675, Salt: hash},
		Redeemed{Key: k, Account: a},
		counted,
	}
}

func allGoldenCommands() []Command {
	return slices.Concat(goldenCommands(), goldenBinCommands(), goldenNoteCommands(), goldenReportCommands(), goldenObjectCommands(), goldenActivityCommands(), goldenIdentityCommands(), goldenTeamCommands(), goldenFollowerCommands(), goldenUndoCommands())
}

// TestGoldenValues checks the stored form of answers, and that it can be read.
func TestGoldenValues(t *testing.T) {
	t.Parallel()
	readers := map[string]commandType{"Paste": commandSpec(DeletePaste{}).typ, "Link": commandSpec(SetLinkExpiry{}).typ, "Salt": commandSpec(SetSalt{}).typ, "Redeemed": commandSpec(RedeemToken{}).typ, "Account": commandSpec(UpdateAccount{}).typ}
	maps.Copy(readers, goldenBinReaders)
	maps.Copy(readers, goldenNoteReaders)
	maps.Copy(readers, goldenObjectReaders)
	for _, v := range slices.Concat(goldenValues(), goldenBinValues(), goldenNoteValues(), goldenObjectValues()) {
		name := strings.TrimPrefix(fmt.Sprintf("%T", v), "meta.")
		mustBeFilled(t, name, reflect.ValueOf(v))
		b, err := table.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		got, err := specs[readers[name]].decodeValue(golden(t, "value-"+name, b))
		if err != nil {
			t.Fatal(err)
		}
		equal(t, name, got, v)
	}
}

func goldenLateReceipts() []storage.Receipt {
	return []storage.Receipt{{Node: "n1", Incarnation: 3, CID: sized(100, 'x'), Generation: 300, Time: testStart, RingVersion: 2}}
}

// goldenPaste69 changes each setting of Paste69.
func goldenPaste69() *Paste69Patch {
	n := func(v int64) *int64 { return &v }
	return &Paste69Patch{
		Enabled: new(true), AnonymousUploads: new(true), MaxUpload: n(1 << 20), MaxUploadKey: n(1 << 21), AnonymousMinDays: n(1),
		AnonymousMaxDays: n(2), KeyMinDays: n(3), KeyMaxDays: n(4), RetentionReference: n(1 << 22), RetentionNever: new("anyone"),
		KeysMode: new("open"), FetchUploads: new(true), FetchTitles: new(true), FetchPorts: new([]int64{80, 8080}),
		FetchDeny: new([]string{"192.0.2.0/24"}), ServeHTML: new(true), CORSOrigins: new([]string{"https://example.org"}),
		FlushMillis: n(500), FlushCount: n(600),
		Rates: &Paste69RatesPatch{
			WriteAddr: &Rate{PerSecond: 1, Burst: 2}, WriteKey: &Rate{PerSecond: 3, Burst: 4}, ReadAddr: &Rate{PerSecond: 5, Burst: 6},
			ReadKey: &Rate{PerSecond: 7, Burst: 8}, KeyRequestsPerHour: n(9), KeyRequestsPerDayEmail: n(10), WrongSecretsPerMinute: n(11),
		},
	}
}

// laterFields are fields that were added after the golden file of their command.
// Each has a file of its own, in which it is set.
var laterFields = map[string]Command{
	"AdmitIdentity.Roles":                    AdmitIdentity{Issuer: "i", Subject: "s", Roles: []string{"staff"}},
	"AdmitIdentity.RolesUnknown":             AdmitIdentity{Issuer: "i", Subject: "s", RolesUnknown: true},
	"CommitUpload.Resumable":                 CommitUpload{Account: "acc_1", CID: sized(5, 'x'), Days: 30, EntryID: "txn_8", Resumable: "upload1"},
	"ReverseDeposit.RefundID":                ReverseDeposit{EntryID: "txn_5", Account: "acc_1", Reference: "wire 17", RefundID: "re_1"},
	"ReverseDeposit.MaxCents":                ReverseDeposit{EntryID: "txn_5", Account: "acc_1", Reference: "wire 17", UpToBalance: true, MaxCents: 300},
	"CommitUpload.CostMax":                   CommitUpload{Account: "acc_1", CID: sized(5, 'x'), Days: 30, EntryID: "txn_8", CostMax: new(int64(3))},
	"CreateAccessKey.Collection":             CreateAccessKey{Account: "acc_1", Name: "web", Sealed: []byte{1}, Collection: "0123456789abcdef01234567"},
	"SetSettings.Patch.KeysMax":              SetSettings{Patch: SettingsPatch{KeysMax: new(int64(500))}},
	"SetSettings.Patch.SingleNodeOK":         SetSettings{Patch: SettingsPatch{SingleNodeOK: new(true)}},
	"CreateS3Key.Policy":                     CreateS3Key{ID: "minio-nas", Account: "acc_1", Name: "nas", Sealed: []byte{1}, Policy: goldenKeyPolicy()},
	"SetBucketText.Policy":                   SetBucketText{Bucket: "photos", Kind: TextPolicy, Text: []byte("{}"), Policy: goldenKeyPolicy().Statements},
	"UpdateBucket.IfRules":                   UpdateBucket{Name: "photos", Rules: &[]ExpiryRule{{ID: "a", Days: 1}}, IfRules: &[]ExpiryRule{}},
	"UpdateBucket.ImportRecord":              UpdateBucket{Name: "photos", Public: new(true), ImportRecord: []byte("{}")},
	"SetBucketText.ImportRecord":             SetBucketText{Bucket: "photos", Kind: TextCORS, Text: []byte("a"), ImportRecord: []byte("{}")},
	"SetBucketText.IfText":                   SetBucketText{Bucket: "photos", Kind: TextCORS, Text: []byte("a"), IfText: &[]byte{}},
	"SetSettings.Patch.DeletionGraceSeconds": SetSettings{Patch: SettingsPatch{DeletionGraceSeconds: new(int64(3600))}},
	"SetSettings.Patch.ClockProofSeconds":    SetSettings{Patch: SettingsPatch{ClockProofSeconds: new(int64(3600))}},
	"SetSettings.Patch.Paste69":              SetSettings{Patch: SettingsPatch{Paste69: goldenPaste69()}},
	"SetSettings.Patch.JSONBin":              SetSettings{Patch: SettingsPatch{JSONBin: goldenJSONBin()}},
	"SetSettings.Patch.PasteWizard":          SetSettings{Patch: SettingsPatch{PasteWizard: goldenPasteWizard()}},
	"SetSettings.Patch.ConcurrentKey":        SetSettings{Patch: SettingsPatch{ConcurrentKey: new(int64(256))}},
	"SetSettings.Patch.ConcurrentIP":         SetSettings{Patch: SettingsPatch{ConcurrentIP: new(int64(64))}},
	"SetSettings.Patch.FreeQuotaBytes":       SetSettings{Patch: SettingsPatch{FreeQuotaBytes: new(int64(1 << 30))}},
	"SetSettings.Patch.AnonymousDailyBytes":  SetSettings{Patch: SettingsPatch{AnonymousDailyBytes: new(int64(1 << 28))}},
	"SetSettings.Patch.UnlimitedOK":          SetSettings{Patch: SettingsPatch{UnlimitedOK: new(true)}},
	"SetSettings.Patch.HideAfterReports":     SetSettings{Patch: SettingsPatch{HideAfterReports: new(int64(3))}},
	"SetSettings.Patch.HashBin":              SetSettings{Patch: SettingsPatch{HashBin: &HashBinPatch{PlainUploads: new(true)}}},
	"SetSettings.Patch.Paste69.PlainLinks":   SetSettings{Patch: SettingsPatch{Paste69: &Paste69Patch{PlainLinks: new(true)}}},
	"SetSettings.Patch.S3":                   SetSettings{Patch: SettingsPatch{S3: &S3Patch{UploadDays: new(int64(30))}}},
	"SetSettings.Patch.Contact":              SetSettings{Patch: SettingsPatch{Contact: new("ann@example.org")}},
	"SetSettings.Patch.PaymentURL":           SetSettings{Patch: SettingsPatch{PaymentURL: new("https://example.org/pay")}},
	"SetSettings.Patch.TermsURL":             SetSettings{Patch: SettingsPatch{TermsURL: new("https://example.org/terms")}},
	"Deposit.Token":                          Deposit{EntryID: "txn_2", Account: "acc_1", AmountCents: 5000, Reference: "wire 17", Token: [32]byte{1}},
	"BlockContent.Name":                      BlockContent{CID: sized(5, 'x'), Block: true, Reason: "reported", Name: "guard.go"},
	"DismissReports.Reason":                  DismissReports{Items: []Item{{Kind: ItemPaste, ID: "abc12345"}}, Reason: "satire"},
	"RecordActivity.Who":                     RecordActivity{Kind: ActivityLogin, Node: "n1", Who: "ann@example.org"},
	"RecordActivity.Target":                  RecordActivity{Kind: ActivityBackup, Node: "n1", Target: "s3:https://s3.example/backups"},
	"RecordActivity.Change":                  RecordActivity{Kind: ActivityChange, Node: "n1", Change: "delete bucket photos"},
	"RecordActivity.Drive":                   RecordActivity{Kind: ActivityDriveOut, Node: "n1", Drive: "/srv/1 is missing"},
	"CommitUpload.Filename":                  CommitUpload{Account: "acc_1", CID: sized(5, 'x'), Days: 30, EntryID: "txn_3", Filename: "trip/Änn.txt"},
	"CommitUpload.TypeDeclared":              CommitUpload{Account: "acc_1", CID: sized(5, 'x'), Days: 30, ContentType: "text/css", EntryID: "txn_3", TypeDeclared: true},
	"Extend.CostMax":                         Extend{Account: "acc_1", CID: sized(5, 'x'), Days: 30, EntryID: "txn_3", CostMax: new(int64(0))},
	"Extend.IfExpires":                       Extend{Account: "acc_1", CID: sized(5, 'x'), Days: 30, EntryID: "txn_3", IfExpires: testStart},
	"UpdateToken.IfScopes":                   UpdateToken{Number: 300, Scopes: new([]string{TokenAdmin}), IfScopes: []string{TokenRead}},
	"Extend.Receipts":                        Extend{Account: "acc_1", CID: sized(100, 'x'), Days: 30, EntryID: "txn_3", Receipts: new(goldenLateReceipts())},
	"DeleteReference.Filename":               DeleteReference{Account: "acc_1", CID: sized(5, 'x'), Filename: "trip/Änn.txt"},
	"CreateAccount.Numbered":                 CreateAccount{ID: "acc_1", Email: "ann@example.org", Name: "Ann", Numbered: true},
	"CreateLink.Chosen":                      CreateLink{ID: "my-talk", Account: "acc_1", Destination: "https://example.org/", Created: testStart, Chosen: true},
	"CreatePaste.Imported":                   CreatePaste{ID: "old-paste", Account: "acc_1", CID: sized(5, 'x'), Created: testStart, Imported: true},
	"CreatePaste.Charset":                    CreatePaste{ID: "abc12345", CID: sized(5, 'x'), Created: testStart, Charset: "koi8-r"},
	"CreateLink.Imported":                    CreateLink{ID: "old-link", Account: "acc_1", Destination: "https://example.org/", Created: testStart, Imported: true},
	"CreateNote.Imported":                    CreateNote{Hash: "Ab3Xy9", Code: "XYZ123", Account: "acc_1", Language: "php", CID: sized(5, 'x'), Imported: true},
	"CreateBin.Imported":                     CreateBin{Account: "acc_1", CID: sized(5, 'x'), Imported: &oldOrigin},
	"CreateCollection.Imported":              CreateCollection{Account: "acc_1", Name: "old", Imported: &oldOrigin},
	"CreateSchemaDoc.Imported":               CreateSchemaDoc{Account: "acc_1", Name: "old", CID: sized(5, 'x'), Imported: &oldOrigin},
	"CreateBin.XL":                           CreateBin{Account: "acc_1", Random: RandomID{1}, CID: sized(5, 'x'), XL: true},
	"UpdateAccount.Admin":                    UpdateAccount{ID: "acc_1", Admin: new(true)},
	"AddCounts.Notes":                        AddCounts{Notes: []ViewCount{{ID: "Ab3Xy9Qk", N: 3}}},
	"NewEpoch.Planned":                       NewEpoch{Node: testNode("n1", 3), Ring: testRing(2, 1, "n1"), Former: "cluster", Planned: true},
	"SetSettings.Patch.ExpiryDigest":         SetSettings{Patch: SettingsPatch{ExpiryDigest: new(true)}},
	"RecordActivity.Empty":                   RecordActivity{Kind: ActivityBackup, Node: "n1", Empty: EmptyTarget{Name: "/backup", Date: 1}},
	"NewEpoch.Former":                        NewEpoch{Node: testNode("n1", 3), Ring: testRing(2, 1, "n1"), Former: "cluster"},
	"PutNode.Node.Level":                     PutNode{Node: Node{ID: "n1", Incarnation: 3, Level: 300}},
	"CompleteUpload.Drop":                    CompleteUpload{Upload: "upload1", Revision: 300, Parts: 3, Size: 1 << 30, ETag: "e-3", Drop: []int64{1, 300}},
	"SetSettings.Patch.S3.LockDays":          SetSettings{Patch: SettingsPatch{S3: &S3Patch{LockDays: new(int64(40))}}},
	"CopyObject.FromVersion":                 CopyObject{FromBucket: "photos", FromKey: "a", FromETag: "e", FromVersion: "1000000000002a", Bucket: "photos", Key: "b"},
	"CreateBucket.Lock":                      CreateBucket{Name: "photos", Account: "acc_1", Lock: true},
	"CreateBucket.Tags":                      CreateBucket{Name: "photos", Account: "acc_1", Tags: []byte("<a/>")},
	"DeleteObjects.Bypass":                   DeleteObjects{Bucket: "photos", Bypass: true},
	"DeleteObjects.Objects[0].KeepsHidden":   DeleteObjects{Bucket: "photos", Objects: []ObjectDeletion{{Key: "a", KeepsHidden: true}}},
	"DeleteObjects.Objects[0].Only":          DeleteObjects{Bucket: "photos", Objects: []ObjectDeletion{{Key: "a", Only: AsMarker}}},
	"DeleteObjects.Objects[0].Version":       DeleteObjects{Bucket: "photos", Objects: []ObjectDeletion{{Key: "a", Version: VersionNull}}},
	"ExpireObjects.Versions":                 ExpireObjects{Bucket: "photos", Versions: []OldVersion{{Key: "a", Sequence: 300}}},
	"UpdateBucket.Lock":                      UpdateBucket{Name: "photos", Lock: &BucketLock{On: true, Mode: LockGovernance, Days: 30}},
	"UpdateBucket.Versioning":                UpdateBucket{Name: "photos", Versioning: new(VersionsSuspended)},
	"UpdateBucket.Rules[0].OldDays":          UpdateBucket{Name: "photos", Rules: &[]ExpiryRule{{ID: "old", OldDays: 30, OldKept: 3, Markers: true}}},
	"PutObject.Properties":                   PutObject{Bucket: "photos", Key: "a", CID: sized(5, 'x'), ETag: "e", Properties: goldenProperties()},
	"CopyObject.Properties":                  CopyObject{FromBucket: "photos", FromKey: "a", FromETag: "e", Bucket: "photos", Key: "b", Properties: goldenProperties()},
	"BeginUpload.Properties":                 BeginUpload{ID: "upload1", Bucket: "photos", Key: "a", Properties: goldenProperties()},
	"CreateS3Key.Buckets":                    CreateS3Key{ID: "minio-nas", Account: "acc_1", Name: "nas", Sealed: []byte{1}, Scopes: []string{S3Get}, Buckets: []string{"photos/2026/"}},
	"CreateS3Key.Chosen":                     CreateS3Key{ID: "minio-nas", Account: "acc_1", Name: "nas", Sealed: []byte{1}, Scopes: []string{S3Get}, Chosen: true},
	"CreateS3Key.Reassign":                   CreateS3Key{ID: "minio-nas", Account: "acc_1", Name: "nas", Sealed: []byte{1}, Scopes: []string{S3Get}, Chosen: true, Reassign: true},
	"UpdateBucket.Lock.InDays":               UpdateBucket{Name: "photos", Lock: &BucketLock{On: true, Mode: LockGovernance, Days: 365, InDays: true}},
	"SetBucketText.Grants":                   SetBucketText{Bucket: "photos", Kind: TextPolicy, Text: []byte("{}"), Grants: goldenGrants()},
	"SetBucketText.Events":                   SetBucketText{Bucket: "photos", Kind: TextEvents, Text: []byte("<a/>"), Events: []EventRule{{Webhook: "thumbs", Created: true, Removed: true, Prefix: "2026/", Suffix: ".jpg"}}},
	"SetEventTarget.Accounts":                SetWebhook{Name: "thumbs", URL: "u", Accounts: []string{"acc_1"}},
	"SetEventTarget.AllAccounts":             SetWebhook{Name: "thumbs", URL: "u", AllAccounts: true},
	"SetEventTarget.Overtaking":              SetWebhook{Name: "thumbs", URL: "u", Overtaking: new(true)},
	"PassEvents.Queues":                      PassEvents{Webhook: "thumbs", Number: 300, Through: EventPosition{Index: 70_000}, Queues: []int64{1, 300}},
	"CreateBucket.AnyHost":                   CreateBucket{Name: "photos", Account: "acc_1", Public: true, AnyHost: true},
	"UpdateBucket.AnyHost":                   UpdateBucket{Name: "photos", Public: new(true), AnyHost: true},
	"UpdateObject.AnyHost":                   UpdateObject{Bucket: "photos", Key: "a", Access: new(AccessPublic), AnyHost: true},
	"PutObject.Properties.AnyHost":           PutObject{Bucket: "photos", Key: "a", CID: sized(5, 'x'), ETag: "e", Properties: ObjectProperties{Access: AccessPublic, AnyHost: true}},
	"SetBucketText.Grants[0].AnyHost":        SetBucketText{Bucket: "photos", Kind: TextPolicy, Text: []byte("{}"), Grants: []Grant{{Actions: ActionGet, AnyHost: true}}},
	"SetBucketText.Grants[0].Pattern":        SetBucketText{Bucket: "photos", Kind: TextPolicy, Text: []byte("{}"), Grants: []Grant{{Actions: ActionGet, Prefix: "*.jpg", Pattern: true}}},
	"UpdateBucket.Block":                     UpdateBucket{Name: "photos", Block: new(BlockPublic)},
	"CopyObject.Checksum":                    CopyObject{FromBucket: "photos", FromKey: "a", FromETag: "e", Bucket: "photos", Key: "b", Checksum: &ObjectChecksum{Algorithm: "crc32", Value: "AAAAAA=="}},
	"SetSettings.Patch.S3.EncryptedVolumes":  SetSettings{Patch: SettingsPatch{S3: &S3Patch{EncryptedVolumes: new(true)}}},
	"BeginUpload.Sums":                       BeginUpload{ID: "upload1", Bucket: "photos", Key: "a", Sums: UploadSums{Algorithm: "crc32", Whole: true}},
	"NewEpoch.Node.Level":                    NewEpoch{Node: Node{ID: "n1", Incarnation: 3, Level: 300}, Ring: testRing(2, 1, "n1")},

	"PutObject.Match.If":              PutObject{Bucket: "photos", Key: "a", CID: sized(5, 'x'), ETag: "e", Match: ObjectMatch{If: goldenConditions()}},
	"CopyObject.Match.If":             CopyObject{FromBucket: "photos", FromKey: "a", FromETag: "e", Bucket: "photos", Key: "b", Match: ObjectMatch{If: goldenConditions()}},
	"BeginUpload.Match":               BeginUpload{ID: "upload1", Bucket: "photos", Key: "a", Match: ObjectMatch{Absent: true}},
	"CompleteUpload.Match.If":         CompleteUpload{Upload: "upload1", Parts: 3, ETag: "e-3", Match: ObjectMatch{If: goldenConditions()}},
	"DeleteObjects.Objects[0].Import": DeleteObjects{Bucket: "photos", Objects: []ObjectDeletion{{Key: "a", Import: &Import{Origin: "v2"}}}},
	"PutObject.Import":                PutObject{Bucket: "photos", Key: "a", CID: sized(5, 'x'), ETag: "e", Import: &Import{Origin: "v2", IfOrigin: "v1", Null: true, Modified: testStart}},
	"BeginUpload.Origin":              BeginUpload{ID: "upload1", Bucket: "photos", Key: "a", Origin: "v2"},
	"CompleteUpload.Import":           CompleteUpload{Upload: "upload1", Parts: 1, ETag: "e-1", Import: &Import{Origin: "v2", ETag: "f-3"}},
	"UpdateObject.Import":             UpdateObject{Bucket: "photos", Key: "a", Hold: new(true), Import: &Import{IfOrigin: "v1"}},
	"UpdateObject.Match":              UpdateObject{Bucket: "photos", Key: "a", Hold: new(true), Match: ObjectMatch{ETag: "e"}},
	"DeleteObjects.Objects[0].If":     DeleteObjects{Bucket: "photos", Objects: []ObjectDeletion{{Key: "a", If: goldenConditions()}}},

	"UpdateBucket.Rules[0].Tags":              UpdateBucket{Name: "photos", Rules: &[]ExpiryRule{{ID: "a", Days: 1, Tags: []Tag{{Key: "tmp", Value: "yes"}}}}},
	"UpdateBucket.Rules[0].MinBytes":          UpdateBucket{Name: "photos", Rules: &[]ExpiryRule{{ID: "a", Days: 1, MinBytes: 300}}},
	"UpdateBucket.Rules[0].BelowBytes":        UpdateBucket{Name: "photos", Rules: &[]ExpiryRule{{ID: "a", Days: 1, BelowBytes: 300}}},
	"UpdateBucket.Rules[0].Syntax":            UpdateBucket{Name: "photos", Rules: &[]ExpiryRule{{ID: "a", Syntax: RuleSyntax{NoPrefix: true, And: true, MarkersFalse: true}}}},
	"UpdateBucket.Rules[0].Date":              UpdateBucket{Name: "photos", Rules: &[]ExpiryRule{{ID: "a", Date: 22_000 * dayMillis}}},
	"CreateBucket.Ownership":                  CreateBucket{Name: "photos", Account: "acc_1", Ownership: OwnershipEnforced},
	"UpdateBucket.Ownership":                  UpdateBucket{Name: "photos", Ownership: new(OwnershipUnset)},
	"UpdateBucket.Options":                    UpdateBucket{Name: "photos", Options: OptionChange{Set: OptionSizeVaries | OptionMFADisabled, Clear: OptionBucketKey}},
	"SetSettings.Patch.S3.RequireSignatureV4": SetSettings{Patch: SettingsPatch{S3: &S3Patch{RequireSignatureV4: new(true)}}},

	"ForgetDisplaced.Rows":                  ForgetDisplaced{Kind: InBucket, Bucket: "photos", Rows: [][]byte{{1, 2}, {3}}},
	"RestoreObject.Private":                 RestoreObject{Record: RecordID{Owner: "acc_1", Row: []byte{1}}, Bucket: "photos", Private: true},
	"RestorePart.Private":                   RestorePart{Record: RecordID{Owner: "acc_1", Row: []byte{1}}, Bucket: "photos", Upload: "upload1", Number: 1, Private: true},
	"RestoreBucket.Denies":                  RestoreBucket{Record: RecordID{Owner: "acc_1", Row: []byte{1}}, Name: "photos", Denies: goldenDenies()},
	"SetSettings.Patch.Undo":                SetSettings{Patch: SettingsPatch{Undo: new(true)}},
	"SetSettings.Patch.MediumBlobsOnDrives": SetSettings{Patch: SettingsPatch{MediumBlobsOnDrives: new(true)}},
	"SetSettings.Patch.UndoRecordsMax":      SetSettings{Patch: SettingsPatch{UndoRecordsMax: new(int64(300))}},
	"DeletePaste.Final":                     DeletePaste{ID: "abc12345", Final: true},

	"SetSettings.Patch.EmailLogin": SetSettings{Patch: SettingsPatch{EmailLogin: new(EmailLoginSignUp)}},
	"RequestKey.Unmailed":          RequestKey{Email: "ann@example.org", Unmailed: true},
	"RequestKey.Tentative":         RequestKey{Email: "ann@example.org", Tentative: true},
	"RequestLogin.Tentative":       RequestLogin{Email: "ann@example.org", Tentative: true},

	"SetSettings.Patch.ErasureCoding":           SetSettings{Patch: SettingsPatch{ErasureCoding: new(CodingSetting("4+2"))}},
	"SetRing.Ring.Shards":                       SetRing{Ring: withShards(testRing(1, 1, "n1"), 0, 0, 0, 0, 0, 0)},
	"NewEpoch.Ring.Shards":                      NewEpoch{Node: testNode("n1", 3), Ring: withShards(testRing(2, 1, "n1"), 0, 0, 0, 0, 0, 0)},
	"SetSettings.Patch.S3.ConfinePublicObjects": SetSettings{Patch: SettingsPatch{S3: &S3Patch{ConfinePublicObjects: new(true)}}},

	"SetSettings.Patch.S3.Encryption": SetSettings{Patch: SettingsPatch{S3: &S3Patch{Encryption: new(EncryptionRequested)}}},
	"PutObject.Encryption":            PutObject{Bucket: "photos", Key: "a", CID: sized(40, 'x'), ETag: "e", Encryption: goldenEncryption()},
	"BeginUpload.Encryption":          BeginUpload{ID: "upload1", Bucket: "photos", Key: "a", Encryption: goldenEncryption()},
	"PutPart.Mode":                    PutPart{Upload: "upload1", Number: 1, CID: sized(40, 'x'), ETag: "e", Mode: WithClientKey},
	"CompleteUpload.Overhead":         CompleteUpload{Upload: "upload1", Parts: 1, ETag: "e-1", Overhead: 32},
	"CopyObject.FromEncryption":       CopyObject{FromBucket: "photos", FromKey: "a", FromETag: "e", Bucket: "photos", Key: "b", FromEncryption: goldenEncryption()},
	"CopyObject.Encryption":           CopyObject{FromBucket: "photos", FromKey: "a", FromETag: "e", Bucket: "photos", Key: "b", Encryption: goldenEncryption()},
	"CopyObject.AsStored":             CopyObject{FromBucket: "photos", FromKey: "a", FromETag: "e", Bucket: "photos", Key: "b", AsStored: true},
	"CopyObject.Content": CopyObject{
		FromBucket: "photos", FromKey: "a", FromETag: "e", Bucket: "photos", Key: "b", Content: &CopiedContent{CID: sized(100, 'x'), ETag: "f", Receipts: []storage.Receipt{{Node: "n1"}}},
	},
	"UpdateBucket.Encryption": UpdateBucket{Name: "photos", Encryption: &BucketEncryption{ByDefault: true, BlocksClientKeys: true}},
}

// laterInValues are such fields in values. They are set in the golden file of
// another value.
var laterInValues = map[string]bool{
	"RaiseLevel.VolumeBytes": true, "KeyRequest.Bound": true, // in TestGoldenRaiseLevelWithVolume and TestGoldenBoundKeyRequest
	"KeyRequest.Place": true, // in TestGoldenTentativeLink

	"Key.Imported": true, "Redeemed.Key.Imported": true, "Bucket.GuestsIndexed": true, "Bucket.Members": true, "Bucket.Transfer": true, // in TestGoldenTeams
	"Key.Collection": true, "Redeemed.Key.Collection": true, // in TestGoldenKeyCollection
	"Key.RevokedImports": true, "Redeemed.Key.RevokedImports": true, // in TestGoldenRevokedImports
	"SetKeyPolicy.Policy.Statements[0].Implies": true, "ImportS3Key.Imported.Inherited.Statements[0].Implies": true, // in TestGoldenImpliedRights
	"ImportS3Key.Key": true, "Settings.KeysMax": true, "Settings.SingleNodeOK": true,
	"InitCluster.S3Key.Policy": true, "Header.Temporary": true, "Header.Facts": true, "Key.Policy": true, "Redeemed.Key.Policy": true, "Bucket.Policy": true, // in TestGoldenPolicies
	"Redeemed.Key.Sealed": true, "Redeemed.Key.Number": true, "Key.Number": true,
	"Redeemed.Account.Number": true, "Redeemed.Account.Admin": true, "Redeemed.Account.Notes": true,
	"Bin.XL": true, "BinUpdate.Bin.XL": true, "Cleared.Bin.XL": true, // in TestGoldenXLBin
	"Bin.Modified": true, "BinUpdate.Bin.Modified": true, "Cleared.Bin.Modified": true, // in TestBinRecordsItsLastChange
	"Header.Idem.Sealed": true,                                              // in TestGoldenSealedResults
	"Header.Initiator":   true, "Activity.By": true, "Activity.Edits": true, // in TestGoldenEdits
	"Backup.Empty":         true, // in TestBackupsOfThisCluster
	"InitCluster.Settings": true, // in the files of SetSettings
	"Backup.Target":        true, // in TestGoldenActivities
	"Key.CreatedWith":      true, "Redeemed.Key.CreatedWith": true, "Session.LastUsed": true,
	"Bucket.Grants": true, "Bucket.Block": true, "Bucket.AnyHost": true, "Bucket.Events": true, "Bucket.References": true,
	"Bucket.QuotaBytes": true, "Bucket.QuotaByOperator": true, "Bucket.PartBytes": true, "Upload.PartBytes": true, "Bucket.Level": true, // in TestGoldenBucketQuota and TestGoldenBucketLevel
	"Bucket.QuotaLimitsItems": true, "Bucket.ExtraItems": true, "Upload.ExtraItems": true, // in TestNewBucketQuotasLimitItems
	"Bucket.Rules[0].Tags": true, "Bucket.Rules[0].MinBytes": true, "Bucket.Rules[0].BelowBytes": true, "Bucket.Rules[0].Syntax": true, // in TestGoldenBucketConfiguration
	"Bucket.Rules[0].Date": true, "Bucket.DatesSet": true, // in TestGoldenBucketConfiguration
	"Bucket.Ownership": true, "Bucket.InitialOwnership": true, // in TestGoldenBucketConfiguration
	"Bucket.Options":   true,                                    // in TestGoldenBucketConfiguration
	"Account.Deletion": true, "Redeemed.Account.Deletion": true, // in TestGoldenAccountDeletion
	"Upload.Resumable":  true,                            // in TestGoldenResumable
	"Upload.Origin":     true,                            // in TestGoldenOrigins
	"Upload.Encryption": true, "Bucket.Encryption": true, // in TestGoldenEncryption
	"Upload.Match": true, "Upload.By": true, "Upload.Sums": true, "Upload.Properties": true, "Upload.LockedUntil": true, "Upload.Holds": true,
	"Upload.References": true, "Link.References": true, "Account.Anonymous": true, "Redeemed.Account.Anonymous": true,
	"Account.Paid.Results": true, "Account.Paid.Uploads": true, "Account.Free.Results": true, "Account.Free.Uploads": true,
	"Redeemed.Account.Paid.Results": true, "Redeemed.Account.Paid.Uploads": true,
	"Redeemed.Account.Free.Results": true, "Redeemed.Account.Free.Uploads": true,
	"Paste.Index": true, "Paste.Charset": true, "Link.Index": true, "Paste69Patch.PlainLinks": true, "Settings.EmailLogin": true,
	"Bucket.Versioning": true, "Bucket.Sequence": true, "Bucket.Versions": true, "Bucket.OldBytes": true, "Bucket.Lock": true, // in TestGoldenVersions
	"Bucket.Rules[0].OldDays": true, "Bucket.Rules[0].OldKept": true, "Bucket.Rules[0].Markers": true, "ObjectWritten.Version": true, "ObjectsDeleted.Versions": true,
	"UpdateBucket.Rules[0].OldKept": true, "UpdateBucket.Rules[0].Markers": true, // in the file of OldDays
	"Redeemed.Account.Paid.References": true, "Redeemed.Account.Paid.Bytes": true,
	"Redeemed.Account.Paid.Deleted": true, "Redeemed.Account.Paid.DeletedBytes": true,
	"Redeemed.Account.Free.References": true, "Redeemed.Account.Free.Bytes": true,
	"Redeemed.Account.Free.Deleted": true, "Redeemed.Account.Free.DeletedBytes": true,
	"Account.NoKeyLinks": true, "Redeemed.Account.NoKeyLinks": true, // in TestGoldenNoKeyLinks
	"Account.ReversedCents": true, "Redeemed.Account.ReversedCents": true, "Activity.Token": true, "Settings.PaymentURL": true, "Settings.TermsURL": true, // in TestGoldenPayments
	"Redeemed.Account.DepositedCents": true, "Redeemed.Account.LastUpload": true, "Key.Index": true, "Redeemed.Key.Index": true,
	"Settings.MediumBlobsOnDrives": true,                                                       // in TestGoldenMediumBlobs
	"Settings.Undo":                true, "Settings.UndoRecordsMax": true, "Bucket.Undo": true, // in TestGoldenUndo
	"Settings.ExpiryDigest": true, "Account.NewKeys": true, "Redeemed.Account.NewKeys": true, "Key.Buckets": true, "Redeemed.Key.Buckets": true,
}

func TestGoldenMediumBlobs(t *testing.T) {
	t.Parallel()
	goldenRecord(t, "medium-blobs-settings", Settings{MediumBlobsOnDrives: true})
}

// pinnedPaths turns the path of a field into the name of its golden file, which stays when the field is renamed.
var pinnedPaths = strings.NewReplacer(".Properties", ".Traits")

// TestGoldenLaterMembers checks commands with a field that was added later.
func TestGoldenLaterMembers(t *testing.T) {
	t.Parallel()
	mustBeFilled(t, "Paste69Patch", reflect.ValueOf(goldenPaste69()))
	mustBeFilled(t, "JSONBinPatch", reflect.ValueOf(goldenJSONBin()))
	mustBeFilled(t, "PasteWizardPatch", reflect.ValueOf(goldenPasteWizard()))
	for path, c := range laterFields {
		b, err := EncodeCommand(goldenHeader(), c)
		if err != nil {
			t.Fatal(err)
		}
		d, err := decodeCommand(golden(t, fmt.Sprintf("command-%02d-%s", commandSpec(c).typ, pinnedPaths.Replace(path)), b))
		if err != nil {
			t.Fatal(err)
		}
		equal(t, path, d.body, c)
	}
}

// mustBeFilled fails the test if a field is not set, so that new fields get into
// a golden file.
func mustBeFilled(t *testing.T, path string, v reflect.Value) {
	t.Helper()
	_, later := laterFields[path]
	later = later || laterInValues[path]
	switch {
	case v.Type() == reflect.TypeFor[storage.CID]():
	case v.Kind() == reflect.Struct && !later:
		for i := range v.NumField() {
			mustBeFilled(t, path+"."+v.Type().Field(i).Name, v.Field(i))
		}
	case v.Kind() == reflect.Pointer && !v.IsNil():
		if v.Elem().Kind() != reflect.Struct {
			return
		}
		mustBeFilled(t, path, v.Elem())
	case v.Kind() == reflect.Slice && v.Len() > 0 && v.Index(0).Kind() == reflect.Struct:
		mustBeFilled(t, path+"[0]", v.Index(0))
	default:
		if !later && v.IsZero() {
			t.Errorf("%s is not set; if the type is released, list the field in laterFields or laterInValues instead of setting it", path)
		}
	}
}

// TestGoldenCommands checks the bytes of each command. They are fixed for ever,
// because every version of the program must read old logs.
func TestGoldenCommands(t *testing.T) {
	t.Parallel()
	seen := map[commandType]bool{}
	mustBeFilled(t, "Header", reflect.ValueOf(goldenHeader()))
	for _, c := range allGoldenCommands() {
		name := string(commandSpec(c).name)
		seen[commandSpec(c).typ] = true
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mustBeFilled(t, name, reflect.ValueOf(c))
			b, err := EncodeCommand(goldenHeader(), c)
			if err != nil {
				t.Fatal(err)
			}
			pinned := golden(t, fmt.Sprintf("command-%02d-%s", commandSpec(c).typ, name), b)
			d, err := decodeCommand(pinned)
			if err != nil {
				t.Fatal(err)
			}
			equal(t, "header", d.header, goldenHeader())
			equal(t, "body", d.body, c)
			equal(t, "type", d.spec.typ, commandType(pinned[0]))
		})
	}
	for typ, s := range specs {
		if s != nil && !seen[s.typ] {
			t.Errorf("command type %d has no golden file", typ)
		}
	}
}

func TestGoldenEnvelope(t *testing.T) {
	t.Parallel()
	commands := [][]byte{{1, 2, 3}, {}, bytes.Repeat([]byte{7}, 130)}
	for name, stamp := range map[string]clock.Stamp{"envelope": {Running: testStart}, "envelope-dated": {Running: testStart, Date: testStart + dayMillis}} {
		got, after, err := table.DecodeEntry(golden(t, name, table.EncodeEntry(stamp, commands)))
		if err != nil {
			t.Fatal(err)
		}
		equal(t, "times", got, stamp)
		equal(t, "commands", after, commands)
	}
}

// TestGoldenSnapshot checks the bytes of a snapshot, and that a snapshot of an
// older version can be restored.
func TestGoldenSnapshot(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.must(Tick{})
	b := golden(t, "snapshot", snapshotOf(t, w.f))
	if !bytes.HasPrefix(b, []byte("ringbin meta 1\n")) {
		t.Errorf("snapshot begins with %q", b[:min(20, len(b))])
	}
	other := newWorld(t)
	if err := restore(other.f, b); err != nil {
		t.Fatal(err)
	}
	equal(t, "state hash", stateHash(t, other.f), stateHash(t, w.f))
	equal(t, "applied index", other.f.AppliedIndex(), uint64(1))
	equal(t, "FSM time", other.f.Now(), testStart)
}

// withCRC returns an envelope with a right checksum.
func withCRC(version byte, rest []byte) []byte {
	sum := crc32.Checksum(rest, crc32.MakeTable(crc32.Castagnoli))
	return append([]byte{version, byte(sum >> 24), byte(sum >> 16), byte(sum >> 8), byte(sum)}, rest...)
}

// TestHalts checks that an unreadable entry halts the node for good. If the node
// skipped it, its state would differ from the others'.
func TestHalts(t *testing.T) {
	t.Parallel()
	tick, err := EncodeCommand(Header{ID: RequestID{9}}, Tick{})
	if err != nil {
		t.Fatal(err)
	}
	good := table.EncodeEntry(clock.Stamp{Running: testStart}, [][]byte{tick})
	flipped := bytes.Clone(good)
	flipped[len(flipped)-1] ^= 1
	unknown := bytes.Clone(tick)
	unknown[0] = 0xee
	stamp := make([]byte, 8)
	for name, data := range map[string][]byte{
		"unknown type":         table.EncodeEntry(clock.Stamp{Running: testStart}, [][]byte{tick, unknown}),
		"empty command":        table.EncodeEntry(clock.Stamp{Running: testStart}, [][]byte{{}}),
		"header is no CBOR":    table.EncodeEntry(clock.Stamp{Running: testStart}, [][]byte{{1, 1, 0xff, 0xa0}}),
		"body is no CBOR":      table.EncodeEntry(clock.Stamp{Running: testStart}, [][]byte{append(bytes.Clone(tick[:len(tick)-1]), 0xff)}),
		"header is cut":        table.EncodeEntry(clock.Stamp{Running: testStart}, [][]byte{tick[:3]}),
		"wrong checksum":       flipped,
		"empty entry":          {},
		"cut within the stamp": good[:7],
		"unknown version":      withCRC(2, stamp),
		"length past the end":  withCRC(1, append(bytes.Clone(stamp), 5, 1)),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var told []error
			o := testOptions(vfs.NewMem())
			o.OnHalt = func(err error) { told = append(told, err) }
			w := &world{t: t, f: openTest(t, o), now: testStart}
			w.must(Tick{})
			before := stateHash(t, w.f)
			// The whole batch is dropped, including an entry that could be applied.
			results := w.f.ApplyBatch([]*raft.Log{w.append(tick), {Index: 3, Term: 1, Type: raft.LogCommand, Data: data}})
			for _, a := range results {
				if a == nil {
					t.Error("no error for raft")
				}
			}
			next, err := EncodeCommand(Header{ID: RequestID{10}}, Tick{})
			if err != nil {
				t.Fatal(err)
			}
			if w.f.Apply(&raft.Log{Index: 4, Term: 1, Type: raft.LogCommand, Data: table.EncodeEntry(clock.Stamp{Running: testStart}, [][]byte{next})}) == nil {
				t.Error("an entry behind it is applied")
			}
			equal(t, "OnHalt's calls", len(told), 1)
			equal(t, "applied index", w.f.AppliedIndex(), uint64(1))
			equal(t, "state hash", stateHash(t, w.f), before)
			if _, err := w.f.Snapshot(); err == nil {
				t.Error("a node that has halted makes a snapshot")
			}
		})
	}
}

// TestEncodeRefusesLargeCommands checks that EncodeCommand refuses large commands,
// except a ring.
func TestEncodeRefusesLargeCommands(t *testing.T) {
	t.Parallel()
	_, err := EncodeCommand(Header{}, CreateAccount{Name: strings.Repeat("x", CommandMax)})
	equal(t, "kind", storage.KindOf(err), storage.KindTooLarge)
	if _, err := EncodeCommand(Header{}, CreateAccount{Name: strings.Repeat("x", CommandMax-100)}); err != nil {
		t.Error(err)
	}
	var ids []storage.NodeID
	for i := range 600 {
		ids = append(ids, storage.NodeID(fmt.Sprintf("%0100d", i)))
	}
	if _, err := EncodeCommand(Header{}, SetRing{Ring: testRing(1, 7, ids...)}); err != nil {
		t.Error(err)
	}
}
