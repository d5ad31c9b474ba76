// Package notes manages the pastes of PasteWizard. They are called notes here, to
// distinguish them from the pastes of Paste69. Notes can have passwords, can be
// edited, and can be burned by their first reader.
package notes

import (
	"ringbin/cluster"
	"ringbin/node/internal/secrets"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/counters"
	"ringbin/node/service/state"
)

// Service manages notes.
type Service struct {
	state         *state.State
	accounts      *accounts.Service
	content       *content.Service
	counts        *counters.Counts
	sealers       secrets.Source
	trust         *cluster.Trust
	passwords     *passwords
	guessLanguage func(title string, content []byte) string
}

// New returns a Service. Until SetLanguageGuess is called, every guessed language is
// plaintext.
func New(st *state.State, a *accounts.Service, c *content.Service, n *counters.Counts, sealers secrets.Source, trust *cluster.Trust) *Service {
	return &Service{
		state: st, accounts: a, content: c, counts: n, sealers: sealers, trust: trust,
		passwords: newPasswords(), guessLanguage: func(string, []byte) string { return plainLanguage },
	}
}
