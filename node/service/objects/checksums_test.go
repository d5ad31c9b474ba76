package objects

import (
	"encoding/base64"
	"strings"
	"testing"

	"ringbin/storage"
)

func sumOf(algorithm, b string) Checksum {
	h := Hashes[algorithm]()
	h.Write([]byte(b))
	return Checksum{Algorithm: algorithm, Value: base64.StdEncoding.EncodeToString(h.Sum(nil))}
}

// TestJoinedChecksum compares the checksum of an object in parts with that of its bytes.
func TestJoinedChecksum(t *testing.T) {
	t.Parallel()
	texts := []string{strings.Repeat("ringbin", 1000), "", "a", strings.Repeat("x", 70_001)}
	for algorithm := range Hashes {
		var parts []Part
		var sums strings.Builder
		for i, text := range texts {
			sum := sumOf(algorithm, text)
			b, _ := base64.StdEncoding.DecodeString(sum.Value)
			sums.Write(b)
			parts = append(parts, Part{Number: i + 1, Size: int64(len(text)), Checksum: sum})
		}
		composite := sumOf(algorithm, sums.String())
		plain := composite
		composite.Value += "-4"
		whole := sumOf(algorithm, strings.Join(texts, ""))
		wrong := sumOf(algorithm, "wrong")
		type try struct {
			sums  Sums
			given Checksum
			want  Checksum
			code  string
		}
		tries := []try{
			{Sums{}, Checksum{}, Checksum{}, ""},
			{Sums{Algorithm: algorithm}, Checksum{}, composite, ""},
			{Sums{Algorithm: algorithm}, composite, composite, ""},
			{Sums{Algorithm: algorithm}, plain, composite, ""},
			{Sums{Algorithm: algorithm}, wrong, Checksum{}, "bad_digest"},
			{Sums{}, composite, composite, ""},
			{Sums{}, wrong, Checksum{}, "bad_digest"},
			{Sums{}, Checksum{Algorithm: "md4", Value: "AAAA"}, Checksum{}, "checksum_missing"},
		}
		if CanJoin(algorithm) {
			tries = append(tries,
				try{Sums{Algorithm: algorithm, Whole: true}, Checksum{}, whole, ""},
				try{Sums{Algorithm: algorithm, Whole: true}, whole, whole, ""},
				try{Sums{Algorithm: algorithm, Whole: true}, wrong, Checksum{}, "bad_digest"},
				try{Sums{}, whole, whole, ""},
			)
		}
		for _, tt := range tries {
			if got, err := JoinedChecksum(tt.sums, tt.given, parts); got != tt.want || storage.CodeOf(err) != tt.code {
				t.Errorf("%s, %+v with %+v: %+v, %v", algorithm, tt.sums, tt.given, got, err)
			}
		}
		parts[2].Checksum = Checksum{}
		if got, err := JoinedChecksum(Sums{Algorithm: algorithm}, Checksum{}, parts); got != (Checksum{}) || err != nil {
			t.Errorf("%s of parts without one: %+v, %v", algorithm, got, err)
		}
		if _, err := JoinedChecksum(Sums{Algorithm: algorithm}, whole, parts); storage.CodeOf(err) != "checksum_missing" {
			t.Errorf("%s of parts without one is compared: %v", algorithm, err)
		}
	}
}

// TestCopiedChecksums copies objects and parts whose checksums are known, and others.
func TestCopiedChecksums(t *testing.T) {
	t.Parallel()
	s, _, c := newService(t)
	s.partBytesMin = 1
	if _, err := s.Put(t.Context(), c, Write{Bucket: "one", Key: "single"}, 5, strings.NewReader("hello"), func() (string, Checksum, error) {
		return etag("hello"), Checksum{}, nil
	}); err != nil {
		t.Fatal(err)
	}
	for _, algorithm := range []string{"crc64nvme", "sha256"} {
		o, err := s.Copy(t.Context(), c, Source{Name: Name{Bucket: "one", Key: "single"}}, Write{Bucket: "one", Key: algorithm, Sums: Sums{Algorithm: algorithm}}, false)
		if err != nil || o.Checksum != sumOf(algorithm, "hello") {
			t.Errorf("copy with %s: %+v, %v", algorithm, o, err)
		}
	}
	u, err := s.Begin(t.Context(), c, Write{Bucket: "one", Key: "parts", Sums: Sums{Algorithm: "crc32", Whole: true}})
	if err != nil {
		t.Fatal(err)
	}
	var parts []Part
	for number, from := range []Source{{Name: Name{Bucket: "one", Key: "single"}}, {Name: Name{Bucket: "one", Key: "sha256"}, Offset: 1, Length: 3}} {
		p, err := s.CopyPart(t.Context(), c, "one", "parts", u.ID, number+1, from)
		if err != nil {
			t.Fatal(err)
		}
		parts = append(parts, p)
	}
	o, err := s.Complete(t.Context(), c, "one", "parts", u.ID, parts, Condition{Checksum: sumOf("crc32", "helloell")})
	if err != nil || o.Checksum != sumOf("crc32", "helloell") {
		t.Errorf("%+v, %v", o, err)
	}
	copied, err := s.Copy(t.Context(), c, Source{Name: Name{Bucket: "one", Key: "parts"}}, Write{Bucket: "one", Key: "again", Sums: Sums{Algorithm: "crc32c"}}, false)
	if err != nil || copied.Checksum != sumOf("crc32c", "helloell") {
		t.Errorf("copy of parts: %+v, %v", copied, err)
	}
	if o, all, more, err := s.ObjectParts(t.Context(), c, Name{Bucket: "one", Key: "parts"}, 1, 5); err != nil || more || o.Parts != 2 || len(all) != 1 || all[0].Checksum != sumOf("crc32", "ell") {
		t.Errorf("parts: %+v, %+v, %t, %v", o, all, more, err)
	}
}
