package admin

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"ringbin/api/web"
)

// readStrictObject reads a JSON body that has only the known fields, and no null. Ignoring either would apply a
// default that the sender did not mean, such as the whole of a deposit.
func readStrictObject(r *http.Request, known ...string) (*web.Object, error) {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return nil, err
	}

	for _, name := range slices.Sorted(maps.Keys(in.Members())) {
		fault := web.Fault{Field: name}
		switch {
		case !slices.Contains(known, name):
			fault.Want = "must be omitted: this request takes only " + strings.Join(known, ", ")
		case !in.Has(name):
			fault.Want = "must not be null"
		default:
			continue
		}
		return nil, web.InvalidFieldsError("admin.readStrictObject", web.CodeInvalidParameter, fault)
	}
	return in, nil
}
