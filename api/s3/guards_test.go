package s3

import (
	"encoding/base64"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"testing"
	"time"

	"ringbin/storage"
)

func TestPresignedLifetime(t *testing.T) {
	t.Parallel()
	const today = "20130524"
	for name, tt := range map[string]struct {
		day, expires string
		age          time.Duration
		code         string
	}{
		"valid":                {today, "60", 0, ""},
		"last moment":          {today, "60", time.Minute, ""},
		"expired":              {today, "60", time.Minute + 1, codeExpired},
		"first moment":         {today, "60", -15 * time.Minute, ""},
		"not valid yet":        {today, "60", -15*time.Minute - 1, codeExpired},
		"shortest":             {today, "1", 0, ""},
		"too short":            {today, "0", 0, codeURLParameter},
		"longest":              {today, "604800", 0, ""},
		"too long":             {today, "604801", 0, codeURLParameter},
		"scope of another day": {"20130523", "60", 0, codeMalformed},
	} {
		s := signature{presigned: true, date: today + "T000000Z", scope: tt.day + "/r/s3/aws4_request"}
		err := s.checkTime(url.Values{"X-Amz-Expires": {tt.expires}}, exampleTime.Add(tt.age))
		if storage.CodeOf(err) != tt.code {
			t.Errorf("%s: %v, want %q", name, err, tt.code)
		}
	}
}

func TestSignatureV2Lifetime(t *testing.T) {
	t.Parallel()
	header := http.Header{"Date": {exampleTime.Format(http.TimeFormat)}}
	query := url.Values{"Expires": {strconv.FormatInt(exampleTime.Unix(), 10)}}
	for _, tt := range []struct {
		presigned bool
		later     time.Duration
		code      string
	}{
		{true, 0, ""},
		{true, time.Second, codeExpired},
		{false, 15 * time.Minute, ""},
		{false, 15*time.Minute + 1, codeSkewed},
		{false, -15*time.Minute - 1, codeSkewed},
	} {
		s := signature{v2: true, presigned: tt.presigned}
		if _, err := s.checkTimeV2(header, query, exampleTime.Add(tt.later)); storage.CodeOf(err) != tt.code {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}

func TestCredentialTerms(t *testing.T) {
	t.Parallel()
	const valid = "KEY/20130524/r/s3/aws4_request"
	for name, tt := range map[string]struct {
		service, credential, headers, given string
		want                                bool
	}{
		"valid":         {"", valid, "host", "0", true},
		"no key":        {"", "/20130524/r/s3/aws4_request", "host", "0", false},
		"longer scope":  {"", valid + "/x", "host", "0", false},
		"meant for STS": {"", "KEY/20130524/r/sts/aws4_request", "host", "0", false},
		"sent to STS":   {"sts", valid, "host", "0", false},
		"another end":   {"", valid + "x", "host", "0", false},
		"no headers":    {"", valid, "", "0", false},
		"no signature":  {"", valid, "host", "", false},
	} {
		s := signature{service: tt.service, given: tt.given}
		if err := s.setCredential(tt.credential, tt.headers); (err == nil) != tt.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestFormPolicyTerms(t *testing.T) {
	t.Parallel()
	p, err := parseFormPolicy(base64.StdEncoding.EncodeToString([]byte(`{"expiration":"2013-05-24T00:01:00Z","conditions":[
		{"bucket":"b"}, ["eq","$acl","private"], ["starts-with","$key","up/"], ["starts-with","$Content-Type","image/"],
		["content-length-range",3,5], ["content-length-range",1,9]]}`)))
	check(t, err)
	if p.minimum != 3 || p.maximum != 5 {
		t.Errorf("a second range widens the first to %d-%d", p.minimum, p.maximum)
	}

	type values = map[string]string
	for name, tt := range map[string]struct {
		changed values
		later   time.Duration
		want    bool
	}{
		"valid":                  {want: true},
		"last moment":            {later: time.Minute - 1, want: true},
		"expired":                {later: time.Minute},
		"longer bucket":          {changed: values{"bucket": "b2"}},
		"longer value for eq":    {changed: values{"acl": "private2"}},
		"empty value":            {changed: values{"acl": ""}},
		"prefix further on":      {changed: values{"key": "a/up/"}},
		"comma in the key":       {changed: values{"key": "up/a,b"}, want: true},
		"second type":            {changed: values{"content-type": "image/png,text/html"}},
		"field with no rule":     {changed: values{"x-amz-meta-a": "1"}},
		"free field":             {changed: values{"policy": "1"}, want: true},
		"field with free prefix": {changed: values{"x-ignore-a": "1"}, want: true},
	} {
		form := values{"bucket": "b", "acl": "private", "key": "up/a", "content-type": "image/png"}
		maps.Copy(form, tt.changed)
		if err := p.checkFields(form, exampleTime.Add(tt.later)); (err == nil) != tt.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestCORSRuleTerms(t *testing.T) {
	t.Parallel()
	const origin = "https://a.example"
	for name, tt := range map[string]struct {
		pattern, origin, method string
		headers                 []string
		want                    bool
	}{
		"allowed":            {origin, origin, get, nil, true},
		"longer origin":      {origin, origin + ".test", get, nil, false},
		"another method":     {origin, origin, put, nil, false},
		"listed header":      {origin, origin, get, []string{"x-amz-date"}, true},
		"one other header":   {origin, origin, get, []string{"range", "x-amz-date"}, false},
		"wildcard":           {"https://*.example", origin, get, nil, true},
		"another beginning":  {"http://*.example", origin, get, nil, false},
		"another end":        {"https://*.test", origin, get, nil, false},
		"overlapping halves": {"https://a.*.example", origin, get, nil, false},
		"no origin":          {"*", "", get, nil, false},
	} {
		text, err := EncodeCORS([]CORSRule{{Origins: []string{tt.pattern}, Methods: []string{get}, Headers: []string{"X-Amz-*"}}})
		check(t, err)
		if got := findCORSRule(text, tt.origin, tt.method, tt.headers) != nil; got != tt.want {
			t.Errorf("%s: allowed is %t", name, got)
		}
	}
}
