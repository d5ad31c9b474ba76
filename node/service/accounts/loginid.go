package accounts

import (
	"crypto/sha256"

	"ringbin/storage/meta"
)

// LoginID returns the [Credential.ID] of the login session that the cookie belongs to.
func LoginID(cookie string) string { return meta.Session{Hash: sha256.Sum256([]byte(cookie))}.ID() }
