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

// addLinkFields adds the fields of a short link to a JSON response. The field "url" appears twice. Inside the "data"
// object it is the link's destination. At the top level, where "url" always means the URL to share, it is the short URL.
func addLinkFields(u *responseBuilder, l meta.Link, deleteKey string) {
	short := "/u/" + l.ID
	u.add("id", l.ID)
	u.addWithSeparateValues("url", l.Destination, u.base+short)
	addRemainingLinkFields(u, l)
	u.addURL("stats_url", short+"/stats")
	u.addURL("delete_url", linkDeletionURLPath(l.ID, deleteKey))
}

func addRemainingLinkFields(u *responseBuilder, l meta.Link) {
	u.add("original_url", l.Destination)
	u.addURL("short_url", "/u/"+l.ID)
	u.add("title", l.Title)
	u.add("clicks", l.Clicks)
	u.add("last_click", formatTimeOrNull(l.LastClick))
	u.add("created_at", formatTime(l.Created))
	u.add("expires_at", formatTimeOrNull(l.Expires))
}

func (c *call) shorten() error {
	in, err := readShortenRequest(c.r, c.now())
	if err != nil {
		return err
	}
	l, deleteKey, err := c.createLinkOnce(in)
	if err != nil {
		return err
	}
	u := c.newResponse()
	addLinkFields(u, l, deleteKey)
	return c.sendSuccess(u, "")
}

// createLinkOnce is [call.createLink] with the request's Idempotency-Key.
func (c *call) createLinkOnce(in shortenForm) (l meta.Link, deleteKey string, err error) {
	if err := c.acceptIdempotencyKey(""); err != nil {
		return l, "", err
	}
	first, err := c.once([]string{"create link", in.URL, in.Title, in.CustomID, describeExpiry(in.Expiry)}, func() (err error) {
		l, deleteKey, err = c.createLink(in)
		return err
	})
	if first == nil {
		return l, deleteKey, err
	}

	l = meta.Link{ID: first.ID, Destination: in.URL, Title: in.Title, Created: first.Created, Expires: first.Expires}
	if l.Title == "" { // the node may have fetched one
		stored, _ := c.service().Pastes.OwnLink(c.r.Context(), c.caller, l.ID) // a deleted link has none
		l.Title = stored.Title
	}
	return l, first.DeleteKey, nil
}

// findManagedLink returns the short link whose id is in the path, if the request may change it.
func (c *call) findManagedLink() (meta.Link, error) {
	return c.service().Pastes.FindManagedLink(c.r.Context(), c.caller, c.params.ByName("id"), c.deleteKeyFromRequest())
}

// ShortenForUser makes a short link from a form on a page, for the user who is logged in. The argument
// `customID` is a custom id for the link. It may be empty, and so may expiresIn.
func (d *Dialect) ShortenForUser(r *http.Request, user accounts.Caller, destination, title, customID, expiresIn string) (l meta.Link, err error) {
	c := &call{d: d, r: r, caller: user}
	if err := c.checkRateLimit(limits.RateWrites); err != nil {
		return l, err
	}
	in := shortenForm{Title: naming.CleanTitle(title), CustomID: customID}
	if in.URL, err = weburl.Normalize(destination); err != nil {
		return l, err
	}
	if expiresIn != "" {
		if in.Expiry, err = expiry.ParseRetention(expiresIn, c.now()); err != nil {
			return l, err
		}
	}
	l, _, err = c.createLink(in)
	return l, err
}

// createLink makes a short link for the caller.
func (c *call) createLink(in shortenForm) (l meta.Link, deleteKey string, err error) {
	if err := c.rejectOwnShortLink(in.URL); err != nil {
		return l, "", err
	}
	if in.Title == "" && c.service().Settings().Paste69.FetchTitles {
		in.Title = c.d.fetcher.FetchTitle(c.r.Context(), in.URL)
	}
	reserved := c.d.IsReservedID
	if in.CustomID != "" {
		reserved = func(id string) bool { return id == "list" } // GET /u/list is another route
	}
	return c.service().Pastes.CreateLink(c.r.Context(), c.caller, pastes.NewLink{
		Destination: in.URL, Title: in.Title, CustomID: in.CustomID, Expiry: in.Expiry, Reserved: reserved,
	})
}

// rejectOwnShortLink refuses a destination that is itself a short link of this server.
func (c *call) rejectOwnShortLink(target string) error {
	return weburl.RejectOwnShortLink(target, c.baseURL(), ownOrigin(c.r, c.service().Config()))
}

func (c *call) updateLink() error {
	destination, title, err := readLinkUpdate(c.r)
	if err == nil && destination != nil {
		err = c.rejectOwnShortLink(*destination)
	}
	if err != nil {
		return err
	}
	id := c.params.ByName("id")
	l, err := changeOnce(c, []string{"update link", id, describeChange(destination), describeChange(title)}, func() (meta.Link, error) {
		return c.service().Pastes.UpdateLink(c.r.Context(), c.caller, id, c.deleteKeyFromRequest(), destination, title)
	}, c.findManagedLink)
	if err := c.countDeleteKeyFailure(c.withNotFoundMessage(err, noLink)); err != nil {
		return err
	}
	u := c.newResponse()
	addLinkFields(u, l, "")
	return c.sendSuccess(u, "")
}

// UpdateLinkForUser changes the destination and the title of a short link, for the user who is logged in. A nil argument
// leaves its field unchanged.
func (d *Dialect) UpdateLinkForUser(r *http.Request, user accounts.Caller, id string, destination, title *string) (meta.Link, error) {
	c := &call{d: d, r: r, caller: user}
	if err := c.checkRateLimit(limits.RateWrites); err != nil {
		return meta.Link{}, err
	}

	if destination != nil {
		normalized, err := weburl.Normalize(*destination)
		if err == nil {
			err = c.rejectOwnShortLink(normalized)
		}
		if err != nil {
			return meta.Link{}, err
		}
		destination = &normalized
	}
	if title != nil {
		title = new(naming.CleanTitle(*title))
	}
	return d.s.Pastes.UpdateLink(r.Context(), user, id, "", destination, title)
}

// followLink redirects to the destination of a short link. It counts the click without waiting for the
// counter.
func (c *call) followLink() error {
	l, err := c.service().Pastes.Link(c.r.Context(), c.params.ByName("id"))
	if err := c.withNotFoundMessage(err, noLink); err != nil {
		return err
	}
	if c.r.Method == http.MethodGet && !isAutomaticRequest(c.r) {
		referrer, browser := referrerAndBrowser(c.r)
		c.service().Counts.Click(l.ID, counters.Click{
			Addr: web.ClientAddr(c.r, c.service().Config().TrustedProxies), Referrer: referrer, Browser: browser,
		})
	}
	h := c.w.Header()
	h.Set("Location", weburl.ToASCII(l.Destination))
	h.Set("Cache-Control", "no-store")
	h.Set("Content-Length", "0")
	c.w.WriteHeader(http.StatusTemporaryRedirect)
	return nil
}

func (c *call) setLinkExpiry() error {
	e, err := c.readNewExpiry()
	if err != nil {
		return err
	}
	id := c.params.ByName("id")
	l, err := changeOnce(c, []string{"expire link", id, describeExpiry(e)}, func() (meta.Link, error) {
		return c.service().Pastes.SetLinkExpiry(c.r.Context(), c.caller, id, c.deleteKeyFromRequest(), e)
	}, c.findManagedLink)
	if err := c.countDeleteKeyFailure(c.withNotFoundMessage(err, noLink)); err != nil {
		return err
	}
	u := c.newResponse()
	addLinkFields(u, l, "")
	return c.sendSuccess(u, "")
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
	u := c.newResponse()
	data, flat := renderDataAndFlatItems(u, page, addListedLinkFields)
	return c.respondWithList(u, data, flat, total, order)
}

// addListedLinkFields adds the fields of a short link to one item of a list response. Unlike in the response
// for a single link, "url" is always the link's destination; the short URL is in "short_url".
func addListedLinkFields(u *responseBuilder, l meta.Link) {
	u.add("id", l.ID)
	u.add("url", l.Destination)
	addRemainingLinkFields(u, l)
	u.addURL("stats_url", "/u/"+l.ID+"/stats")
	u.addURL("delete_url", linkDeletionURLPath(l.ID, ""))
}
