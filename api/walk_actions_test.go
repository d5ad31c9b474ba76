package api

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

// actionInputs are what a user types into an action's form, as a query. The walk replaces {key}, {token} and {paste},
// and {bold} with the form's bold text.
var actionInputs = map[string]string{
	"/login":                                  "key={key}",
	"/report":                                 "link={paste}&reason=spam",
	"/keys/request":                           "email=lee@example.com&name=Lee",
	"/api_keys.php create":                    "name=script",
	"/admin/api_tokens create":                "name=script&user_id=ann@example.com",
	"/admin/api_tokens edit":                  "name=edited",
	"/dashboard/files/:kind/:id keep":         "expires_in=7d",
	"/dashboard/files/:kind/:id/edit save":    "content=edited",
	"/dashboard/links shorten":                "target=https://example.com/new",
	"/dashboard/links/:id keep":               "expires_in=7d",
	"/dashboard/links/:id lead":               "title=edited",
	"/dashboard/bins/:id update":              "record=[1]",
	"/dashboard/buckets create":               "name=created",
	"/dashboard/buckets/:name folder":         "name=created",
	"/dashboard/buckets/:name move":           "pick=b.txt&to=moved",
	"/dashboard/buckets/:name zip":            "pick=a.txt",
	"/dashboard/buckets/:name review":         "pick=c.txt",
	"/dashboard/buckets/:name/file rename":    "name=renamed.txt",
	"/dashboard/buckets/:name/settings add":   "who=bob@example.com",
	"/dashboard/buckets/:name/settings quota": "quota=3GiB",
	"/dashboard/buckets/:name/lifecycle save": "prefix=tmp/&old_days=9",
	"/dashboard/buckets/:name/cors save":      "origins=https://new.example&methods=GET",
	"/dashboard/buckets/:name/policy policy":  "policy=" + denyingPolicy(1),
	"/dashboard/buckets/:name/versions lock":  "until=" + dateInDays(9),
	"/dashboard/keys create":                  "name=created",
	"/dashboard/keys/:id rename":              "name=renamed",
	"/dashboard/keys/:id policy":              "policy=" + keyPolicy(1),
	"/admin/login":                            "token={token}",
	"/admin/accounts create":                  "email=new@example.com&name=New",
	"/admin/accounts/:id deposit":             "amount=1&reference=INV-2",
	"/admin/accounts/:id change":              "name=Renamed",
	"/admin/accounts/:id key":                 "name=created",
	"/admin/accounts/:id/delete delete":       "typed={bold}",
	"/admin/buckets/:name quota":              "quota=4GiB",
	"/admin/settings review":                  "set.hide_after_reports=7",
	"/admin/takedowns block":                  "reason=spam",
}

// repeatableActions have an effect each time. The walk checks that the second result differs from the first.
var repeatableActions = map[string]string{
	"/dashboard/links shorten":                  "creates another link",
	"/dashboard/bins create":                    "creates another bin",
	"/dashboard/keys create":                    "creates another key",
	"/admin/accounts/:id key":                   "creates another key",
	"/admin/accounts/:id invite":                "creates another link, and cancels the first",
	"/dashboard/buckets/:name/versions restore": "writes another version",
}

// prolongingActions set an expiry from the present moment. Repeating one moves it by less than a page shows.
var prolongingActions = map[string]string{
	"/admin/login":                    "of the session",
	"/dashboard/upload":               "of the same content, uploaded again",
	"/dashboard/files/:kind/:id keep": "of a paste",
	"/dashboard/links/:id keep":       "of a link",
}

// silentActions answer with a page or a file of their own, and not with an outcome.
var silentActions = map[string]string{
	"/login":                             "leads to the requested page",
	"/login/link":                        "leads to the requested page",
	"/logout":                            "leads to the login",
	"/submit":                            "leads to the new paste",
	"/report":                            "thanks the reporter, and says if the report was known",
	"/keys/request":                      "says where the link was sent",
	"/":                                  "leads to the new paste",
	"/p":                                 "leads to the new paste",
	"/upload":                            "leads to the new paste",
	"/api_keys.php create":               "shows the token",
	"/admin/api_tokens create":           "shows the token",
	"/keys/verify":                       "shows the key",
	"/p/:hash":                           "shows the paste",
	"/delete/:id/:key":                   "says what was deleted",
	"/dashboard/buckets/:name zip":       "downloads",
	"/dashboard/buckets/:name review":    "asks for confirmation",
	"/dashboard/buckets/:name/file link": "shows the link",
	"/admin/settings review":             "asks for confirmation",
	"/admin/settings edit":               "shows the form again",
}

// unofferedActions cannot succeed through a form of the showroom. The walk posts them without one.
var unofferedActions = map[string]string{
	"/admin/nodes/:name drain":  "the only node cannot leave",
	"/admin/nodes/:name stay":   "needs a second node",
	"/admin/nodes/:name remove": "needs a second node",
	"/admin/accounts/:id stop":  "needs a deletion whose grace period is over",
	"/login/email":              "needs the option smtp-host",
	"/login/signup":             "needs the option smtp-host",
	"/login/oidc/connect":       "needs the option oidc-issuer",
	"/":                         "is for programs",
	"/p":                        "is for programs",
	"/upload":                   "is for programs",
	"/p/:id/:key":               "is for programs",
	"/u/:id/:key":               "is for programs",
	"/delete/:id":               "is for programs",
}

func denyingPolicy(n int) string {
	return fmt.Sprintf(`{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::plain/%d/*"}]}`, n)
}

func keyPolicy(n int) string {
	return fmt.Sprintf(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:GetObject","Resource":"arn:aws:s3:::plain/%d/*"}]}`, n)
}

// actionWalk is the progress of [TestEveryActionSaysWhenItHasNoEffect].
type actionWalk struct {
	*showroom

	inputs, repeatable, prolonging, silent, defaults exemptions[string]

	variants map[string]bool   // that have succeeded, see variantOf
	actions  map[string]bool   // of which a variant has succeeded
	failures map[string]string // the last answer to each action that did not succeed
}

// Each form is sent, and then sent again from the same stale page, when nothing is left to do. Actions use up the
// furniture, so the walk continues on new nodes for as long as it finds more.
func TestEveryActionSaysWhenItHasNoEffect(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := &actionWalk{
		inputs: newExemptions("actionInputs", actionInputs), repeatable: newExemptions("repeatableActions", repeatableActions),
		prolonging: newExemptions("prolongingActions", prolongingActions),
		silent:     newExemptions("silentActions", silentActions), defaults: newExemptions("defaultFields", defaultFields),
		variants: map[string]bool{}, actions: map[string]bool{}, failures: map[string]string{},
	}

	var pages []walkedPage
	nodes := 0
	for before := -1; len(w.variants) > before; nodes++ {
		before = len(w.variants)
		w.showroom = newShowroom(t)
		pages = w.crawl(anyLink)
		w.runAll(pages)
	}

	routes := w.wantAllRoutes(pages)
	unoffered := newExemptions("unofferedActions", unofferedActions)
	for _, action := range w.siteMap.actions {
		switch {
		case w.actions[action]:
		case unoffered.has(action):
			w.postWithoutForm(action, pages)
		case w.failures[action] != "":
			t.Errorf("%s never succeeded, and last answered %s. Add what its form needs to actionInputs, or list it in silentActions", action, w.failures[action])
		default:
			t.Errorf("no page offers %s. Let furnish create the state in which its form appears, or delete the action", action)
		}
	}

	for _, table := range []exemptions[string]{w.inputs, w.repeatable, w.prolonging, w.silent, unoffered} {
		table.wantAllUsed(t)
	}
	t.Logf("%d routes, %d actions: %d sent twice in %d forms on %d nodes, %d without a form",
		routes, len(w.siteMap.actions), len(w.actions), len(w.variants), nodes, len(unoffered.used))
}

// variantOf tells apart the forms of one action that may take different paths through its handler.
func (w *actionWalk) variantOf(f walkedForm) string {
	return fmt.Sprint(f.action, w.shapeOf(f.target), slices.Sorted(maps.Keys(f.values())))
}

// runAll runs the forms of the pages, the destructive ones last.
func (w *actionWalk) runAll(pages []walkedPage) {
	var harmless, risky []walkedForm
	for _, page := range pages {
		for _, f := range w.formsOf(page) {
			if hasClass(f.button, "risky") {
				risky = append(risky, f)
			} else {
				harmless = append(harmless, f)
			}
		}
	}

	tries := map[string]int{}
	for _, found := range slices.Concat(harmless, risky) {
		variant := w.variantOf(found)
		if w.variants[variant] || tries[variant] == pagesPerShapeMax {
			continue
		}
		tries[variant]++

		if f, isOffered := w.reopen(found.page.path, found); isOffered {
			w.run(f)
		}
		if !w.restoreLogins() {
			return
		}
	}
}

// reopen returns a form as a page shows it now.
func (s *showroom) reopen(path string, old walkedForm) (f walkedForm, found bool) {
	return s.formIn(s.open(path), old)
}

func (s *showroom) formIn(page walkedPage, old walkedForm) (f walkedForm, found bool) {
	identity := old.identity()
	for _, f := range s.formsOf(page) {
		if f.identity() == identity {
			return f, true
		}
	}
	return f, false
}

// restoreLogins logs in again if an action has ended the session. It returns false if the key no longer works.
func (s *showroom) restoreLogins() bool {
	if s.get("/dashboard/account", s.cookie).status == http.StatusOK {
		return true
	}
	if s.post("/login", url.Values{"key": {s.keys["hashbin"]}}.Encode(), "").status != http.StatusSeeOther {
		return false
	}
	s.logIn()
	return true
}

// run sends a form twice, and then the forms that only its answer offers, such as a confirmation or the way back.
func (w *actionWalk) run(f walkedForm) {
	if !slices.Contains(w.siteMap.actions, f.action) {
		w.t.Errorf("%s has a form for %s, which no handler declares", f.page.path, f.action)
		return
	}

	values := w.typeInto(f)
	sent := f.post(values, w.cookie)
	cookie := withoutClearedCookies(w.cookie, sent)
	first := f.answer(sent, cookie)
	isQuestion := first.verdict() == saysNothing && len(w.newFormsIn(first, f)) > 0

	switch verdict := first.verdict(); {
	case verdict == saysDone, verdict == saysNothing && w.silent.has(f.action):
		w.actions[f.action], w.variants[w.variantOf(f)] = true, true
		w.checkRepetition(f, first, f.answer(f.post(values, cookie), cookie))
	case !isQuestion:
		w.failures[f.action] = first.describe()
		return
	}

	for _, next := range w.newFormsIn(first, f) {
		w.guardedFields(next, w.defaults) // a field that the furniture leaves empty is prefilled now
		if !w.variants[w.variantOf(next)] && next.identity() != f.identity() {
			w.run(next)
		}
	}
}

// newFormsIn returns the forms of an answer whose variants the page of the sent form lacks.
func (w *actionWalk) newFormsIn(answer walkedPage, sent walkedForm) []walkedForm {
	if w.patternOf(answer.resolve("")) != w.patternOf(sent.page.resolve("")) {
		return nil
	}
	known := map[string]bool{}
	for _, f := range w.formsOf(sent.page) {
		known[w.variantOf(f)] = true
	}
	return slices.DeleteFunc(w.formsOf(answer), func(f walkedForm) bool { return known[w.variantOf(f)] })
}

func (w *actionWalk) checkRepetition(f walkedForm, first, second walkedPage) {
	switch {
	case second.verdict() == saysRefused, second.verdict() == saysUnchanged:
	case second.verdict() == saysNothing && (first.verdict() == saysNothing || strings.Contains(second.path, "/login")):
	case second.verdict() == saysNothing:
		w.t.Errorf("%s, sent again, answers %s. It must end with Visit.Unchanged or an error", f.action, second.describe())
	case w.prolonging.has(f.action):
	case !w.repeatable.has(f.action):
		w.t.Errorf("%s, sent again, answers %s. It must end with Visit.Unchanged or an error, or be listed in repeatableActions", f.action, second.describe())
	case first.path == second.path && mainText(first.response) == mainText(second.response):
		w.t.Errorf("%s, sent again, answers %s, but the page shows no further effect", f.action, second.describe())
	}
}

// typeInto returns the values of a form after the user has entered its actionInputs.
func (w *actionWalk) typeInto(f walkedForm) url.Values {
	values := f.values()
	inputs, _ := w.inputs.find(f.action)
	typed, err := url.ParseQuery(inputs)
	w.check(err)

	for _, control := range f.controls() {
		name := browser.Attr(control, "name")
		if typed.Has(name) {
			values.Set(name, w.expand(typed.Get(name), f))
		}
	}
	return values
}

func (w *actionWalk) expand(input string, f walkedForm) string {
	switch input {
	case "{key}":
		return w.keys["hashbin"]
	case "{token}":
		return w.n.AdminToken()
	case "{paste}":
		return w.base + w.paste("", "content", "reported")
	case "{bold}":
		elements := browser.Elements(f.node)
		return browser.InnerText(elements[slices.IndexFunc(elements, isElement("b"))])
	}
	return input
}

// withoutClearedCookies returns the cookies that a browser keeps after a response.
func withoutClearedCookies(cookies string, a response) string {
	return strings.Join(slices.DeleteFunc(strings.Split(cookies, "; "), func(pair string) bool {
		name, _, _ := strings.Cut(pair, "=")
		return slices.ContainsFunc(a.header.Values("Set-Cookie"), func(set string) bool { return strings.HasPrefix(set, name+"=;") })
	}), "; ")
}

// postWithoutForm sends an action twice to the first page of its route, or to the route itself.
func (w *actionWalk) postWithoutForm(action string, pages []walkedPage) {
	path, do, _ := strings.Cut(action, " ")
	if i := slices.IndexFunc(pages, func(p walkedPage) bool { return w.patternOf(p.path) == path }); i >= 0 {
		path = pages[i].path
	}

	tab := openTab{d: w.desk, cookie: w.cookie}
	tab.send(path, url.Values{"do": {do}})
	answer := parsePage(tab.send(path, url.Values{"do": {do}}))

	switch verdict := answer.verdict(); {
	case verdict == saysUnchanged, verdict == saysNothing && w.silent.has(action):
	case verdict == saysRefused && answer.status != http.StatusInternalServerError:
	default:
		w.t.Errorf("%s has nothing to do, and answers %s. It must end with Visit.Unchanged or a refusal", action, answer.describe())
	}
}
