package fields

import (
	"net/http"
	"strings"
	"testing"
)

func TestProtectionNames(t *testing.T) {
	t.Parallel()
	for want, options := range map[bool]string{
		true: `password=0 PASSWORD=x viewPassword=x unlock_passphrase=x paste[password]=x pwd=x password_protected=1
			burn=1 burnAfterRead=true burnafterreading=1 burn-on-read=yes selfDestruct=on one_time=1 singleUse=1 view_once=1
			max_views=3 maxDownloads=1 viewLimit=2 expire_after_views=5 delete_after=1h autodelete=1 valid_until=2030-01-01
			ttl=60 expiresIn=1h expirationDate=2030-01-01 api_paste_expire_date=10M isPrivate=true visibility=private
			public=false is_public=0 encrypted=true encryption_key=x`,
		false: `password= password=false use_password=0 passwordProtected=no burn=0 burnAfterRead=FALSE max_views=0 max_views=-1
			ttl=0 expiration=never api_paste_expire_date=N visibility=public privacy=unlisted public=true encryption=none
			password_hint=x burn_rate=3 private_key=x privacy_policy=yes passport=x bypass=1 auburn=1 nonce=1 views=3 limit=3
			max_width=80 max_cost_cents=5 days=30 no_expiry=1 clear_password=1 has_password=true token_expires=60 =x`,
	} {
		for option := range strings.FieldsSeq(options) {
			if name, value, _ := strings.Cut(option, "="); RequestsProtection(name, value) != want {
				t.Errorf("%s requests a protection: %v, want %v", option, !want, want)
			}
		}
	}
	for word := range wordRoles {
		if len(word) > wordMax {
			t.Errorf("%s is longer than wordMax", word)
		}
	}
}

func TestProtectionHeaders(t *testing.T) {
	t.Parallel()
	for want, names := range map[bool]string{
		true: "X-Bin-Password X-Burn-After-Read X-Ttl Max-Downloads Max-Days Password X-Encrypt-Password",
		false: `Expires Max-Forwards X-Access-Key X-Delete-Key X-Private-Token X-Forwarded-Encrypted X-Retention-Days
			X-Ms-Token-Aad-Expires-On X-Auth-Password X-Ssl-Client-Not-After X-Ratelimit-Limit X-Request-Time`,
	} {
		for name := range strings.FieldsSeq(names) {
			r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil)
			if err != nil {
				t.Fatal(err)
			}
			r.Header.Set(name, "1")
			if err := RejectProtections(r); (err != nil) != want {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func TestProtectionValuesInJSON(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]bool{
		`{"burn": 0}`: false, `{"burn": 0, "a": 1}`: false, `{"ttl": -1}`: false, `{"burn": null}`: false, `{"encryption": { }}`: false,
		`{"burn": 1}`: true, `{"ttl": 0.5}`: true, `{"ttl": -100000}`: true, `{"password": 0}`: true, `{"expiry": {"days": 1}}`: true,
	} {
		if err := RejectFieldProtections(NewJSONReader(strings.NewReader(body), "")); (err != nil) != want {
			t.Errorf("%s: %v", body, err)
		}
	}
}
