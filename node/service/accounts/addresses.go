package accounts

import (
	"strings"

	"ringbin/node/mailbox"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// accountByEmail returns the account with an address as a person has typed it.
func (s *Service) accountByEmail(typed string) (meta.Account, bool, error) {
	return mailbox.Find(typed, s.state.Applied.AccountByEmail)
}

// storedEmail returns the address of the account with a typed address, which an earlier version may have stored in
// another form, or "" if there is none.
func (s *Service) storedEmail(typed string) (string, error) {
	a, found, err := s.accountByEmail(typed)
	if err != nil || !found || !mailbox.Same(a.Email, typed) {
		return "", err
	}
	return a.Email, nil
}

// readEmail returns the address that a typed text stands for, in the form in which an account has it or would get it.
func (s *Service) readEmail(op, typed string) (string, error) {
	stored, err := s.storedEmail(typed)
	if err != nil || stored != "" {
		return stored, err
	}
	return parseEmail(op, typed)
}

// readChangedEmail is like readEmail, but lets the operator correct the form of the account's own address.
func (s *Service) readChangedEmail(op, account, typed string) (string, error) {
	owner, _, err := s.accountByEmail(typed)
	if err != nil {
		return "", err
	}
	if owner.ID == account && owner.Email != strings.TrimSpace(typed) {
		return parseEmail(op, typed)
	}
	return s.readEmail(op, typed)
}

// parseEmail returns the bare address in a typed text, and refuses a text that would be stored as another address.
func parseEmail(op, typed string) (string, error) {
	if !strings.Contains(mailbox.Address(typed), "@") {
		return "", checkEmail(op, typed)
	}
	email, err := mailbox.Parse(typed)
	if err != nil {
		return "", storage.Invalid(op, errcode.InvalidParameter, "email", err.Error())
	}
	return email, checkEmail(op, email)
}

func checkEmail(op, email string) error {
	if len(email) > emailMax || strings.Count(email, "@") != 1 || strings.HasPrefix(email, "@") || strings.HasSuffix(email, "@") ||
		strings.ContainsFunc(email, func(r rune) bool { return r <= ' ' || r == 0x7f }) {
		return storage.Invalid(op, errcode.InvalidParameter, "email", "an address such as ann@example.org, with at most 254 characters and no spaces")
	}
	return nil
}

// checkMailbox refuses a text unless it stands for exactly one mailbox to which links may be sent. Its result does
// not depend on the accounts, and readEmail accepts what it accepts, so that a visitor learns nothing about them.
func checkMailbox(op, typed string) error {
	email, err := parseEmail(op, typed)
	if err != nil {
		return err
	}

	// The default addresses of init and dev would reach the administrator of the mail server.
	isPlaceholder := strings.HasSuffix(strings.ToLower(email), "@localhost")
	if imitatesASCII(email) || isPlaceholder {
		return invalidMailboxError(op)
	}
	return nil
}

func invalidMailboxError(op string) error {
	return storage.Invalid(op, errcode.InvalidParameter, "email", "a plain address that receives mail, such as ann@example.org")
}
