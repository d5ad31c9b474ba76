package operations

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"ringbin/cluster"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// webhookTokenMax is the maximum length in bytes of a webhook's authorization token.
const webhookTokenMax = 512

// WebhookOptions are the optional properties of a webhook. A nil field changes nothing.
type WebhookOptions struct {
	Accounts   *[]string // ids of the accounts that may use the webhook; empty: all. A new webhook requires it
	Overtaking *bool     // see [meta.Webhook].Overtaking
}

// SetWebhook creates or changes a named webhook, which bucket owners can choose for their events. If
// `token` is empty, requests to it have no Authorization header. Only the operator may call it.
func (s *Service) SetWebhook(ctx context.Context, c accounts.Caller, name, to, token string, o WebhookOptions) error {
	const op = "operations.SetWebhook"
	if err := accounts.RequireOperator(op, c); err != nil {
		return err
	}

	unprintable := func(r rune) bool { return r < ' ' || r > '~' }
	switch {
	case !meta.IsWebhookName(name):
		return storage.Invalid(op, errcode.InvalidParameter, "name", "1 to 64 letters, digits, hyphens and underscores")
	case !isWebhookURL(to):
		return storage.Invalid(op, errcode.InvalidParameter, "url", "an absolute http or https URL without a user, at most 1024 bytes")
	case len(token) > webhookTokenMax || strings.ContainsFunc(token, unprintable):
		return storage.Invalid(op, errcode.InvalidParameter, "token", "at most 512 printable ASCII characters")
	}

	set := meta.SetWebhook{Name: name, URL: to, Overtaking: o.Overtaking}
	if owners := o.Accounts; owners != nil {
		set.Accounts = slices.Compact(slices.Sorted(slices.Values(*owners)))
		set.AllAccounts = len(*owners) == 0
	} else if err := s.requireWebhook(ctx, c, name); err != nil {
		return err
	}

	if token != "" {
		sealer, err := s.keys.Sealer(cluster.SealWebhooks)
		if err != nil {
			return err
		}
		set.Sealed = sealer.Seal([]byte(token), []byte(name))
	}

	return s.state.RunCommandFor(ctx, c, set)
}

// isWebhookURL reports whether text is an absolute http or https URL without a user or a fragment, and not too long.
func isWebhookURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil || len(text) > meta.WebhookURLMax {
		return false
	}

	isWeb := u.Scheme == "http" || u.Scheme == "https"
	return isWeb && u.Hostname() != "" && u.User == nil && u.Fragment == ""
}

// requireWebhook refuses a change without a list of accounts if it would create the webhook, and so open it to all.
func (s *Service) requireWebhook(ctx context.Context, c accounts.Caller, name string) error {
	all, err := s.Webhooks(ctx, c)
	if err != nil {
		return err
	}

	if slices.ContainsFunc(all, func(w meta.Webhook) bool { return w.Name == name }) {
		return nil
	}
	return storage.Invalid("operations.requireWebhook", errcode.InvalidParameter, "accounts",
		"required for the new target "+name+": name the accounts that may use it (--account), or allow all with an empty list (--all-accounts)")
}

// Webhooks returns all webhooks, sorted by name. Only the operator may call it.
func (s *Service) Webhooks(ctx context.Context, c accounts.Caller) ([]meta.Webhook, error) {
	if err := accounts.RequireOperator("operations.Webhooks", c); err != nil {
		return nil, err
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return nil, err
	}
	return s.state.Applied.Webhooks()
}

// RemoveWebhook removes a webhook, and the events that wait for it. It returns KindNotFound (not_found) if there is none of
// this name. Only the operator may call it.
func (s *Service) RemoveWebhook(ctx context.Context, c accounts.Caller, name string) error {
	if err := accounts.RequireOperator("operations.RemoveWebhook", c); err != nil {
		return err
	}
	return s.state.RunCommandFor(ctx, c, meta.RemoveWebhook{Name: name})
}

// ResumeEvents resumes the delivery to the targets that a restore has paused, and returns their names. Only the
// operator may call it.
func (s *Service) ResumeEvents(ctx context.Context, c accounts.Caller) ([]string, error) {
	if err := accounts.RequireOperator("operations.ResumeEvents", c); err != nil {
		return nil, err
	}
	return state.Submit[[]string](ctx, s.state, c, meta.ResumeEvents{})
}
