package client

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"ringbin/node/service/accounts"
)

// Account asks node number `through` to create an account with a balance in cents and an API key.
// It returns the account's id and the key.
func (f *Factory) Account(through int, balanceCents int64) (account, key string) {
	f.tb.Helper()
	account, _, key = f.CreateAccount(through, balanceCents, `{"name":"test"}`)
	return account, key
}

// CreateAccount is [Factory.Account] with the JSON body of the request that creates the key. The journal knows the
// account if that is a HashBin key, because only such a key can spend and read the balance.
func (f *Factory) CreateAccount(through int, balanceCents int64, request string) (account, keyID, key string) {
	f.tb.Helper()
	account = f.newAccount(through, balanceCents)
	keyID, key = f.newKey(through, account, request)
	if accounts.KindOfSecret(key) == accounts.KindHashBinKey {
		f.Journal.recordAccount(account, key, balanceCents)
	}
	return account, keyID, key
}

// Key asks node number `through` to create an account with no balance, and an API key for it. It returns
// the key. The argument `request` is the JSON body of the request that creates the key.
func (f *Factory) Key(through int, request string) string {
	f.tb.Helper()
	_, key := f.newKey(through, f.newAccount(through, 0), request)
	return key
}

// Token asks node number `through` to create an account with a PasteWizard token, and returns the
// token. perMinute is its rate limit; 0: not limited.
func (f *Factory) Token(through int, perMinute int64, scopes ...string) string {
	f.tb.Helper()
	id, key := f.newKey(through, f.newAccount(through, 0), TokenRequestBody(perMinute, scopes...))
	f.Secrets.Add("token "+id, []byte(key))
	return key
}

// TokenRequestBody returns the request body that creates a PasteWizard token.
func TokenRequestBody(perMinute int64, scopes ...string) string {
	b, err := json.Marshal(map[string]any{"name": "test", "api": "pastewizard", "scopes": scopes, "rate_limit_per_minute": perMinute})
	if err != nil {
		panic(err) // strings and numbers can always be encoded
	}
	return string(b)
}

// Configure asks node number `through` to change the cluster's settings. The argument `request` is
// a JSON object with the new values.
func (f *Factory) Configure(through int, request string) {
	f.tb.Helper()
	f.doAsOperator(through, http.MethodPatch, "/api/admin/settings", request, http.StatusOK, &struct{}{})
}

func (f *Factory) newAccount(through int, balanceCents int64) (id string) {
	f.tb.Helper()
	var a struct{ ID string }
	body := fmt.Sprintf(`{"email":"%s@example.com","name":"Test","balance_cents":%d}`, rand.Text(), balanceCents)
	f.doAsOperator(through, http.MethodPost, "/api/admin/accounts", body, http.StatusCreated, &a)
	return a.ID
}

func (f *Factory) newKey(through int, account, request string) (id, key string) {
	f.tb.Helper()
	var k struct{ ID, Key string }
	f.doAsOperator(through, http.MethodPost, "/api/admin/accounts/"+account+"/apikeys", request, http.StatusOK, &k)
	return k.ID, k.Key
}

// operatorTries is how often a request that prepares a test is sent while its outcome is unknown.
const operatorTries = 3

// doAsOperator sends an operator's request. The test fails unless the answer has the given
// status.
func (f *Factory) doAsOperator(through int, method, path, body string, status int, into any) {
	f.tb.Helper()
	header := map[string]string{"Idempotency-Key": rand.Text()}
	a, err := f.Operator(through).Do(method, path, header, strings.NewReader(body))
	// A busy machine can delay a commit beyond the node's own time limit. The response then asks for this retry.
	for tries := 1; err == nil && tries < operatorTries && a.Status == http.StatusServiceUnavailable && strings.Contains(string(a.Body), `"outcome_unknown"`); tries++ {
		a, err = f.Operator(through).Do(method, path, header, strings.NewReader(body))
	}
	if err != nil {
		f.tb.Fatalf("%s %s: %v", method, path, err)
	}
	if a.Status != status {
		f.tb.Fatalf("%s %s: %d %s", method, path, a.Status, a.Body)
	}
	if err := a.JSON(into); err != nil {
		f.tb.Fatalf("%s %s: %v in %s", method, path, err, a.Body)
	}
}
