package paste69

import (
	"net/http"

	"ringbin/api/web"
	"ringbin/api/web/expiry"
	"ringbin/api/web/naming"
	"ringbin/api/web/weburl"
	"ringbin/node/service/accounts"
	"ringbin/node/service/counters"
	"ringbin/node/service/limits"
	"ringbin/node/service/pastes"
	"ringbin/storage/meta"
)

// putLink adds the fields of a short link to a JSON response. The field "url" appears twice. Inside the "data"
// object it is the link's destination. At the top level, where "url" always means the URL to share, it is the short URL.
func putLink(u *union, l meta.Link, deleteKey string) {
	short := "/u/" + l.ID
	u.put("id", l.ID)
	u.split("url", l.Target, u.base+short)
	putLinkRest(u, l)
	u.link("stats_url", short+"/stats")
	u.link("delete_url", linkDeletePath(l.ID, deleteKey))
}

func putLinkRest(u *union, l meta.Link) {
	u.put("original_url", l.Target)
	u.link("short_url", "/u/"+l.ID)
	u.put("title", l.Title)
	u.put("clicks", l.Clicks)
	u.put("last_click", stampOrNull(l.LastClick))
	u.put("created_at", stamp(l.Created))
	u.put("expires_at", stampOrNull(l.Expires))
}

func (c *call) shorten() error {
	in, err := readShorten(c.r, c.now())
	if err != nil {
		return err
	}
	l, deleteKey, err := c.createLink(in)
	if err != nil {
		return err
	}
	u := c.union()
	putLink(u, l, deleteKey)
	return c.send(u, "")
}

// ShortenFor makes a short link from a form on a page, for the user who is logged in. The argument
// `customID` is a custom id for the link. It may be empty, and so may expiresIn.
func (d *Dialect) ShortenFor(r *http.Request, user accounts.Caller, destination, title, customID, expiresIn string) (l meta.Link, err error) {
	c := &call{d: d, r: r, caller: user}
	if err := c.admit(limits.RateWrites); err != nil {
		return l, err
	}
	in := shortenForm{Title: naming.CleanTitle(title), Ending: customID}
	if in.URL, err = weburl.Read(destination); err != nil {
		return l, err
	}
	if expiresIn != "" {
		if in.Expiry, err = expiry.ParseDuration(expiresIn, c.now()); err != nil {
			return l, err
		}
	}
	l, _, err = c.createLink(in)
	return l, err
}

// createLink makes a short link for the caller.
func (c *call) createLink(in shortenForm) (l meta.Link, deleteKey string, err error) {
	if err := c.refuseOwn(in.URL); err != nil {
		return l, "", err
	}
	if in.Title == "" && c.service().Settings().Paste69.FetchTitles {
		in.Title = c.d.fetcher.FetchTitle(c.r.Context(), in.URL)
	}
	reserved := c.d.IsReserved
	if in.Ending != "" {
		reserved = func(id string) bool { return id == "list" } // GET /u/list is another route
	}
	return c.service().Pastes.CreateLink(c.r.Context(), c.caller, pastes.NewLink{
		Target: in.URL, Title: in.Title, Ending: in.Ending, Expiry: in.Expiry, Reserved: reserved,
	})
}

// refuseOwn refuses a destination that is itself a short link of this server.
func (c *call) refuseOwn(target string) error {
	return weburl.RefuseOwn(target, c.base(), ownOrigin(c.r, c.service().Config()))
}

func (c *call) updateLink() error {
	destination, title, err := readLink(c.r)
	if err == nil && destination != nil {
		err = c.refuseOwn(*destination)
	}
	if err != nil {
		return err
	}
	l, err := c.service().Pastes.UpdateLink(c.r.Context(), c.caller, c.params.ByName("id"), c.deleteKey(), destination, title)
	if err := c.countDeleteKeyFailure(c.withMessage(err, noLink)); err != nil {
		return err
	}
	u := c.union()
	putLink(u, l, "")
	return c.send(u, "")
}

// RedirectFor changes the destination and the title of a short link, for the user who is logged in.
func (d *Dialect) RedirectFor(r *http.Request, user accounts.Caller, id, destination, title string) error {
	c := &call{d: d, r: r, caller: user}
	if err := c.admit(limits.RateWrites); err != nil {
		return err
	}
	destination, err := weburl.Read(destination)
	if err == nil {
		err = c.refuseOwn(destination)
	}
	if err != nil {
		return err
	}
	title = naming.CleanTitle(title)
	_, err = d.s.Pastes.UpdateLink(r.Context(), user, id, "", &destination, &title)
	return err
}

// follow redirects to the destination of a short link. It counts the click without waiting for the
// counter.
func (c *call) follow() error {
	l, err := c.service().Pastes.Link(c.r.Context(), c.params.ByName("id"))
	if err := c.withMessage(err, noLink); err != nil {
		return err
	}
	if c.r.Method == http.MethodGet && !isPreview(c.r) {
		referrer, browser := classify(c.r)
		c.service().Counts.Click(l.ID, counters.Click{
			Addr: web.ClientAddr(c.r, c.service().Config().TrustedProxies), Referrer: referrer, Browser: browser,
		})
	}
	h := c.w.Header()
	h.Set("Location", weburl.ASCII(l.Target))
	h.Set("Cache-Control", "no-store")
	h.Set("Content-Length", "0")
	c.w.WriteHeader(http.StatusTemporaryRedirect)
	return nil
}

func (c *call) setLinkExpiry() error {
	e, err := c.newExpiry()
	if err != nil {
		return err
	}
	l, err := c.service().Pastes.SetLinkExpiry(c.r.Context(), c.caller, c.params.ByName("id"), c.deleteKey(), e)
	if err := c.countDeleteKeyFailure(c.withMessage(err, noLink)); err != nil {
		return err
	}
	u := c.union()
	putLink(u, l, "")
	return c.send(u, "")
}

func (c *call) listLinks() error {
	order, err := parsePaging(c.r.URL.Query())
	if err != nil {
		return err
	}
	page, total, err := c.service().Pastes.Links(c.r.Context(), c.caller, order)
	if err != nil {
		return err
	}
	u := c.union()
	data, flat := items(u, page, putListed)
	return c.sendList(u, data, flat, total, order)
}

// putListed adds the fields of a short link to one item of a list response. Unlike in the response
// for a single link, "url" is always the link's destination; the short URL is in "short_url".
func putListed(u *union, l meta.Link) {
	u.put("id", l.ID)
	u.put("url", l.Target)
	putLinkRest(u, l)
	u.link("stats_url", "/u/"+l.ID+"/stats")
	u.link("delete_url", linkDeletePath(l.ID, ""))
}
