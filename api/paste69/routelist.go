package paste69

import "ringbin/api/web"

// Routes lists the routes of the API.
func Routes() (all []web.Route) {
	for _, rt := range routes() {
		all = append(all, web.Route{Method: rt.method, Pattern: rt.pattern})
	}
	return all
}
