package meta

import (
	"encoding"
	"reflect"
	"regexp"
	"testing"

	"ringbin/storage"
	"ringbin/storage/clock"
)

// TestStoredCommandNames pins the name that a refusal of each command stores. Lines are only ever added.
func TestStoredCommandNames(t *testing.T) {
	t.Parallel()
	want := map[commandType]storedOp{
		1: "Tick", 2: "CreateAccount", 3: "UpdateAccount", 4: "Deposit", 5: "CreateKey", 6: "RevokeKey",
		7: "TouchKeys", 8: "CommitUpload", 9: "Extend", 10: "DeleteReference", 11: "BlockContent", 12: "Sweep",
		13: "PutNode", 14: "RemoveNode", 15: "SetRing", 16: "RingSynced", 17: "AbortRing", 18: "SetSettings",
		19: "PartitionsSynced", 20: "HoldRing", 21: "DrainNode", 22: "ReplaceNode", 25: "Condemn",
		26: "DropCondemned", 30: "NewEpoch", 31: "RaiseLevel", 40: "CreatePaste", 41: "DeletePaste",
		42: "SetPasteExpiry", 43: "CreateLink", 44: "DeleteLink", 45: "SetLinkExpiry", 46: "AddCounts", 47: "SetSalt",
		48: "RequestKey", 49: "RedeemToken", 50: "OpenKey", 51: "RequestLogin", 52: "RedeemLogin", 53: "SettleLink",
		60: "SetMasterKey", 61: "CreateAccessKey",
		62: "UpdateAccessKey", 63: "DeleteAccessKey", 64: "CreateBin", 65: "UpdateBin", 66: "DeleteBin",
		67: "SetBinPrivacy", 68: "RenameBin", 69: "ClearVersions", 70: "CreateCollection", 71: "RenameCollection",
		72: "DeleteCollection", 73: "AttachSchema", 74: "CreateSchemaDoc", 75: "UpdateSchemaDoc",
		76: "ReserveRequests", 80: "CreateNote", 81: "EditNote", 82: "DeleteNote", 83: "BurnNote", 84: "ResealNote",
		85: "CreateToken", 86: "UpdateToken", 87: "RevokeToken", 88: "OpenSession", 89: "CloseSession",
		90: "RenameKey", 100: "BlockTarget", 101: "AddReport", 102: "DismissReports", 110: "CreateBucket",
		111: "DeleteBucket", 112: "PutObject", 113: "CopyObject", 114: "DeleteObjects", 115: "BeginUpload",
		116: "PutPart", 117: "DropParts", 118: "CompleteUpload", 119: "AbortUpload", 120: "CreateS3Key",
		121: "ResealS3Key", 122: "UpdateBucket", 123: "ExpireObjects", 124: "SetBucketText", 125: "UpdateObject",
		126: "UpdateLink", 145: "SetEventTarget", 146: "RemoveEventTarget", 147: "PassEvents", 150: "RecordActivity",
		151: "ObserveCluster", 160: "DeleteAccount", 161: "RestoreAccount", 175: "AdmitIdentity", 176: "BarIdentity",
		32: "FenceEpoch", 33: "InitCluster", 148: "ResumeEvents", 149: "PutMasterKey",
		27: "CondemnEarly", 28: "SetForm", 205: "SetRenewal", 206: "RenewDue", 207: "RetryRenewal", 248: "KeepLostUpload",
		210: "SetDigest", 220: "RestoreObject", 221: "RestorePart", 222: "RestoreBucket", 223: "RestoreItem", 224: "RestoreBinVersion",
		225: "ForgetDisplaced", 226: "SetBucketUndo",
		212: "BeginResumable", 213: "AppendPiece", 214: "AbortResumable",
		234: "MoveObjects", 242: "ProtectUpload",
		127: "GrantScopes", 128: "RecordScopeRefusal", 129: "SetBucketQuota", 130: "SetKeyPolicy",
		180: "CreateGroup", 181: "ChangeGroup", 182: "DeleteGroup", 183: "SetMembers", 184: "TransferBucket", 185: "ImportS3Key",
		186: "RotateImportedKey",
		190: "ReportFollower", 191: "RemoveFollower", 192: "BeginHandover", 193: "CancelHandover", 194: "CompleteHandover",
		200: "ReverseDeposit", 201: "CreatePaymentToken", 202: "RevokePaymentToken",
	}
	for typ, s := range specs {
		var got storedOp
		if s != nil {
			got = s.name
		}
		if name := want[commandType(typ)]; got != name {
			t.Errorf("command type %d is stored as %q, want %q", typ, got, name)
		}
	}
}

// TestRefusalStoresDeclaredName checks that the stored name does not come from the command's Go type.
func TestRefusalStoresDeclaredName(t *testing.T) {
	t.Parallel()
	type renamed struct{}
	s := defineCommand(1, "Original", func(*tx, Header, renamed) none {
		refuseMissingIf(true)
		return none{}
	}, LevelReleased, rules{}, notAudited)
	newWorld(t).poke(func(x *tx) {
		equal(t, "stored name", toStoredResult(s.typ, x.executeCommand(decoded{spec: s, body: renamed{}})).Err.Op, "meta.Original")
	})
}

// TestStoredCheckNames pins the names that shared checks store in a refusal.
func TestStoredCheckNames(t *testing.T) {
	t.Parallel()
	equal(t, "names",
		[]storedOp{opAdmit, opCarryOut, opCheckReceipts, opCheckProperties, opEmailTaken, opPost, opReplay, opResultQuota, opWithinQuota},
		[]storedOp{"admit", "carryOut", "checkReceipts", "CheckTraits", "emailTaken", "post", "replay", "roomForAnswer", "withinQuota"})
}

// TestStoredKinds pins the numbers under which refusals store their kind.
func TestStoredKinds(t *testing.T) {
	t.Parallel()
	for number, kind := range []storage.Kind{
		storage.KindInternal, storage.KindInvalid, storage.KindUnauthenticated, storage.KindPayment, storage.KindForbidden,
		storage.KindNotFound, storage.KindConflict, storage.KindPrecondition, storage.KindTooLarge, storage.KindRange,
		storage.KindMismatch, storage.KindRateLimited, storage.KindUnavailable, storage.KindUnknown, storage.KindFull,
		storage.KindCorrupt, storage.KindGone,
	} {
		equal(t, kind.String(), int(kind), number)
	}
}

// TestNoFieldNameIsStored checks that every field of a command, a result or a record is encoded under a number.
// Without a tag, the encoder would store the field's Go name.
func TestNoFieldNameIsStored(t *testing.T) {
	t.Parallel()
	seen := map[reflect.Type]bool{}
	for _, s := range specs {
		if s != nil {
			checkFieldTags(t, s.command, seen)
			empty, err := s.decodeValue([]byte{cborNull})
			if err != nil {
				t.Fatal(s.name, err)
			}
			checkFieldTags(t, reflect.TypeOf(empty), seen)
		}
	}
	later := []any{
		Header{},
		Activity{},
		Backup{},
		Bucket{},
		BucketText{},
		Event{},
		Webhook{},
		Identity{},
		Object{},
		Observed{},
		Part{},
		Reported{},
		Upload{},
		callRecord{},
		clock.Record{},
		filenameRecord{},
	}
	for _, record := range append(emptyRecords(), later...) {
		checkFieldTags(t, reflect.TypeOf(record), seen)
	}
}

const cborNull = 0xf6

var numberedField = regexp.MustCompile(`^(-|\d+,keyasint(,omitempty|,omitzero)?)$`)

func checkFieldTags(t *testing.T, typ reflect.Type, seen map[reflect.Type]bool) {
	t.Helper()
	if seen[typ] || typ.Implements(reflect.TypeFor[encoding.BinaryMarshaler]()) {
		return
	}
	seen[typ] = true
	switch typ.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		checkFieldTags(t, typ.Elem(), seen)
	case reflect.Struct:
		for f := range typ.Fields() {
			if !f.IsExported() && !f.Anonymous {
				continue
			}
			if !f.Anonymous && !numberedField.MatchString(f.Tag.Get("cbor")) {
				t.Errorf("%s.%s is stored under its name: give it a tag with a number", typ, f.Name)
			}
			checkFieldTags(t, f.Type, seen)
		}
	default:
	}
}
