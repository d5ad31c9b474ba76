package s3

import (
	"context"
	"encoding/xml"
	"errors"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

func TestOperationsDeclarePermissionAndLimit(t *testing.T) {
	t.Parallel()
	for _, op := range table {
		if op.needs.actions == 0 || op.body == 0 {
			t.Errorf("%s must declare its permission and its body limit", op.name)
		}
	}
}

func TestDecodeXMLIgnoresHarmlessElements(t *testing.T) {
	t.Parallel()
	for text, valid := range map[string]bool{
		"<D><Object><Key>a</Key><LastModified>x</LastModified><Owner><ID>x</ID></Owner></Object></D>":        true,
		"<D><Part><ChecksumMD5>x</ChecksumMD5><ChecksumXXHASH3>x</ChecksumXXHASH3></Part></D>":               true,
		"<CreateBucketConfiguration><StorageClass/><Location><Name/></Location></CreateBucketConfiguration>": true,
		"<D><Object><Key>a</Key><Owner><VersionId>1</VersionId></Owner></Object></D>":                        false,
		"<D><Object><Key>a</Key><VersionID>1</VersionID></Object></D>":                                       false,
		"<D><LastModified>x</LastModified></D>":                                                              false,
	} {
		var in struct {
			Object deletions
			Part   partList
		}
		if err := decodeXML(t.Context(), []byte(text), &in); (err == nil) != valid {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestDecodeXMLLimits(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for want, inner := range map[string]string{
		"more than 200000 elements": strings.Repeat("<Rule/>", xmlNodesMax),
		"exceeds 32 KiB":            "<Rule " + strings.Repeat(`xmlns="" `, xmlTokenBytesMax) + "/>",
		"Unknown element Rule":      strings.Repeat("<Rule>", 1000),
	} {
		err := decodeXML(t.Context(), []byte("<LifecycleConfiguration>"+inner+"</LifecycleConfiguration>"), &lifecycle{})
		if r := errorResponseFor(err); r.status != http.StatusBadRequest || !strings.Contains(r.text, want) {
			t.Errorf("got %+v, want %q", r, want)
		}
	}
}

func TestDecodeXMLStopsWhenCancelled(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := decodeXML(ctx, []byte("<LifecycleConfiguration/>"), &lifecycle{}); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

func TestPreflightLimits(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, func(*node.Config) {}).withBucket(t)
	for _, tt := range []struct {
		headers int
		rate    int64 // requests per minute; 0: no limit
		want    int
	}{
		{preflightHeadersMax, 0, http.StatusNoContent},
		{preflightHeadersMax + 1, 0, http.StatusBadRequest},
		{1, 1, http.StatusNoContent},
		{1, 1, http.StatusServiceUnavailable},
	} {
		r.set(t, meta.SettingsPatch{RateIPPerMinute: &tt.rate})
		q := httptest.NewRequestWithContext(t.Context(), http.MethodOptions, r.url+"/photos/a", http.NoBody)
		q.Host = TestDomain
		q.Header.Set("Origin", "https://app.example")
		q.Header.Set("Access-Control-Request-Headers", strings.Repeat("a,", tt.headers))
		w := httptest.NewRecorder()
		if r.handler.ServeHTTP(w, q); w.Code != tt.want {
			t.Errorf("%+v: got %d %s", tt, w.Code, w.Body)
		}
	}
}

// xmlSeeds are valid documents, each with the type that it is decoded into.
var xmlSeeds = map[string]reflect.Type{
	`<LifecycleConfiguration><Rule><ID>a</ID><Filter><Prefix>tmp/</Prefix></Filter><Status>Enabled</Status><Expiration><Days>2</Days></Expiration></Rule></LifecycleConfiguration>`:                                reflect.TypeFor[lifecycle](),
	`<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod><MaxAgeSeconds>5</MaxAgeSeconds></CORSRule></CORSConfiguration>`:                                               reflect.TypeFor[corsRules](),
	`<NotificationConfiguration><QueueConfiguration><Queue>q</Queue><Filter><S3Key><FilterRule><Name>prefix</Name><Value>a</Value></FilterRule></S3Key></Filter></QueueConfiguration></NotificationConfiguration>`: reflect.TypeFor[notification](),
	`<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>`:                                                                                                                                  reflect.TypeFor[tagging](),
}

var xmlPieces = regexp.MustCompile(`<[^>]*>|[^<]+`)

// FuzzDecodeXML checks that every rejection is the client's error, and that no text of an accepted document is
// lost. Its seeds are valid documents with some tags and texts moved, repeated or removed.
func FuzzDecodeXML(f *testing.F) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, document := range slices.Sorted(maps.Keys(xmlSeeds)) {
		f.Add(document)
		for range 250 {
			pieces := xmlPieces.FindAllString(document, -1)
			from := random.IntN(len(pieces))
			to := min(from+1+random.IntN(3), len(pieces))
			span := slices.Clone(pieces[from:to])
			if random.IntN(2) == 0 {
				pieces = slices.Delete(pieces, from, to)
			}
			f.Add(strings.Join(slices.Insert(pieces, random.IntN(len(pieces)+1), span...), ""))
		}
	}
	f.Fuzz(func(t *testing.T, document string) {
		for _, into := range xmlSeeds {
			v := reflect.New(into).Interface()
			if err := decodeXML(t.Context(), []byte(document), v); err != nil {
				if storage.KindOf(err) != storage.KindInvalid {
					t.Errorf("%s: %v", document, err)
				}
				continue
			}
			if again, err := xml.Marshal(v); err != nil || textBytes(string(again)) != textBytes(document) {
				t.Errorf("%s was read as %s, %v", document, again, err)
			}
		}
	})
}

// textBytes counts the bytes of a document's texts, without white space.
func textBytes(document string) (n int) {
	for d := xml.NewDecoder(strings.NewReader(strings.TrimPrefix(document, "\uFEFF"))); ; {
		token, err := d.Token()
		if err != nil {
			return n
		}
		if text, ok := token.(xml.CharData); ok {
			n += len(strings.Join(strings.Fields(string(text)), ""))
		}
	}
}
