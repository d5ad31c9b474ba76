package admin

import (
	"net/http"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// readStrictObject reads a JSON body that has only the known fields, and no null. Ignoring either would apply a
// default that the sender did not mean, such as the whole of a deposit.
func readStrictObject(r *http.Request, known ...string) (*web.Object, error) {
	const op = "admin.readStrictObject"
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return nil, err
	}

	if err := rest.OnlyMembers(op, in, known...); err != nil {
		return nil, err
	}

	for _, name := range known {
		if _, isSent := in.Members()[name]; isSent && !in.Has(name) {
			return nil, storage.Invalid(op, errcode.InvalidParameter, name, "must not be null")
		}
	}
	return in, nil
}
