package meta

import (
	"bytes"
	"testing"

	"ringbin/storage"
	"ringbin/storage/table"
)

func goldenObjectHeader() ObjectHeader {
	return ObjectHeader{
		ContentType: "text/plain", CacheControl: "no-store", ContentDisposition: "attachment", ContentEncoding: "gzip", ContentLanguage: "de",
		Expires: "0", Meta: map[string]string{"mtime": "1700000000.5", "a": "ä"},
	}
}

func goldenRules() []ExpiryRule {
	return []ExpiryRule{{ID: "old photos", Prefix: "2026/", Disabled: true, Days: 30, UploadDays: 300, Filter: true}, {ID: "all", Days: 3650}}
}

func goldenProperties() ObjectProperties {
	return ObjectProperties{
		Lock: ObjectLock{Mode: LockCompliance, Until: testStart + dayMillis, Hold: true}, Tags: []Tag{{Key: "team", Value: "a"}}, Access: AccessPublic,
	}
}

func goldenGrants() []Grant {
	return []Grant{{Account: "acc_2", Actions: ActionGet | ActionAbort, Prefix: "2026/", Exact: true}, {Actions: ActionLocate}}
}

func goldenObjectCommands() []Command {
	cid := sized(1<<20, 0xab)
	var call Call
	copy(call[:], bytes.Repeat([]byte{0xcd}, len(call)))
	header, sum := goldenObjectHeader(), ObjectChecksum{Algorithm: "crc32", Value: "AAAAAA=="}
	match := ObjectMatch{Absent: true, ETag: "0cc175b9c0f1b6a831c399e269772661"}
	receipts := []storage.Receipt{{Node: "n1", Incarnation: 1, CID: cid, Generation: 17, Time: testStart, RingVersion: 7}}
	return []Command{
		CreateBucket{Name: "photos", Account: "acc_1", Public: true},
		UpdateBucket{Name: "photos", Public: new(true), Rules: new(goldenRules())},
		ExpireObjects{Bucket: "photos", Keys: []string{"2026/a.jpg", "b"}, Uploads: []string{"upload1"}, Search: testStart, Began: testStart + 1},
		DeleteBucket{Name: "photos"},
		PutObject{
			Bucket: "photos", Key: "2026/a.jpg", CID: cid, ETag: match.ETag, Header: header, Checksum: sum, Match: match, Call: call, Receipts: receipts,
		},
		CopyObject{
			FromBucket: "photos", FromKey: "2026/a.jpg", FromETag: match.ETag, FromModified: testStart, Bucket: "backup", Key: "b", Header: &header,
			Match: match, Call: call,
		},
		DeleteObjects{Bucket: "photos", Objects: []ObjectDeletion{{Key: "a", ETag: match.ETag}, {Key: "b"}}, Call: call},
		BeginUpload{ID: "upload1", Bucket: "photos", Key: "film", Header: header},
		PutPart{Upload: "upload1", Number: 300, CID: cid, ETag: match.ETag, Checksum: sum, Receipts: receipts},
		DropParts{Upload: "upload1", Numbers: []int64{1, 300}},
		MoveObjects{Bucket: "photos", Moves: []ObjectMove{{From: "a", To: "b", ETag: match.ETag, Modified: testStart, Records: [][]byte{{1, 2}}}}, MayPublish: true},
		ProtectUpload{Upload: "upload1", Private: true, Encryption: goldenEncryption()},
		CompleteUpload{Upload: "upload1", Revision: 300, Parts: 3, Size: 1 << 30, ETag: match.ETag + "-3", Checksum: sum, Match: match},
		AbortUpload{Upload: "upload1"},
		CreateS3Key{
			ID: "RBAAAAAAAAAAAAAAAAAA", Account: "acc_1", Name: "laptop", Hash: call, Sealed: []byte{1, 2, 3}, Scopes: []string{S3Read, S3Write}, Days: 30,
		},
		ResealS3Key{ID: "RBAAAAAAAAAAAAAAAAAA", Sealed: []byte{1, 2, 3}},
		UpdateObject{
			Bucket: "photos", Key: "a", Version: VersionNull, Retention: &ObjectLock{Mode: LockGovernance, Until: testStart, Hold: true}, Hold: new(true),
			Tags: &[]Tag{{Key: "team", Value: "a"}}, Access: new(AccessPrivate), Bypass: true,
		},
		SetBucketText{Bucket: "photos", Kind: TextCORS, Text: []byte("<CORSConfiguration/>")},
		PutMasterKey{Key: MasterKey{Number: 300, Sealed: []byte{1, 2, 3}}, Was: []byte{4}},
		SetWebhook{Name: "thumbs", URL: "https://thumbs.example.net/hook", Sealed: []byte{1, 2, 3}, Was: []byte{4}},
		RemoveWebhook{Name: "thumbs"},
		PassEvents{Webhook: "thumbs", Number: 300, Through: EventPosition{Index: 70_000, N: 300}, Lost: true, Told: 5},
	}
}

// goldenObjectReaders are the commands that return the values of goldenObjectValues.
var goldenObjectReaders = map[string]commandType{
	"Bucket": commandSpec(CreateBucket{}).typ, "ObjectWritten": commandSpec(PutObject{}).typ, "ObjectsDeleted": commandSpec(DeleteObjects{}).typ, "Upload": commandSpec(BeginUpload{}).typ,
}

// TestGoldenVersions checks the stored form of what buckets with versions have.
func TestGoldenVersions(t *testing.T) {
	t.Parallel()
	for name, v := range map[string]any{
		"Bucket": Bucket{
			Name: "photos", Account: "acc_1", Number: 300, Rules: []ExpiryRule{{ID: "old", OldDays: 30, OldKept: 3, Markers: true}},
			Versioning: VersionsEnabled, Sequence: 300, Versions: 4, OldBytes: 1 << 30, Lock: BucketLock{On: true, Mode: LockCompliance, Days: 30},
		},
		"ObjectWritten":  ObjectWritten{ETag: "e", Version: "8c000000000000a"},
		"ObjectsDeleted": ObjectsDeleted{Versions: map[int64]DeletedVersion{0: {ID: "8c000000000000a", Marker: true}}},
		"Upload":         Upload{ID: "upload1", Properties: goldenProperties(), LockedUntil: testStart, Holds: 2},
	} {
		stored, err := table.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		got, err := specs[goldenObjectReaders[name]].decodeValue(golden(t, "value-"+name+"-versions", stored))
		if err != nil {
			t.Fatal(err)
		}
		equal(t, name, got, v)
	}
}

// TestGoldenBucketConfiguration checks the stored form of what Level5 adds to a bucket's S3 configurations.
func TestGoldenBucketConfiguration(t *testing.T) {
	t.Parallel()
	b := Bucket{
		Name: "photos", Account: "acc_1", Number: 300, DatesSet: testStart, Ownership: OwnershipWriter, Options: OptionBucketKey,
		Block: NewPublicBlock(BlockPublicACLs | BlockPublicPolicy), InitialOwnership: true,
		Rules: []ExpiryRule{{
			ID: "a", Date: 22_000 * dayMillis, Tags: []Tag{{Key: "tmp", Value: "yes"}}, MinBytes: 300, BelowBytes: 1 << 40,
			Syntax: RuleSyntax{NoPrefix: true, And: true, MarkersFalse: true},
		}},
	}
	stored, err := table.Marshal(b)
	if err != nil {
		t.Fatal(err)
	}
	got, err := specs[goldenObjectReaders["Bucket"]].decodeValue(golden(t, "value-Bucket-configuration", stored))
	equal(t, "bucket", []any{got, err}, []any{b, error(nil)})
}

// TestGoldenOrigins checks the stored form of what an import adds to a version and to an upload.
func TestGoldenOrigins(t *testing.T) {
	t.Parallel()
	type records struct {
		Object Object
		Upload Upload
	}
	want := records{Object{ETag: "e", CID: sized(5, 'x'), Origin: ObjectOrigin{ID: "v1", Edited: true}}, Upload{ID: "upload1", Origin: "v2"}}
	stored, err := table.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	var got records
	err = table.Unmarshal(golden(t, "value-origins", stored), &got)
	equal(t, "records", []any{got, err}, []any{want, error(nil)})
}

func goldenEncryption() Encryption {
	return Encryption{Mode: WithClusterKey, Master: 300, Wrapped: []byte{1, 2, 3}}
}

func TestGoldenEncryption(t *testing.T) {
	t.Parallel()
	type records struct {
		Object  Object
		Upload  Upload
		Part    Part
		Bucket  Bucket
		Masters []MasterKey
	}
	want := records{
		Object{ETag: "e", CID: sized(40, 'x'), Encryption: goldenEncryption()},
		Upload{ID: "upload1", Encryption: Encryption{Mode: WithClientKey, Wrapped: []byte{4}}},
		Part{CID: sized(40, 'x'), ETag: "e", Mode: WithClientKey},
		Bucket{Name: "photos", Encryption: BucketEncryption{ByDefault: true, BlocksClientKeys: true}},
		[]MasterKey{{Number: 1, Sealed: []byte{5}}},
	}
	stored, err := table.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	var got records
	err = table.Unmarshal(golden(t, "value-encryption", stored), &got)
	equal(t, "records", []any{got, err}, []any{want, error(nil)})
}

func goldenObjectValues() []any {
	sum := ObjectChecksum{Algorithm: "crc32", Value: "AAAAAA=="}
	return []any{
		Bucket{Name: "photos", Account: "acc_1", Created: testStart, Number: 300, Objects: 4, Bytes: 1 << 40, Uploads: 5, Public: true, Rules: goldenRules(), Search: testStart + 1},
		ObjectWritten{Size: 1 << 20, ETag: "0cc175b9c0f1b6a831c399e269772661", Modified: testStart, Parts: 3, Checksum: sum},
		ObjectsDeleted{Refused: map[int64]string{0: "no_such_key", 300: "append_only"}},
		Upload{
			ID: "upload1", Bucket: "photos", Number: 300, Account: "acc_1", Key: "film", Begun: testStart, Expires: testStart + minute, Revision: 4,
			Header: goldenObjectHeader(), Size: 1 << 30, Objects: 5,
		},
	}
}
