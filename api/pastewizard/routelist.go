package pastewizard

import (
	"net/http"

	"ringbin/api/site/forms"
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

// BodyLimits returns the limit of each route of the API.
func (d *Dialect) BodyLimits() map[web.Route]web.BodyLimit {
	limits := map[web.Route]web.BodyLimit{}
	for _, route := range Routes() {
		limits[route] = d.bodyLimit(route.Method)
	}
	return limits
}

// PageBodyLimits returns the limit of each route of the pages.
func (d *Dialect) PageBodyLimits() map[web.Route]web.BodyLimit { return d.forms.BodyLimits() }

// PageActions lists the actions of the pages' forms.
func (d *Dialect) PageActions() []forms.Action { return d.forms.Actions() }
