package pastewizard

import (
	"net/http"

	"ringbin/api/web"
)

// Routes lists the routes of the API.
func Routes() (all []web.Route) {
	for _, e := range endpoints() {
		for _, method := range e.methods {
			if method != http.MethodHead {
				all = append(all, web.Route{Method: method, Pattern: apiPrefix + e.name})
			}
		}
	}
	return all
}
