package s3

import (
	"encoding/xml"
	"net/http"
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// notification is a bucket's event configuration: which changes of objects are posted to which webhooks. PUT
// and GET use the same XML.
type notification struct {
	XMLName   xml.Name    `xml:"NotificationConfiguration"`
	Namespace string      `xml:"xmlns,attr,omitempty"`
	Queues    []queueRule `xml:"QueueConfiguration"`
}

type queueRule struct {
	ID     string `xml:"Id,omitempty"`
	Queue  string
	Events []string `xml:"Event"`
	Filter *queueFilter
}

type queueFilter struct {
	Key *keyFilter `xml:"S3Key"`
}

type keyFilter struct {
	Rules []struct{ Name, Value string } `xml:"FilterRule"`
}

// The event types to which a notification rule can subscribe.
const (
	eventsCreated = "s3:ObjectCreated:*"
	eventsRemoved = "s3:ObjectRemoved:*"
)

// toEventRule validates a QueueConfiguration and converts it to an event rule.
func (q queueRule) toEventRule() (out meta.EventRule, err error) {
	name, is := strings.CutPrefix(q.Queue, "arn:minio:sqs::")
	out.Webhook, _ = strings.CutSuffix(name, ":webhook")
	switch {
	case !is || out.Webhook == name:
		return out, &storage.Error{Op: "s3.putNotification", Kind: storage.KindInvalid, Code: errcode.UnknownTarget}
	case len(q.ID) > ruleIDMax:
		return out, invalidArgumentError("Id", "must not exceed 255 bytes")
	case len(q.Events) == 0:
		return out, invalidArgumentError("Event", "must be there, as "+eventsCreated+" or "+eventsRemoved)
	}
	for _, e := range q.Events {
		switch e {
		case eventsCreated:
			out.Created = true
		case eventsRemoved:
			out.Removed = true
		default:
			return out, unsupportedError("Event " + e)
		}
	}
	if q.Filter != nil {
		err = q.Filter.applyToRule(&out)
	}
	return out, err
}

// applyToRule copies the filter's key prefix and suffix into the notification rule `out`.
func (f queueFilter) applyToRule(out *meta.EventRule) error {
	if f.Key == nil {
		return nil
	}
	seen := map[string]bool{}
	for _, r := range f.Key.Rules {
		name := strings.ToLower(r.Name)
		switch {
		case seen[name] || name != "prefix" && name != "suffix":
			return invalidArgumentError("FilterRule", "must have the Name prefix or suffix, each at most once")
		case name == "prefix":
			out.Prefix = r.Value
		default:
			out.Suffix = r.Value
		}
		seen[name] = true
	}
	return nil
}

func (in notification) toRules() (rules []meta.EventRule, err error) {
	for _, q := range in.Queues {
		r, err := q.toEventRule()
		if err != nil {
			return nil, err
		}
		rules = append(rules, r)
	}
	return rules, nil
}

// putNotification replaces a bucket's event notification rules. An empty configuration removes them all.
func (c *call) putNotification() error {
	var in notification
	if err := c.readXML(&in, true); err != nil {
		return err
	}
	rules, err := in.toRules()
	if err != nil {
		return err
	}
	var text []byte
	if len(rules) > 0 {
		if text, err = xml.Marshal(notification{Namespace: namespace, Queues: in.Queues}); err != nil {
			return &storage.Error{Op: "s3.putNotification", Kind: storage.KindInvalid, Code: errcode.InvalidXML, Err: err}
		}
	}
	if err := c.s.Objects.SetEvents(c.r.Context(), c.caller, c.bucket, text, rules); err != nil {
		return err
	}
	return c.respondEmpty(http.StatusOK)
}

func (c *call) getNotification() error {
	text, err := c.s.Objects.Text(c.r.Context(), c.caller, c.bucket, meta.TextEvents)
	if err != nil {
		return err
	}
	if len(text) == 0 {
		return c.respond(notification{Namespace: namespace})
	}
	sendXML(c.w, http.StatusOK, text)
	return nil
}
