package s3

import (
	"cmp"
	"encoding/xml"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"ringbin/api/web"
	"ringbin/api/web/policy"
	"ringbin/node/audit"
	"ringbin/node/service/accounts"
	"ringbin/storage/access"
)

// This file has the two actions of Amazon's Security Token Service that S3 clients use. There are no roles: temporary
// credentials have the rights of the key that asks for them.

// stsBodyMax leaves room for a percent-encoded policy with much white space.
const stsBodyMax = 64 << 10

// assumeRoleParameters are all that AssumeRole accepts. RoleArn and ExternalId only select a role, and are ignored.
var assumeRoleParameters = []string{"Action", "Version", "RoleArn", "ExternalId", "RoleSessionName", "DurationSeconds", "Policy"}

var sessionName = regexp.MustCompile(`^[\w+=,.@-]{1,64}$`)

func isSignedForSTS(r *http.Request) bool {
	authorization := r.Header.Get("Authorization")
	return strings.HasPrefix(authorization, algorithm) && strings.Contains(authorization, "/sts/aws4_request")
}

func noIdentityAPIError() error {
	return notImplementedError("IAM, web identities or this request to STS",
		"Sign AssumeRole or GetCallerIdentity with an access key, which 'ringbin key create --api s3' creates")
}

func (c *call) serveSTS(now time.Time) error {
	form, err := c.authenticateSTS(now)
	if err != nil {
		return c.countFailedAuth(err)
	}
	if err := c.checkRateLimits(); err != nil {
		return err
	}
	c.w.Header().Set("Cache-Control", "no-store")
	switch action := form.Get("Action"); action {
	case "AssumeRole":
		web.RecordOf(c.r).Route = action
		return c.assumeRole(form)
	case "GetCallerIdentity":
		web.RecordOf(c.r).Route = action
		return c.getCallerIdentity()
	}
	return noIdentityAPIError()
}

// authenticateSTS returns the parameters of a request. Its signature must cover the body, whatever its headers claim,
// because the body has the policy.
func (c *call) authenticateSTS(now time.Time) (url.Values, error) {
	sign, err := parseAuthHeader(c.r, c.r.Header.Get("Authorization"), "sts")
	if err != nil {
		return nil, err
	}
	body, release, err := web.ReadBody(c.r, stsBodyMax, web.OneCopy)
	defer release()
	if err != nil {
		return nil, err
	}
	sign.payload = hexSHA256(string(body))
	if err := c.verify(c.r.Context(), sign, now); err != nil {
		return nil, err
	}
	form, err := url.ParseQuery(c.r.URL.RawQuery + "&" + string(body))
	if err != nil {
		return nil, invalidArgumentError("body", "must be a percent-encoded form")
	}
	return form, nil
}

// temporaryWish is a parsed AssumeRole.
type temporaryWish struct {
	name   string
	life   time.Duration
	policy access.Policy
}

func parseAssumeRole(form url.Values) (w temporaryWish, err error) {
	for _, name := range slices.Sorted(maps.Keys(form)) {
		isEmptyList := form.Get(name) == "" // as some SDKs send PolicyArns and Tags
		if len(form[name]) > 1 {
			return w, invalidArgumentError(name, "must not occur twice")
		} else if !slices.Contains(assumeRoleParameters, name) && !isEmptyList {
			return w, notImplementedError(name+" in AssumeRole", "Pass restrictions in Policy")
		}
	}
	seconds, ok := web.ParseUint(cmp.Or(form.Get("DurationSeconds"), "3600"), int64(accounts.TemporaryLifeMax/time.Second))
	w = temporaryWish{name: cmp.Or(form.Get("RoleSessionName"), "unnamed"), life: time.Duration(seconds) * time.Second}
	switch {
	case !ok || w.life < accounts.TemporaryLifeShortest:
		err = invalidArgumentError("DurationSeconds", "must be from 900 to 604800")
	case !sessionName.MatchString(w.name):
		err = invalidArgumentError("RoleSessionName", "must be at most 64 letters, digits and the characters _+=,.@-")
	case form.Has("Policy"):
		w.policy, err = policy.ForSession([]byte(form.Get("Policy")))
	}
	return w, err
}

func (c *call) assumeRole(form url.Values) error {
	w, err := parseAssumeRole(form)
	if err != nil {
		return err
	}
	made, err := c.s.Accounts.IssueTemporary(c.r.Context(), c.caller, w.name, w.life, w.policy)
	if err != nil {
		return err
	}
	audit.From(c.r.Context()).Identify(audit.Identity{Account: c.caller.Account, Key: c.caller.Key, Temporary: w.name})
	arn, user := c.identity(w.name)
	return c.respond(struct {
		XMLName   xml.Name `xml:"https://sts.amazonaws.com/doc/2011-06-15/ AssumeRoleResponse"`
		ARN       string   `xml:"AssumeRoleResult>AssumedRoleUser>Arn"`
		User      string   `xml:"AssumeRoleResult>AssumedRoleUser>AssumedRoleId"`
		ID        string   `xml:"AssumeRoleResult>Credentials>AccessKeyId"`
		Secret    string   `xml:"AssumeRoleResult>Credentials>SecretAccessKey"`
		Token     string   `xml:"AssumeRoleResult>Credentials>SessionToken"`
		Expires   string   `xml:"AssumeRoleResult>Credentials>Expiration"`
		RequestID string   `xml:"ResponseMetadata>RequestId"`
	}{ARN: arn, User: user, ID: made.ID, Secret: made.Secret, Token: made.Token, Expires: formatTime(made.Expires), RequestID: c.w.Header().Get("X-Request-Id")})
}

func (c *call) getCallerIdentity() error {
	arn, user := c.identity(c.caller.TemporaryName())
	return c.respond(struct {
		XMLName   xml.Name `xml:"https://sts.amazonaws.com/doc/2011-06-15/ GetCallerIdentityResponse"`
		ARN       string   `xml:"GetCallerIdentityResult>Arn"`
		User      string   `xml:"GetCallerIdentityResult>UserId"`
		Account   string   `xml:"GetCallerIdentityResult>Account"`
		RequestID string   `xml:"ResponseMetadata>RequestId"`
	}{ARN: arn, User: user, Account: c.caller.Account, RequestID: c.w.Header().Get("X-Request-Id")})
}

// identity names the caller's key, or its temporary credentials of this name, in Amazon's forms.
func (c *call) identity(name string) (arn, user string) {
	if name == "" {
		return "arn:aws:iam::" + c.caller.Account + ":user/" + c.caller.Key, c.caller.Key
	}
	return "arn:aws:sts::" + c.caller.Account + ":assumed-role/" + c.caller.Key + "/" + name, c.caller.Key + ":" + name
}
