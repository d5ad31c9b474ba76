package storage

import "testing"

// TestProve (invariant I2): only bytes that match their CID become a VerifiedBlob.
// TestVerifySentBlob: the sender's CRC replaces the hash only if it matches.
func TestVerifySentBlob(t *testing.T) {
	t.Parallel()
	content, other := []byte("as it was sent"), []byte("as it was kept")
	cid := SumCID(content)
	sent, err := VerifyBlob(cid, content)
	if err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		content []byte
		crc     uint32
		ok      bool
	}{
		"as sent":                  {content, sent.CRC(), true},
		"with a wrong CRC":         {content, sent.CRC() ^ 1, true}, // it is hashed
		"changed":                  {other, sent.CRC(), false},
		"shorter":                  {content[1:], sent.CRC(), false},
		"not hashed by the sender": {other, crcOfPiece(crcOfCID(cid), 0, other), true}, // members are trusted
	} {
		if got, err := VerifySentBlob(cid, tc.content, tc.crc); (err == nil) != tc.ok || tc.ok && got.CID() != cid {
			t.Errorf("%s: %v", name, err)
		}
	}
}
