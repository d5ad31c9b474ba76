package s3

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"html"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringbin/api/web"
	"ringbin/api/web/fields"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// This file implements S3's POST uploads, with which an HTML form can upload an object without an access key.
// The bucket's owner signs a policy that limits what the form may send, and until when. The signature is a form
// field, not a header, so the server can recognise such an upload as an S3 request only by its path.

// Limits of the fields before the file.
const (
	formFieldsMax = 100
	formBytesMax  = 20 << 10 // of their names and values
)

// Codes of errors about forms.
const (
	codeFileTooSmall = "file_too_small"
	codeFormPolicy   = "form_policy_invalid"
	codeFormRefused  = "form_refused"
	codeFormTooLarge = "form_too_large"
)

// IsFormUpload reports whether a request looks like an HTML form upload to /BUCKET, or like its CORS preflight. It is
// used to route requests on a host that S3 shares with other APIs. The caller must check that no other API
// accepts POST at this path.
func IsFormUpload(r *http.Request) bool {
	if !isBucketName(strings.Trim(r.URL.Path, "/")) {
		return false
	}
	if r.Method == http.MethodOptions {
		return r.Header.Get("Access-Control-Request-Method") == post
	}
	return isMultipartPost(r)
}

func isMultipartPost(r *http.Request) bool {
	mediaType, _ := web.MediaType(r.Header.Get("Content-Type"))
	return r.Method == post && mediaType == "multipart/form-data"
}

func (c *call) isFormUpload() bool { return c.bucket != "" && c.key == "" && isMultipartPost(c.r) }

// postObject handles an upload from an HTML form. It replaces c.r with the equivalent PutObject request, and
// stores the file.
func (c *call) postObject(now time.Time) error {
	sent, s3Headers := splitS3Headers(c.r)
	if err := checkHeaderTable(sent, web.RouteS3Form); err != nil {
		return c.countFailedAuth(err)
	}
	values, file, err := readForm(sent)
	if err == nil {
		err = c.authenticateForm(c.r.Context(), values)
	}
	if err != nil {
		return c.countFailedAuth(err)
	}
	if err := c.checkRateLimits(); err != nil {
		return err
	}
	if err := expandFilename(values, file.Filename); err != nil {
		return err
	}
	c.key, values["bucket"] = values["key"], c.bucket
	policy, err := parseFormPolicy(values["policy"])
	if err == nil {
		err = policy.checkFields(values, now)
	}
	if err != nil {
		return err
	}
	at := c.objectURL()
	c.form = sent
	c.r = c.r.WithContext(c.r.Context()) // a copy, so that the middleware's request stays unchanged
	if c.r.Header, err = formToHeader(values); err != nil {
		return err
	}
	if err := c.mergeFormHeaders(sent.Header, s3Headers); err != nil {
		return err
	}
	c.r.ContentLength = -1
	c.r.Body = io.NopCloser(web.LimitReader(io.MultiReader(file.Value, formEnd{sent.Body}), policy.maximum, &storage.Error{
		Op: "s3.postObject", Kind: storage.KindTooLarge, Code: errcode.PayloadTooLarge,
		Text: fmt.Sprintf("The POST policy allows files of up to %d bytes", policy.maximum),
	}))
	if err := c.checkHeaders("PostObject"); err != nil {
		return err
	}
	o, err := c.storeFormFile(policy.minimum)
	if err != nil {
		return err
	}
	c.setNewObjectHeaders(o)
	return c.respondToForm(values, at, o.ETag)
}

// splitS3Headers returns a copy of a request without its x-amz- headers, and these headers.
func splitS3Headers(r *http.Request) (*http.Request, http.Header) {
	rest, own := r.Clone(r.Context()), r.Header.Clone()
	maps.DeleteFunc(rest.Header, func(name string, _ []string) bool { return strings.HasPrefix(name, "X-Amz-") })
	maps.DeleteFunc(own, func(name string, _ []string) bool { return rest.Header[name] != nil })
	return rest, own
}

// mergeFormHeaders adds the conditions among a form's HTTP headers to c.r, which has the form's fields as its headers.
// The policy does not cover x-amz- headers, so one that would have an effect is refused unless it repeats a field.
func (c *call) mergeFormHeaders(standard, s3Headers http.Header) error {
	for _, name := range []string{"If-Match", "If-None-Match", "If-Unmodified-Since"} {
		if c.r.Header[name] == nil && standard[name] != nil {
			c.r.Header[name] = standard[name]
		}
	}
	maps.DeleteFunc(s3Headers, func(name string, values []string) bool { return slices.Equal(c.r.Header[name], values) })
	return checkHeaderTable(&http.Request{Method: post, Header: s3Headers}, web.RouteS3Form)
}

// formEnd is an empty reader that follows a form's file. It fails if the whole form does not have the digest in its headers.
type formEnd struct{ form io.Reader }

// Read implements io.Reader.
func (e formEnd) Read([]byte) (int, error) { return 0, cmp.Or(web.FinishVerification(e.form), io.EOF) }

// readForm reads the fields of a form up to its file. Their names are in lower case.
func readForm(r *http.Request) (values map[string]string, file *fields.Field, err error) {
	parts, err := fields.NewMultipartReader(r.Body, r.Header.Get("Content-Type"))
	if err != nil {
		return nil, nil, err
	}
	values = map[string]string{}
	for left := formBytesMax; ; {
		f, err := parts.Next()
		if err == io.EOF { //nolint:errorlint // never wrapped
			return nil, nil, invalidArgumentError("file", "must be the last field of the form")
		}
		if err != nil {
			return nil, nil, fields.ClientError(err)
		}
		name := strings.ToLower(f.Name)
		if name == "file" {
			return values, f, nil
		}
		text, err := io.ReadAll(io.LimitReader(f.Value, int64(left)+1))
		if err != nil {
			return nil, nil, fields.ClientError(err)
		}
		if left -= len(name) + len(text); left < 0 || len(values) == formFieldsMax {
			return nil, nil, codedError(codeFormTooLarge)
		}
		if _, twice := values[name]; twice {
			return nil, nil, invalidArgumentError(f.Name, "must appear only once in the form")
		}
		values[name] = string(text)
	}
}

// expandFilename replaces ${filename} in all fields of a form with the name of its file.
func expandFilename(values map[string]string, path string) error {
	const variable = "${filename}"
	name, left := path[strings.LastIndexAny(path, `/\`)+1:], formBytesMax
	for field, value := range values {
		text := name
		switch field {
		case "success_action_redirect":
			text = uriEncode(name, "")
		case "tagging":
			text = html.EscapeString(name)
		}
		if left -= len(value) + strings.Count(value, variable)*(len(text)-len(variable)); left < 0 {
			return codedError(codeFormTooLarge)
		}
		values[field] = strings.ReplaceAll(value, variable, text)
	}
	return nil
}

// parseFormSignature extracts the signature from the fields of a form.
func parseFormSignature(values map[string]string) (*signature, error) {
	s := &signature{given: values["x-amz-signature"], payload: unsignedPayload, date: values["x-amz-date"]}
	if s.given == "" && values["awsaccesskeyid"] != "" {
		s.keyID, s.given, s.v2 = values["awsaccesskeyid"], values["signature"], true
	}
	switch {
	case s.v2 && s.given == "":
		return nil, invalidArgumentError("signature", "must come before the file in a form with AWSAccessKeyId")
	case s.given == "" || values["policy"] == "":
		return nil, authError(storage.KindForbidden, codeUnsigned, "A form needs the fields policy and x-amz-signature before its file")
	case s.v2:
		return s, nil
	case values["x-amz-algorithm"] != algorithm:
		return nil, authError(storage.KindInvalid, codeVersion, "x-amz-algorithm must be "+algorithm)
	}
	return s, s.setCredential(values["x-amz-credential"], "policy")
}

// authenticateForm finds the key that signed the policy of a form, and verifies the signature.
func (c *call) authenticateForm(ctx context.Context, values map[string]string) error {
	s, err := parseFormSignature(values)
	if err == nil {
		err = c.checkSignatureVersion(s)
	}
	if err != nil {
		return err
	}
	caller, secret, err := c.findSigner(ctx, s.keyID, values[strings.ToLower(sessionToken)])
	if err != nil {
		return err
	}
	var valid bool
	if s.v2 {
		valid = s.matchesV2(secret, values["policy"])
	} else {
		s.deriveSigningKey(secret)
		valid = s.matches(values["policy"])
	}
	if !valid && (caller.TemporaryName() != "" || slices.ContainsFunc(slices.Collect(maps.Keys(values)), isAboutClientKey)) { // the policy may contain the token or the key
		return signatureMismatchError("", "")
	}
	if !valid {
		return signatureMismatchError(values["policy"], "")
	}
	c.sign, c.caller = s, caller
	return nil
}

// formPolicy is the signed policy that restricts an upload from an HTML form.
type formPolicy struct {
	expires          time.Time
	conditions       []formCondition
	minimum, maximum int64 // bytes of the file
}

// formCondition requires a form field to equal a value or, if `begins` is set, to start with it.
type formCondition struct {
	field, value string
	begins       bool
}

// matchesStartsWith reports whether a field's value starts with that of the condition. A Content-Type can be a list, of
// which browsers use the last entry, so each entry must match.
func (cond formCondition) matchesStartsWith(value string) bool {
	rest, ok := strings.CutPrefix(value, cond.value)
	if !ok || cond.field != "content-type" {
		return ok
	}
	return !slices.ContainsFunc(strings.Split(rest, ",")[1:], func(entry string) bool {
		return !strings.HasPrefix(strings.TrimSpace(entry), cond.value)
	})
}

func invalidPolicyError(text string, err error) error {
	return &storage.Error{Op: "s3.invalidPolicyError", Kind: storage.KindInvalid, Code: codeFormPolicy, Text: text, Err: err}
}

// parseFormPolicy reads a policy. Its JSON members have Amazon's names, which are case-sensitive.
func parseFormPolicy(text string) (formPolicy, error) {
	p := formPolicy{maximum: math.MaxInt64 - 1}
	var in map[string]json.RawMessage // a struct would accept names in any case
	var expiration string
	var conditions []json.RawMessage
	b, err := base64.StdEncoding.DecodeString(text)
	if err == nil {
		err = json.Unmarshal(b, &in)
	}
	if err == nil {
		err = errors.Join(json.Unmarshal(in["expiration"], &expiration), json.Unmarshal(in["conditions"], &conditions))
	}
	if err != nil {
		return p, invalidPolicyError("", err)
	}
	if p.expires, err = time.Parse(time.RFC3339, expiration); err != nil {
		return p, invalidPolicyError("The expiration in the POST policy must be a time such as 2026-12-31T12:00:00Z", err)
	}
	for _, one := range conditions {
		if err := p.addCondition(one); err != nil {
			if strings.Contains(strings.ToLower(string(one)), strings.ToLower(clientKeyHeaders)) {
				one = []byte("one about the client's key")
			}
			return p, invalidPolicyError(fmt.Sprintf("The POST policy has an unknown condition: %.200s", one), err)
		}
	}
	return p, nil
}

var errCondition = errors.New("neither an object nor a list of three values")

// addCondition adds a condition: {"FIELD": "VALUE"}, ["eq" or "starts-with", "$FIELD", "VALUE"], or
// ["content-length-range", LEAST, MOST].
func (p *formPolicy) addCondition(condition json.RawMessage) error {
	var exact map[string]formText
	if json.Unmarshal(condition, &exact) == nil && len(exact) > 0 {
		for field, value := range exact {
			p.conditions = append(p.conditions, formCondition{field: strings.ToLower(field), value: string(value)})
		}
		return nil
	}
	var list []formText
	if err := json.Unmarshal(condition, &list); err != nil {
		return fmt.Errorf("condition: %w", err)
	}
	if len(list) != 3 {
		return errCondition
	}
	operator, field, value := strings.ToLower(string(list[0])), string(list[1]), string(list[2])
	if operator == "content-length-range" {
		minimum, err := strconv.ParseInt(field, 10, 64)
		maximum, also := strconv.ParseInt(value, 10, 64)
		if err != nil || also != nil || minimum < 0 || maximum < minimum {
			return errCondition
		}
		p.minimum, p.maximum = max(p.minimum, minimum), min(p.maximum, maximum)
		return nil
	}
	name, ok := strings.CutPrefix(field, "$")
	if !ok || operator != "eq" && operator != "starts-with" {
		return errCondition
	}
	p.conditions = append(p.conditions, formCondition{field: strings.ToLower(name), value: value, begins: operator == "starts-with"})
	return nil
}

// formText is a JSON string or number in a form's policy, kept as text.
type formText string

// UnmarshalJSON implements json.Unmarshaler.
func (t *formText) UnmarshalJSON(b []byte) error {
	if b[0] == '"' {
		return json.Unmarshal(b, (*string)(t))
	}
	var n json.Number
	if err := json.Unmarshal(b, &n); err != nil || n == "" {
		return errCondition
	}
	*t = formText(n)
	return nil
}

// freeFields are the form fields that need no condition in the policy.
var freeFields = []string{"awsaccesskeyid", "policy", "signature", "x-amz-signature"}

// freePrefixes begin the names of other such fields. A checksum can only make an upload fail, and the server that signs
// the policy does not know the file.
var freePrefixes = []string{"x-amz-checksum-", "x-ignore-"}

// checkFields verifies that the fields of a form satisfy its policy. It rejects any field that the policy does not
// mention, except those of freeFields and freePrefixes.
func (p *formPolicy) checkFields(values map[string]string, now time.Time) error {
	refusal := func(text string) error {
		return &storage.Error{Op: "s3.checkFields", Kind: storage.KindForbidden, Code: codeFormRefused, Text: text}
	}
	if !now.Before(p.expires) {
		return refusal("The POST policy has expired")
	}
	named := map[string]bool{}
	for _, cond := range p.conditions {
		named[cond.field] = true
		value := values[cond.field]
		switch {
		case value == cond.value, cond.begins && cond.matchesStartsWith(value):
		case isAboutClientKey(cond.field):
			return refusal("The POST policy requires another " + cond.field)
		case cond.begins:
			return refusal(fmt.Sprintf("The POST policy requires %s to begin with %q", cond.field, cond.value))
		default:
			return refusal(fmt.Sprintf("The POST policy requires %s to be %q", cond.field, cond.value))
		}
	}
	for _, field := range slices.Sorted(maps.Keys(values)) {
		if !named[field] && !slices.Contains(freeFields, field) && !hasAnyPrefix(field, freePrefixes) {
			return refusal("The POST policy has no condition for the field " + field)
		}
	}
	return nil
}

// formToHeader converts the fields of a form to the headers of an equivalent plain upload.
func formToHeader(values map[string]string) (http.Header, error) {
	h := http.Header{}
	for field, value := range values {
		switch field {
		case "tagging":
			var err error
			if value, err = formTaggingToHeader(value); err != nil {
				return nil, err
			}
			field = taggingHeader
		case "acl":
			field = "x-amz-acl"
		case "x-amz-decoded-content-length", "x-amz-trailer": // about the framing of a body, and a file in a form has none
			continue
		}
		h.Set(field, value)
	}
	return h, nil
}

// storeFormFile stores the body of c.r, whose size is not known in advance. It refuses a body of fewer than `minimum`
// bytes.
func (c *call) storeFormFile(minimum int64) (objects.Object, error) {
	to, err := c.parseWriteHeaders()
	if err != nil {
		return objects.Object{}, err
	}
	b, err := newBody(c.r, c.sign, true)
	if err != nil {
		return objects.Object{}, err
	}
	if err := c.s.Objects.Check(c.r.Context(), c.caller, to, b.size); err != nil {
		return objects.Object{}, err
	}
	o, err := c.s.Objects.Put(c.r.Context(), c.caller, to, b.size, b, func() (string, meta.ObjectChecksum, error) {
		etag, sum, err := b.verify()
		if err == nil && b.read < minimum {
			err = codedError(codeFileTooSmall)
		}
		return etag, sum, err
	})
	if err != nil {
		return objects.Object{}, b.explainStoreError(err)
	}
	return o, nil
}

// respondToForm sends the redirect or status that the form's success_action_* fields ask for. `at` is the URL
// of the new object.
func (c *call) respondToForm(values map[string]string, at, etag string) error {
	h := c.w.Header()
	if to, err := url.Parse(values["success_action_redirect"]); err == nil && to.Host != "" && (to.Scheme == "https" || to.Scheme == "http") {
		q := to.Query()
		q.Set("bucket", c.bucket)
		q.Set("key", c.key)
		q.Set("etag", quoteETag(etag))
		to.RawQuery = q.Encode()
		h.Set("Location", to.String())
		return c.respondEmpty(http.StatusSeeOther)
	}
	h.Set("Location", at)
	switch values["success_action_status"] {
	case "200":
		return c.respondEmpty(http.StatusOK)
	case "201":
		writeXML(c.w, http.StatusCreated, struct {
			XMLName  xml.Name `xml:"PostResponse"`
			Location string
			Bucket   string
			Key      string
			ETag     string
		}{Location: at, Bucket: c.bucket, Key: c.key, ETag: quoteETag(etag)})
		return nil
	}
	return c.respondEmpty(http.StatusNoContent)
}
