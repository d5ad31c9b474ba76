package paste69

import "ringbin/api/web"

// Routes lists the routes of the API.
func Routes() (all []web.Route) {
	for _, rt := range routes(nil) { // only the body limits need a node
		all = append(all, web.Route{Method: rt.method, Pattern: rt.pattern})
	}
	return all
}

// BrowserRoutes lists the routes that answer a browser with a page.
func BrowserRoutes() (all []web.Route) {
	for _, rt := range routes(nil) {
		if rt.html {
			all = append(all, web.Route{Method: rt.method, Pattern: rt.pattern})
		}
	}
	return all
}

// BodyLimits returns the limit that each route has declared.
func (d *Dialect) BodyLimits() map[web.Route]web.BodyLimit { return d.router.BodyLimits() }
