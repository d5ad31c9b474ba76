package objects

import (
	"encoding/base64"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/meta"
)

func sumOf(algorithm, b string) meta.ObjectChecksum {
	h := Hashes[algorithm]()
	h.Write([]byte(b))
	return meta.ObjectChecksum{Algorithm: algorithm, Value: base64.StdEncoding.EncodeToString(h.Sum(nil))}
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
			sums  meta.UploadSums
			given meta.ObjectChecksum
			want  meta.ObjectChecksum
			code  string
		}
		tries := []try{
			{meta.UploadSums{}, meta.ObjectChecksum{}, meta.ObjectChecksum{}, ""},
			{meta.UploadSums{Algorithm: algorithm}, meta.ObjectChecksum{}, composite, ""},
			{meta.UploadSums{Algorithm: algorithm}, composite, composite, ""},
			{meta.UploadSums{Algorithm: algorithm}, plain, composite, ""},
			{meta.UploadSums{Algorithm: algorithm}, wrong, meta.ObjectChecksum{}, "bad_digest"},
			{meta.UploadSums{}, composite, composite, ""},
			{meta.UploadSums{}, wrong, meta.ObjectChecksum{}, "bad_digest"},
			{meta.UploadSums{}, meta.ObjectChecksum{Algorithm: "md4", Value: "AAAA"}, meta.ObjectChecksum{}, "checksum_missing"},
		}
		if CanCombineChecksums(algorithm) {
			tries = append(tries,
				try{meta.UploadSums{Algorithm: algorithm, Whole: true}, meta.ObjectChecksum{}, whole, ""},
				try{meta.UploadSums{Algorithm: algorithm, Whole: true}, whole, whole, ""},
				try{meta.UploadSums{Algorithm: algorithm, Whole: true}, wrong, meta.ObjectChecksum{}, "bad_digest"},
				try{meta.UploadSums{}, whole, whole, ""},
			)
		}
		for _, tt := range tries {
			if got, err := MultipartChecksum(tt.sums, tt.given, parts); got != tt.want || storage.CodeOf(err) != tt.code {
				t.Errorf("%s, %+v with %+v: %+v, %v", algorithm, tt.sums, tt.given, got, err)
			}
		}
		parts[2].Checksum = meta.ObjectChecksum{}
		if got, err := MultipartChecksum(meta.UploadSums{Algorithm: algorithm}, meta.ObjectChecksum{}, parts); got != (meta.ObjectChecksum{}) || err != nil {
			t.Errorf("%s of parts without one: %+v, %v", algorithm, got, err)
		}
		if _, err := MultipartChecksum(meta.UploadSums{Algorithm: algorithm}, whole, parts); storage.CodeOf(err) != "checksum_missing" {
			t.Errorf("%s of parts without one is compared: %v", algorithm, err)
		}
	}
}

// TestCopiedChecksums copies objects and parts whose checksums are known, and others.
func TestCopiedChecksums(t *testing.T) {
	t.Parallel()
	s, _, c := newService(t)
	s.partBytesMin = 1
	if _, err := s.Put(t.Context(), c, Write{Bucket: "one", Key: "single"}, 5, strings.NewReader("hello"), func() (string, meta.ObjectChecksum, error) {
		return etag("hello"), meta.ObjectChecksum{}, nil
	}); err != nil {
		t.Fatal(err)
	}
	for _, algorithm := range []string{"crc64nvme", "sha256"} {
		o, err := s.Copy(t.Context(), c, Source{Name: Name{Bucket: "one", Key: "single"}}, Write{Bucket: "one", Key: algorithm, Sums: meta.UploadSums{Algorithm: algorithm}}, false)
		if err != nil || o.Checksum != sumOf(algorithm, "hello") {
			t.Errorf("copy with %s: %+v, %v", algorithm, o, err)
		}
	}
	u, err := s.Begin(t.Context(), c, Write{Bucket: "one", Key: "parts", Sums: meta.UploadSums{Algorithm: "crc32", Whole: true}})
	if err != nil {
		t.Fatal(err)
	}
	var parts []Part
	for number, from := range []Source{{Name: Name{Bucket: "one", Key: "single"}}, {Name: Name{Bucket: "one", Key: "sha256"}, Offset: 1, Length: 3}} {
		p, err := s.UploadPartCopy(t.Context(), c, UploadName{Bucket: "one", Key: "parts", ID: u.ID}, number+1, from)
		if err != nil {
			t.Fatal(err)
		}
		parts = append(parts, p)
	}
	o, err := s.CompleteUpload(t.Context(), c, UploadName{Bucket: "one", Key: "parts", ID: u.ID}, parts, Condition{Checksum: sumOf("crc32", "helloell")})
	if err != nil || o.Checksum != sumOf("crc32", "helloell") {
		t.Errorf("%+v, %v", o, err)
	}
	copied, err := s.Copy(t.Context(), c, Source{Name: Name{Bucket: "one", Key: "parts"}}, Write{Bucket: "one", Key: "again", Sums: meta.UploadSums{Algorithm: "crc32c"}}, false)
	if err != nil || copied.Checksum != sumOf("crc32c", "helloell") {
		t.Errorf("copy of parts: %+v, %v", copied, err)
	}
	if o, all, more, err := s.ObjectParts(t.Context(), c, Name{Bucket: "one", Key: "parts"}, 1, 5); err != nil || more || o.Parts != 2 || len(all) != 1 || all[0].Checksum != sumOf("crc32", "ell") {
		t.Errorf("parts: %+v, %+v, %t, %v", o, all, more, err)
	}
}
