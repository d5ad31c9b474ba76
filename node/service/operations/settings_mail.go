package operations

import (
	"context"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// checkMailSettings refuses a change of what is mailed if the cluster could not carry it out.
func (s *Service) checkMailSettings(ctx context.Context, p meta.SettingsPatch) error {
	mailsKeyLinks := wantedKeysMode(p) != nil && *p.Paste69.KeysMode == meta.KeysModeMail
	if mailsKeyLinks && s.fsm.Level() < meta.Level8 {
		return &storage.Error{Op: "operations.checkMailSettings", Kind: storage.KindUnavailable, Code: errcode.UpgradeUnfinished}
	}

	now := s.state.Settings()
	turnsDigestOn := p.ExpiryDigest != nil && *p.ExpiryDigest && !now.ExpiryDigest
	turnsLoginOn := p.EmailLogin != nil && p.EmailLogin.IsOn() && !now.EmailLogin.IsOn()
	switch {
	case turnsDigestOn:
		return s.requireMailServer(ctx, "expiry_digest")
	case turnsLoginOn:
		return s.requireMailServer(ctx, "email_login")
	}
	return nil
}

// wantedKeysMode returns the value that a patch gives paste69.keys_mode, or nil.
func wantedKeysMode(p meta.SettingsPatch) *string {
	if p.Paste69 == nil {
		return nil
	}
	return p.Paste69.KeysMode
}

// requireMailServer refuses to turn a setting on if no member can send mail.
func (s *Service) requireMailServer(ctx context.Context, setting string) error {
	if s.accounts.CanMail() {
		return nil
	}

	s.monitor.CheckHealth(ctx) // a member may just have been restarted with one
	for _, status := range s.monitor.LastStatuses() {
		if status.Mail.CanSend {
			return nil
		}
	}

	return &storage.Error{
		Op: "operations.requireMailServer", Kind: storage.KindConflict,
		Text: setting + " needs a mail server: first restart at least one node with smtp-host, smtp-from and paste-base-url",
	}
}
