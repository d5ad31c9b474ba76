package storage

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"testing"
)

func testShards(content CID, s Scheme) (names []CID) {
	for i := range ShardCount {
		names = append(names, content.Shard(s, i, bytes.Repeat([]byte{byte(0xf0 - i)}, ShardHashBytes)))
	}
	return names
}

// TestShardNamesArePinned checks the three encodings of a name, which are in file names, keys and the Raft log.
func TestShardNamesArePinned(t *testing.T) {
	t.Parallel()
	content := SumCID(make([]byte, CodedMin+1))
	shard := testShards(content, Scheme42)[5]
	digest := content.Digest()
	payload := hex.EncodeToString(digest[:46]) + "0405" + "ebebebebebebebebebebebebebebebeb"
	binary, _ := shard.MarshalBinary()
	for what, c := range map[string][2]string{
		"key":    {hex.EncodeToString(shard.AppendKey(nil)), "800000200001" + payload},
		"binary": {hex.EncodeToString(binary), "000000200001" + payload + "73"},
		"text":   {shard.String(), cidText.EncodeToString(binary[:CIDBinaryMax]) + ".shard"},
	} {
		if c[0] != c[1] {
			t.Errorf("the %s is %s, want %s", what, c[0], c[1])
		}
	}
	if shard.Size() != CodedMin/4+1 || shard.ContentSize() != content.Size() || shard.Partition() != content.Partition() {
		t.Errorf("size %d of %d, partition %d", shard.Size(), shard.ContentSize(), shard.Partition())
	}
}

func TestShardNamesRoundTripAndSort(t *testing.T) {
	t.Parallel()
	small, large := SumCID(make([]byte, CodedMin)), SumCID(make([]byte, CodedMin+1))
	sorted := slices.Concat([]CID{small, large}, testShards(small, Scheme33), testShards(small, Scheme42), testShards(large, Scheme33))
	for i, name := range sorted {
		binary, _ := name.MarshalBinary()
		fromBinary, _ := CIDFromBinary(binary)
		fromKey, _ := CIDFromKey(name.AppendKey(nil))
		fromText, _ := ParseBlobName(name.String())
		if fromBinary != name || fromKey != name || fromText != name || !name.Storable() {
			t.Errorf("%s comes back as %s, %s and %s", name, fromBinary, fromKey, fromText)
		}
		if i > 0 && (sorted[i-1].Compare(name) >= 0 || bytes.Compare(sorted[i-1].AppendKey(nil), name.AppendKey(nil)) >= 0) {
			t.Errorf("%s does not sort after %s", name, sorted[i-1])
		}
		if name.IsShardOf(small) != (i >= 2 && i < 14) {
			t.Errorf("IsShardOf is wrong for %s", name)
		}
	}
}

// TestClientsCannotNameShards checks every text that a client could send, and that such a CID stays what it is.
func TestClientsCannotNameShards(t *testing.T) {
	t.Parallel()
	shard := testShards(SumCID(make([]byte, CodedMin)), Scheme42)[0]
	if _, err := ParseCID(shard.String()); err == nil || new(CID).UnmarshalText([]byte(shard.String())) == nil {
		t.Error("the name of a shard is accepted as a CID")
	}
	alias, err := ParseCID(cidText.EncodeToString(shard.AppendKey(nil)))
	binary, _ := alias.MarshalBinary()
	again, _ := CIDFromBinary(binary)
	if err != nil || alias.IsShard() || alias.Storable() || alias.Size() != 1<<47+CodedMin || again != alias {
		t.Errorf("the CID with the key of a shard is %+v: %v", alias, err)
	}
	for _, text := range []string{SumCID([]byte("short")).String(), alias.String(), shard.Shard(5, 0, shard.ShardHash()).String()[:cidCharsMax], shard.Shard(4, 6, shard.ShardHash()).String()[:cidCharsMax]} {
		if name, err := ParseBlobName(text + ".shard"); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

func TestShardIsCheckedAgainstItsName(t *testing.T) {
	t.Parallel()
	body := bytes.Repeat([]byte{7}, CodedMin/4)
	hash := sha256.Sum256(body)
	shard := SumCID(make([]byte, CodedMin)).Shard(Scheme42, 4, hash[:])
	if _, err := VerifyBlob(shard, body); err != nil {
		t.Error(err)
	}
	body[9]++
	if _, err := VerifyBlob(shard, body); CodeOf(err) != "hash_mismatch" {
		t.Errorf("other bytes give %v", err)
	}
}
