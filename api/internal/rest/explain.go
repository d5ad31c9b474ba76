package rest

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/web/policy"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

type explanationJSON struct {
	Allowed bool         `json:"allowed"`
	Reasons []reasonJSON `json:"reasons"`
}

type reasonJSON struct {
	Layer     string          `json:"layer"`
	Text      string          `json:"text"`
	Number    int             `json:"statement_number,omitempty"`
	Statement json.RawMessage `json:"statement,omitempty"` // only for those who may read the policy
}

func invalidQuestionError(field, want string) error {
	return storage.Invalid("rest.explain", errcode.InvalidParameter, field, want)
}

// parseQuestion returns the request that the query describes.
func parseQuestion(query url.Values) (q access.Request, facts access.Facts, err error) {
	const implied = access.GetAttributes | access.SeeTags | access.HeadBucket // besides the main action of a name
	name := "s3:" + strings.TrimPrefix(strings.ToLower(query.Get("action")), "s3:")
	actions, versions := access.Named(name)
	all := actions | versions
	q = access.Request{Actions: all &^ implied, Version: actions == 0}
	q.Actions = cmp.Or(q.Actions, all)
	if q.Actions&access.List != 0 { // no other request of a client has one
		q.Delimiter = query.Get("delimiter")
	}
	q.Bucket, q.Name, _ = strings.Cut(query.Get("resource"), "/")
	addr, addrErr := netip.ParseAddr(query.Get("from"))
	switch {
	case all == 0 || strings.ContainsAny(name, "*?"):
		err = invalidQuestionError("action", "one action as policies name it, such as GetObject, PutObject or ListBucket")
	case q.Actions != access.ListBuckets && !meta.IsBucketName(q.Bucket), strings.Contains(q.Name, "\x00"):
		err = invalidQuestionError("resource", "BUCKET or BUCKET/KEY")
	case all&access.OnObjects != 0 && q.Name == "":
		err = invalidQuestionError("resource", "BUCKET/KEY, because this action applies to an object")
	case all&(access.OnObjects|access.List) == 0 && q.Name != "", q.Actions == access.ListBuckets && q.Bucket != "":
		err = invalidQuestionError("resource", "only BUCKET for an action on a bucket, and none for ListAllMyBuckets")
	case query.Get("from") != "" && addrErr != nil:
		err = invalidQuestionError("from", "an IP address")
	case !slices.Contains([]string{"", "true", "false"}, query.Get("tls")):
		err = invalidQuestionError("tls", "true or false")
	}
	return q, access.Facts{Known: true, Secure: query.Get("tls") != "false", Address: addr.As16(), Referrer: query.Get("referrer")}, err
}

// explain decides a request of one of the caller's S3 keys, or of an anonymous client, without carrying it out.
func (p policies) explain(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	ctx, query := r.Context(), r.URL.Query()
	q, facts, err := parseQuestion(query)
	var key meta.Key
	var subject accounts.Caller
	if id := query.Get("access_key"); id != "" && err == nil {
		key, subject, err = p.s.Accounts.S3Key(ctx, c, id)
	}
	if err != nil {
		return err
	}
	b, text, err := p.s.Objects.PolicyOf(ctx, c, q.Bucket)
	foreign := storage.KindOf(err) == storage.KindForbidden
	subject.Facts = facts
	switch {
	case foreign && query.Get("from") != "": // the answers would reveal the networks in the policy
		return invalidQuestionError("from", "omitted for another account's bucket")
	case foreign:
		subject.Facts.Address = c.Facts.Address
	case err != nil && storage.KindOf(err) != storage.KindNotFound:
		return err
	}
	decisions, err := p.s.Objects.Explain(ctx, subject, q)
	if err != nil {
		return ExplainBucketError(q.Bucket, err)
	}
	out := explanationJSON{Allowed: decisions[0].Allowed}
	for _, d := range decisions {
		owns := subject.Account == b.Account && b.Account != "" || q.Actions&(access.ListBuckets|access.CreateBucket) != 0
		reason := reasonJSON{Layer: d.Layer.String(), Text: describeDecision(d, key, owns)}
		if d.Layer == access.BucketLayer && !d.Denied && !owns {
			reason.Text = cmp.Or(p.describeMembership(ctx, subject, q.Bucket, d), reason.Text)
		}
		switch {
		case d.Layer == access.KeyLayer:
			reason.Number, reason.Statement = policy.Deciding([]byte(key.Policy.Text), "", subject.Client(), q, d)
		case d.Layer == access.ParentLayer:
			reason.Number, reason.Statement = policy.Deciding([]byte(key.Imported.Inherited.Text), "", subject.Client(), q, d)
		case d.Denied || d.Allowed && !owns:
			reason.Number, reason.Statement = policy.Deciding(text, q.Bucket, subject.Client(), q, d)
		}
		out.Reasons = append(out.Reasons, reason)
	}
	return RespondJSON(w, http.StatusOK, out)
}

func describeDecision(d access.Decision, key meta.Key, owns bool) string {
	switch {
	case d.Layer == access.ScopeLayer:
		return fmt.Sprintf("%v. Scopes: %s; buckets: %s", access.Refusal{Decision: d},
			cmp.Or(strings.Join(key.Scopes, ","), "all"), cmp.Or(strings.Join(key.Buckets, ", "), "all"))
	case !d.Allowed:
		return access.Refusal{Decision: d}.Error()
	case d.Layer == access.KeyLayer:
		return "The key policy allows it"
	case owns:
		return "The key's account owns the bucket"
	}
	return "The bucket allows it by its members, its policy or a public ACL"
}

// describeMembership explains the bucket's decision about one of its members. For others it returns "".
func (p policies) describeMembership(ctx context.Context, subject accounts.Caller, bucket string, d access.Decision) string {
	b, err := p.s.Objects.Enter(ctx, subject, bucket)
	if err != nil || len(b.Through) == 0 {
		return ""
	}
	text := fmt.Sprintf("The key's account has %s access (%s)", b.Role, strings.Join(b.Ways(), ", "))
	if !d.Allowed {
		text += `, which does not include this. The owner changes a member's access with "ringbin bucket share"`
	}
	return text
}
