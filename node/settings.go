package node

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// SetSettings changes settings for the whole cluster, and returns all settings.
// Only the operator may call it. It refuses a change of erasure_coding as [Service.PlanSettings] does.
func (s *Service) SetSettings(ctx context.Context, c accounts.Caller, p meta.SettingsPatch) (meta.Settings, error) {
	if err := accounts.RequireOperator("node.SetSettings", c); err != nil {
		return meta.Settings{}, err
	}
	if name := malformedSetting(p); name != "" {
		return meta.Settings{}, meta.InvalidSettingError(s.Settings(), p, name)
	}
	if p.ErasureCoding != nil {
		plan, err := s.PlanSettings(ctx, c, p)
		if err != nil {
			return meta.Settings{}, err
		}
		if plan.ErasureCoding == nil { // the same value needs no feature level, and must not undo a concurrent change unchecked
			p.ErasureCoding = nil
		}
	}
	all, err := state.Submit[meta.Settings](ctx, s.state, c, meta.SetSettings{Patch: p})
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Code == "invalid_parameter" {
		if _, known := meta.FindSetting(e.Field); known {
			err = meta.InvalidSettingError(s.Settings(), p, e.Field)
		}
	}
	return all, err
}

// malformedSetting returns the name of a setting with an invalid network, URL or email address, or "". Apply does not
// check these, because it must not depend on a library's parser. It also accepts an empty scheme, which no operator means.
func malformedSetting(p meta.SettingsPatch) string {
	malformed := func(network string) bool {
		_, err := netip.ParsePrefix(network)
		return err != nil
	}
	switch {
	case p.Paste69 != nil && p.Paste69.FetchDeny != nil && slices.ContainsFunc(*p.Paste69.FetchDeny, malformed):
		return "paste69.fetch_deny"
	case p.PasteWizard != nil && p.PasteWizard.BaseURL != nil && *p.PasteWizard.BaseURL != "" && !isURL(*p.PasteWizard.BaseURL):
		return "pastewizard.base_url"
	case p.Contact != nil && *p.Contact != "" && !isURL(*p.Contact) && !isEmailAddress(*p.Contact):
		return "contact"
	case p.ErasureCoding != nil && !p.ErasureCoding.IsValid():
		return "erasure_coding"
	}
	return ""
}

// DefaultSettings returns the settings that a new cluster would get on the current members' disks.
func (s *Service) DefaultSettings() meta.Settings {
	statuses := map[storage.NodeID]peer.Status{s.n.selfID(): s.n.reporter.status()}
	maps.Copy(statuses, s.n.monitor.lastStatuses())
	return meta.NewClusterSettings(s.n.fsm.Level(), health.SmallestVolume(statuses))
}

// ResetSettings gives the named settings their values in [Service.DefaultSettings], and returns all settings.
// Only the operator may call it.
func (s *Service) ResetSettings(ctx context.Context, c accounts.Caller, names []string) (meta.Settings, error) {
	p, err := meta.ResetSettings(names, s.Settings(), s.DefaultSettings(), s.n.fsm.Level())
	if err != nil {
		return meta.Settings{}, err
	}
	return s.SetSettings(ctx, c, p)
}
