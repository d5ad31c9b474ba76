package s3

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/encrypt"

	"ringbin/node"
	"ringbin/node/fairshare"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// TestEncryption checks that encryption is promised only if the operator has declared it.
func TestEncryption(t *testing.T) {
	t.Parallel()
	r, _ := newBucket(t)
	rule := func(algorithm string) string {
		return "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>" + algorithm +
			"</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>"
	}
	for _, tt := range []struct {
		method, path, body string
		header             http.Header
		without, with      int // status without the setting, and with it
		want               string
	}{
		{put, "/photos/a", "hello", http.Header{encryptionHeader: {"AES256"}}, 501, 200, "s3.encrypted_volumes"},
		{put, "/photos/b", "hello", http.Header{encryptionHeader: {"aws:kms"}}, 501, 501, "aws:kms"},
		{put, "/photos/c", "hello", http.Header{"X-Amz-Server-Side-Encryption-Customer-Algorithm": {"AES256"}}, 400, 400, "customer-key: is missing"},
		{put, "/photos/d", "hello", nil, 200, 200, ""},
		{head, "/photos/d", "", nil, 200, 200, ""},
		{post, "/photos/e?uploads", "", http.Header{encryptionHeader: {"AES256"}}, 501, 200, "s3.encrypted_volumes"},
		{get, "/photos?encryption", "", nil, 404, 200, "ServerSideEncryptionConfiguration"},
		{put, "/photos?encryption", rule("AES256"), nil, 501, 200, "s3.encrypted_volumes"},
		{put, "/photos?encryption", rule("aws:kms"), nil, 501, 501, "aws:kms"},
		{del, "/photos?encryption", "", nil, 204, 204, ""},
	} {
		for _, declared := range []bool{false, true} {
			r.set(t, meta.SettingsPatch{S3: &meta.S3Patch{EncryptedVolumes: &declared}})
			if tt.method == head {
				upload{payload: unsignedPayload}.send(t, r.url+tt.path, []byte("hello"))
			}
			q, err := http.NewRequestWithContext(t.Context(), tt.method, r.url+tt.path, strings.NewReader(tt.body))
			if err != nil {
				t.Fatal(err)
			}
			maps.Copy(q.Header, tt.header)
			sign(q, "KEY", testSecret, "ringbin")
			response := roundTrip(t, q)
			want := tt.without
			if declared {
				want = tt.with
			}
			shown := response.header.Get(encryptionHeader) == "AES256"
			if response.status != want || want >= 400 && !strings.Contains(response.text, tt.want) || shown != (declared && want == 200 && strings.HasPrefix(tt.path, "/photos/")) {
				t.Errorf("%s %s %v, declared %t: %+v", tt.method, tt.path, tt.header, declared, response)
			}
		}
	}
}

// TestClientKeysNeedTLS checks from where a node accepts a client's key. 10.0.0.1 is a trusted proxy.
func TestClientKeysNeedTLS(t *testing.T) {
	t.Parallel()
	key, err := encrypt.NewSSEC(make([]byte, 32))
	if err != nil {
		t.Fatal(err)
	}
	byBehindTLS := map[bool]*rig{false: newRig(t), true: newRigWith(t, func(c *node.Config) { c.BehindTLS = true })}
	for _, tt := range []struct {
		from, client, scheme string // the last two are forwarded
		tls, behindTLS, want bool
	}{
		{from: "127.0.0.1", want: true},
		{from: "192.0.2.1", tls: true, want: true},
		{from: "10.0.0.1", client: "192.0.2.1", scheme: "https", want: true},
		{from: "127.0.0.1", client: "192.0.2.1", behindTLS: true, want: true},
		{from: "192.168.0.1", client: "127.0.0.1", scheme: "https", behindTLS: true},
		{from: "192.0.2.1"},
		{from: "192.0.2.1", client: "127.0.0.1", scheme: "https"},
		{from: "192.0.2.1", behindTLS: true},
		{from: "10.0.0.1", client: "192.0.2.1"},
		{from: "10.0.0.1", client: "192.0.2.1", scheme: "http", tls: true},
	} {
		r := httptest.NewRequestWithContext(t.Context(), get, "/photos/a", http.NoBody)
		r.RemoteAddr, r.Header = tt.from+":1234", http.Header{"X-Forwarded-For": {tt.client}, "X-Forwarded-Proto": {tt.scheme}}
		if tt.tls {
			r.TLS = &tls.ConnectionState{}
		}
		key.Marshal(r.Header)
		c := &call{r: r, s: Services{Service: byBehindTLS[tt.behindTLS].Service}}
		if err := c.parseClientKeys(); (err == nil) != tt.want || (c.protection.ClientKey != nil) != tt.want {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}

func TestWrongSignatureHidesClientKeys(t *testing.T) {
	t.Parallel()
	const key = "c2VjcmV0"
	q, err := http.NewRequestWithContext(t.Context(), put, newRig(t).url+"/photos/a", http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	q.Header = http.Header{clientKeyHeaders + "Key": {key}, sourceKeyHeaders + "Key": {key}, clientKeyHeaders + "Key-Md5": {key}}
	sign(q, "KEY", "another secret", "ringbin")
	if text := roundTrip(t, q).text; strings.Count(text, "(hidden)") != 3 || strings.Contains(text, key) {
		t.Error(text)
	}
}

// TestClientKeyInForm checks that a form's key needs TLS up to the proxy, and that no error shows it.
func TestClientKeyInForm(t *testing.T) {
	t.Parallel()
	key, err := encrypt.NewSSEC(make([]byte, 32))
	if err != nil {
		t.Fatal(err)
	}
	h, fields, conditions := http.Header{}, map[string]string{}, ""
	key.Marshal(h)
	for name := range h {
		fields[name] = h.Get(name)
		conditions += fmt.Sprintf(`,{%q:%q}`, name, h.Get(name))
	}
	other := maps.Clone(fields)
	other[clientKeyHeaders+"Key-Md5"] = "other"
	through := func(scheme string) http.Header {
		return http.Header{"X-Forwarded-For": {"192.0.2.1"}, "X-Forwarded-Proto": {scheme}}
	}
	r := newRigWith(t, func(c *node.Config) { c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")} }).withBucket(t)
	for want, form := range map[int][]testForm{
		204: {{header: through("https"), fields: fields}},
		400: {{header: through("http"), fields: fields}},
		403: {{fields: other}, {secret: "wrong", fields: fields}},
	} {
		for _, f := range form {
			f.conditions = conditions
			if got := f.send(t, r); got.status != want || strings.Contains(got.text, h.Get(clientKeyHeaders+"Key-Md5")) || strings.Contains(got.text, "<StringToSign>") {
				t.Errorf("%+v: %+v", f, got)
			}
		}
	}
}

// TestDeclarationKeepsADefault repeats a bucket's configuration while s3.encryption is off, as Terraform does.
func TestDeclarationKeepsADefault(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, func(*node.Config) {}).withBucket(t)
	for _, had := range []bool{false, true} {
		r.set(t, meta.SettingsPatch{S3: &meta.S3Patch{Encryption: new(meta.EncryptionRequested)}})
		check(t, r.Objects.Configure(t.Context(), r.owner, meta.UpdateBucket{Name: "photos", Encryption: &meta.BucketEncryption{ByDefault: had}}))
		r.set(t, meta.SettingsPatch{S3: &meta.S3Patch{Encryption: new(meta.EncryptionOff), EncryptedVolumes: new(true)}})
		c := &call{r: httptest.NewRequestWithContext(t.Context(), put, "/", http.NoBody), s: Services{Service: r.Service}, caller: r.owner, bucket: "photos"}
		if has, err := c.checkDefaultEncryption(encryption); has != had || err != nil {
			t.Error(had, has, err)
		}
	}
}

func TestDownloadsTakeOnlySpareMemory(t *testing.T) {
	t.Parallel()
	r, key := newRig(t).withBucket(t), objects.NewClientKey([32]byte{1})
	text := strings.Repeat("0123456789", 20_000)
	_, err := r.Objects.Put(t.Context(), r.owner, objects.Write{Bucket: "photos", Key: "k", Protection: objects.Protection{ClientKey: key}}, -1, strings.NewReader(text),
		func() (string, meta.ObjectChecksum, error) { return "e", meta.ObjectChecksum{}, nil })
	check(t, err)
	const room = 16 << 20
	pool := fairshare.New(room, room)
	downloads := make([]objects.Content, 40)
	for i := range downloads {
		ctx, release := pool.WithReservation(t.Context())
		t.Cleanup(release)
		if _, downloads[i], err = r.Objects.Open(ctx, r.owner, objects.Name{Bucket: "photos", Key: "k", ClientKey: key}); err != nil {
			t.Fatal(i, err)
		}
	}
	if pool.IsIdle() || pool.Used() > room/8 {
		t.Errorf("the downloads hold %d of %d bytes", pool.Used(), room)
	}
	for i, d := range downloads {
		if got, err := io.ReadAll(d); errors.Join(err, d.Close()) != nil || string(got) != text {
			t.Errorf("download %d has %d bytes: %v", i, len(got), err)
		}
	}
	if !pool.IsIdle() {
		t.Errorf("%d bytes stay reserved", pool.Used())
	}
}
