package meta

import (
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// PaymentTokensMax is the maximum number of payment tokens in a cluster.
const PaymentTokensMax = 20

// singlePaymentTokens is the key of the valid payment tokens in tableSingles, oldest first.
const singlePaymentTokens = "payment-tokens"

// PaymentToken lets a script record and reverse deposits. The admin and backup tokens are derived from the cluster
// secret, but this one is stored, so that it can be revoked alone. It is not a [Key], because it has no account.
type PaymentToken struct {
	Name    string   `cbor:"1,keyasint"`
	Hash    [32]byte `cbor:"2,keyasint"` // SHA-256 of the secret
	Created int64    `cbor:"3,keyasint"`
}

// CreatePaymentToken adds a payment token; applying it returns the [PaymentToken].
type CreatePaymentToken struct {
	Name string   `cbor:"1,keyasint"`
	Hash [32]byte `cbor:"2,keyasint"`
}

// RevokePaymentToken removes a payment token; applying it returns the [PaymentToken].
type RevokePaymentToken struct {
	Name string `cbor:"1,keyasint"`
}

func readPaymentTokens(r table.Reader) []PaymentToken {
	all, _ := table.Get[[]PaymentToken](r, singletonKey(singlePaymentTokens))
	return all
}

func findPaymentToken(r table.Reader, hash [32]byte) (PaymentToken, bool) {
	for _, token := range readPaymentTokens(r) {
		if token.Hash == hash {
			return token, true
		}
	}
	return PaymentToken{}, false
}

func (t *tx) createPaymentToken(_ Header, c CreatePaymentToken) PaymentToken {
	all := readPaymentTokens(t)
	isTaken := slices.ContainsFunc(all, func(token PaymentToken) bool { return token.Name == c.Name })
	refuseIf(isTaken, storage.KindConflict, errcode.PaymentTokenExists)
	refuseIf(len(all) >= PaymentTokensMax, storage.KindConflict, errcode.PaymentTokenLimit)

	token := PaymentToken{Name: c.Name, Hash: c.Hash, Created: t.now.Date}
	table.Put(t, singletonKey(singlePaymentTokens), append(all, token))
	return token
}

func (t *tx) revokePaymentToken(_ Header, c RevokePaymentToken) PaymentToken {
	all := readPaymentTokens(t)
	i := slices.IndexFunc(all, func(token PaymentToken) bool { return token.Name == c.Name })
	refuseMissingIf(i < 0)

	table.Put(t, singletonKey(singlePaymentTokens), slices.Concat(all[:i], all[i+1:]))
	return all[i]
}

// requirePaymentToken returns the name of the token that a command was sent with, or "" for the operator's zero hash.
// It refuses the command if the token was revoked while the request was in flight.
func (t *tx) requirePaymentToken(hash [32]byte) string {
	if hash == [32]byte{} {
		return ""
	}
	token, found := findPaymentToken(t, hash)
	refuseIf(!found, storage.KindUnauthenticated, errcode.AuthInvalid)
	return token.Name
}

// PaymentTokens returns the valid payment tokens, oldest first.
func (f *FSM) PaymentTokens() (all []PaymentToken, err error) {
	err = f.view("PaymentTokens", func(r table.Reader) { all = readPaymentTokens(r) })
	return all, err
}

// PaymentTokenByHash returns the valid payment token whose secret has the given SHA-256.
func (f *FSM) PaymentTokenByHash(hash [32]byte) (token PaymentToken, found bool, err error) {
	err = f.view("PaymentTokenByHash", func(r table.Reader) { token, found = findPaymentToken(r, hash) })
	return token, found, err
}
