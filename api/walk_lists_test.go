package api

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/html"

	"ringbin/node/service/objects"
	"ringbin/node/service/state"
	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// crowdSize is more than the largest page holds.
const crowdSize = state.PageMax + 3

// The keys of the following tables are a route, followed by the id or the aria-label of the list's section.

// uncountedLists have a pager without a total.
var uncountedLists = map[string]string{
	"/dashboard/buckets/:name Files":           "folders have no counters",
	"/dashboard/buckets/:name/versions old":    "files and folders have no counters",
	"/dashboard/buckets/:name/versions recent": "counting changes would read all undo records",
	"/dashboard/buckets gone":                  "counting changes would read all undo records",
	"/dashboard/undo Recent changes":           "counting changes would read all undo records",
	"/admin/api_logs List":                     "each node reads only a part of its log for a page",
}

// excerpts show a few items, and lead to the whole list.
var excerpts = map[string]string{
	"/dashboard latest":   "the newest files",
	"/dashboard ending":   "the items that expire first",
	"/dashboard warnings": "the first items of each warning",
	"/dashboard keys":     "a few keys",
	"/dashboard buckets":  "the largest buckets",
	"/admin happened":     "the newest events",
}

// unpagedLists show all their items on one page, because something bounds them.
var unpagedLists = map[string]string{
	"/dashboard/buckets List":                     "meta.BucketsMax",
	"/dashboard/buckets/:name/settings people":    "meta.MembersMax",
	"/admin/buckets/:name people":                 "meta.MembersMax",
	"/dashboard/buckets/:name/settings lifecycle": "meta.RulesMax",
	"/dashboard/buckets/:name/settings cors":      "S3 allows 100 rules",
	"/dashboard/money months":                     "12 months, as its heading says",
	"/dashboard/money prices":                     "a fixed table",
	"/dashboard/upload prices":                    "a fixed table",
	"/docs Table":                                 "a fixed table",
	"/stats limits":                               "a fixed table",
	"/u/:id/stats":                                "rankings, as their headings say",
	"/url/:id/stats":                              "rankings, as their headings say",
	"/admin nodes":                                "the cluster's members",
	"/admin waiting":                              "the kinds of health warning",
	"/admin/settings":                             "the settings",
}

// itemMark matches the name of an item of the crowd. Its group is the item's kind.
var itemMark = regexp.MustCompile(`mk([a-z]+)\d{3}`)

func markedName(kind string, i int) string { return fmt.Sprintf("mk%s%03d", kind, i) }

// awaitNextUndoSlot lets a list of changes have a second page, because a page ends only between the slots of undo's log.
func (s *showroom) awaitNextUndoSlot() {
	const slotMillis = 10_000
	slot := s.n.Service().Now() / slotMillis
	wait.For(s.t, time.Minute, "the next slot", func() bool { return s.n.Service().Now()/slotMillis > slot })
}

// crowd returns, for each kind of item, the function that creates one with a given name.
func (s *showroom) crowd() map[string]func(name string) {
	const buckets = "/dashboard/buckets"
	master, paster := []string{"X-Master-Key", s.keys["master"]}, []string{"Authorization", "Bearer " + s.keys["paste69"]}
	post := func(path string, fields ...string) {
		if a := s.post(path, encodePairs(fields), s.cookie); a.status >= http.StatusBadRequest {
			s.t.Errorf("%q: %d %s", fields, a.status, mainText(a))
		}
	}

	return map[string]func(string){
		"paste": func(name string) {
			s.call(http.MethodPost, "/p", `{"content":"x","filename":"`+name+`","expires_in":"3d"}`, paster...)
		},
		"secret": func(name string) { s.newNote(map[string]string{"title": name, "content": "x"}) },
		"upload": func(name string) { s.uploadNamed("unrenewed/"+name, name, 1) },
		"link":   func(name string) { s.call(http.MethodPost, "/u", `{"url":"https://example.com/`+name+`"}`, paster...) },

		"bin":        func(name string) { s.call(http.MethodPost, "/v3/b", `[1]`, append(master, "X-Bin-Name", name)...) },
		"collection": func(name string) { s.call(http.MethodPost, "/v3/c", "", append(master, "X-Collection-Name", name)...) },
		"record": func(name string) {
			s.call(http.MethodPut, "/v3/b/"+s.bin, `["`+name+`"]`, append(master, "X-Bin-Versioning", "true")...)
		},

		"bucket": func(name string) { post(buckets, "do", "create", "name", name) },
		"gone": func(name string) { // each by a key and a session of its own, because undo joins the changes of one
			if name == markedName("gone", crowdSize/2) {
				s.awaitNextUndoSlot()
			}
			key := s.operator("/api/admin/accounts/"+s.account+"/apikeys", `{"name":"script"}`)["key"]
			cookie := cookieIn(s.post("/login", "key="+key, ""), userCookie)
			s.post(buckets, "do=create&name="+name, cookie)
			s.post(buckets+"/"+name, "do=delete", cookie)
			s.putObject(cookie, objects.Write{Bucket: "plain", Key: "a.txt"}, name)
		},
		"file":    func(name string) { s.putFile("plain", name, "x") },
		"folder":  func(name string) { s.putFile("versioned", name+"/a", "x") },
		"version": func(name string) { s.putFile("locked", "a.txt", name) },
		"deleted": func(name string) {
			s.putFile("plain", "old/"+name, "x")
			s.deleteFile("plain", "old/"+name)
		},
		"shared": func(name string) {
			s.post(buckets, "do=create&name="+name, s.neighbor)
			s.post(buckets+"/"+name+"/settings", "do=add&role=read&who=ann@example.com", s.neighbor)
		},

		"token": func(name string) { post("/api_keys.php", "action", "create", "name", name, "scope_read", "1") },
		"account": func(name string) {
			s.operator("/api/admin/accounts", `{"email":"`+name+`@example.com","name":"`+name+`"}`)
		},
		"deposit": func(name string) {
			post("/admin/accounts/"+s.account, "do", "deposit", "amount", "1", "reference", name)
		},
		"report": func(name string) { s.reportLink(s.paste("", "content", name, "filename", name)) },
		"takedown": func(name string) {
			post("/admin/takedowns", "do", "block", "link", s.paste("", "content", name, "filename", name), "reason", name)
		},
	}
}

func (s *showroom) addCrowd() (kinds int) {
	var creators sync.WaitGroup
	crowd := s.crowd()
	for kind, create := range crowd {
		creators.Go(func() {
			for i := range crowdSize {
				create(markedName(kind, i))
			}
		})
	}

	creators.Wait()
	if s.t.Failed() {
		s.t.FailNow()
	}

	s.enterAt("/dashboard/undo?place=objects&bucket=plain&prefix=old/") // in the list of all changes, it is on a later page
	return len(crowd)
}

// shownList is the part of a list that one page shows.
type shownList struct {
	section *html.Node
	rows    []*html.Node
	pager   *html.Node // nil: there is none
}

func isRow(n *html.Node) bool {
	isTableRow := n.Data == "tr" && n.Parent.Data == "tbody" && !hasClass(n, "more")
	return isTableRow || hasClass(n, "line") || strings.HasPrefix(browser.Attr(n, "aria-label"), "Reported: ")
}

func labelOf(n *html.Node) string {
	return cmp.Or(browser.Attr(n, "aria-labelledby"), browser.Attr(n, "aria-label"))
}

// listsOf returns the lists of a page by their names in the tables. A pager belongs to the rows before it.
func (m siteMap) listsOf(p walkedPage) map[string]*shownList {
	lists, last := map[string]*shownList{}, &shownList{}
	for _, n := range p.nodes {
		if hasClass(n, "pager") {
			last.pager = n
		}
		if !isRow(n) {
			continue
		}

		section := ancestorOf(n, func(a *html.Node) bool { return labelOf(a) != "" || a.Data == "main" })
		name := strings.TrimSpace(m.patternOf(p.path) + " " + labelOf(section))
		last = cmp.Or(lists[name], &shownList{section: section})
		last.rows, lists[name] = append(last.rows, n), last
	}
	return lists
}

func (l *shownList) nextPage() string {
	if l.pager == nil {
		return ""
	}
	for _, n := range browser.Elements(l.pager) {
		if browser.Attr(n, "rel") == "next" {
			return browser.Attr(n, "href")
		}
	}
	return ""
}

var pagerTotal = regexp.MustCompile(`([\d,]+) in total`)

func (l *shownList) total() (total int, isCounted bool) {
	m := pagerTotal.FindStringSubmatch(browser.InnerText(l.pager))
	if m == nil {
		return 0, false
	}
	total, err := strconv.Atoi(strings.ReplaceAll(m[1], ",", ""))
	return total, err == nil
}

// leadsOutOfCrowd rejects the links to other pages of a list, and to single items of the crowd.
func leadsOutOfCrowd(link *html.Node) bool {
	return !hasAttr(link, "rel") && !itemMark.MatchString(browser.Attr(link, "href")+browser.InnerText(ancestorOf(link, isRow)))
}

// listWalk is the progress of [TestEveryListShowsAllItsItems].
type listWalk struct {
	*showroom

	uncounted, excerpts, unpaged exemptions[string]

	covered map[string]bool            // by list: whether a page has shown it with the crowd
	pagers  map[string]map[string]bool // the lists that were paged, by the file of their template
	turned  int                        // pages reached by "Next"
}

// Every kind of item exists more often than a page holds. Each list of each page is then followed to its end.
func TestEveryListShowsAllItsItems(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := &listWalk{
		showroom: newShowroom(t), uncounted: newExemptions("uncountedLists", uncountedLists), excerpts: newExemptions("excerpts", excerpts),
		unpaged: newExemptions("unpagedLists", unpagedLists),
		covered: map[string]bool{}, pagers: map[string]map[string]bool{},
	}
	for _, page := range w.crawl(anyLink) { // the crowd pushes the links to these pages out of sight
		w.enterAt(page.path)
	}
	kinds := w.addCrowd()

	pages := w.crawl(leadsOutOfCrowd)
	for _, page := range pages {
		for name, list := range w.listsOf(page) {
			w.covered[name] = w.checkList(page, name, list) || w.covered[name]
		}
	}

	for _, name := range slices.Sorted(maps.Keys(w.covered)) {
		if !w.covered[name] && !w.unpaged.has(name) {
			t.Errorf("the list %q never had a second page. Give it a forms.List and add its kind of item to crowd, or name its bound in unpagedLists", name)
		}
	}
	w.wantAllPagers()
	for _, table := range []exemptions[string]{w.uncounted, w.excerpts, w.unpaged} {
		table.wantAllUsed(t)
	}
	t.Logf("%d routes, %d pages and %d further ones, %d kinds of %d items, %d lists: %d uncounted, %d excerpts, %d unpaged",
		w.wantAllRoutes(pages), len(pages), w.turned, kinds, crowdSize, len(w.covered), len(w.uncounted.used), len(w.excerpts.used), len(w.unpaged.used))
}

// checkList follows a list to its end, and reports whether it is an excerpt or has several pages.
func (w *listWalk) checkList(page walkedPage, name string, first *shownList) bool {
	if w.excerpts.has(name) {
		if !w.leadsToLongerList(page, first) {
			w.t.Errorf("the excerpt %q needs a link to the whole list, in its section and outside its rows", name)
		}
		return true
	}

	rows := w.followPages(page, name, first)
	w.wantEachItemOnce(page, name, rows)
	if first.nextPage() == "" {
		return false
	}

	switch total, isCounted := first.total(); {
	case isCounted && total != len(rows):
		w.t.Errorf("the list %q of %s has %d rows, but its pager says %d", name, page.path, len(rows), total)
	case !isCounted && !w.uncounted.has(name):
		w.t.Errorf("the list %q of %s has no total. Count it, or say in uncountedLists why it cannot be", name, page.path)
	}

	main := page.nodes[slices.IndexFunc(page.nodes, isElement("main"))]
	file := filepath.Join(w.templates[w.patternOf(page.path)], strings.Fields(browser.Attr(main, "class"))[0]+".html")
	if w.pagers[file] == nil {
		w.pagers[file] = map[string]bool{}
	}
	w.pagers[file][labelOf(first.pager)] = true
	return true
}

func (w *listWalk) leadsToLongerList(page walkedPage, excerpt *shownList) bool {
	isBesideRows := func(link *html.Node) bool {
		return ancestorOf(link, func(a *html.Node) bool { return isRow(a) || a == excerpt.section }) == excerpt.section
	}
	for _, link := range page.links(isBesideRows) {
		for name, list := range w.listsOf(w.open(link)) {
			if _, isExcerpt := excerpts[name]; !isExcerpt && len(list.rows) > len(excerpt.rows) {
				return true
			}
		}
	}
	return false
}

// followPages returns the rows of all pages of a list.
func (w *listWalk) followPages(page walkedPage, name string, list *shownList) []*html.Node {
	rows, seen := slices.Clone(list.rows), map[string]bool{}
	for next := list.nextPage(); next != ""; next = list.nextPage() {
		list = w.listsOf(w.open(next))[name]
		if list == nil || seen[next] {
			w.t.Errorf("the list %q of %s leads to %s, which is empty or was shown before", name, page.path, next)
			break
		}
		rows, seen[next] = append(rows, list.rows...), true
		w.turned++
	}
	return rows
}

// wantEachItemOnce checks that a list with any item of a kind has them all. A row stands for the first item that it names.
func (w *listWalk) wantEachItemOnce(page walkedPage, name string, rows []*html.Node) {
	byKind := map[string][]string{}
	for _, row := range rows {
		if m := itemMark.FindStringSubmatch(browser.InnerText(row)); m != nil {
			byKind[m[1]] = append(byKind[m[1]], m[0])
		}
	}

	for kind, items := range byKind {
		distinct := len(slices.Compact(slices.Sorted(slices.Values(items))))
		if len(items) != crowdSize || distinct != crowdSize {
			w.t.Errorf("the list %q of %s shows %d of the %d items of the kind %q, in %d rows. Page it with forms.List, or list it in excerpts",
				name, page.path, distinct, crowdSize, kind, len(items))
		}
	}
}

// wantAllPagers finds the lists that the walk cannot see because they are empty.
func (w *listWalk) wantAllPagers() {
	for _, directory := range slices.Compact(slices.Sorted(maps.Values(w.templates))) {
		files, err := filepath.Glob(filepath.Join(directory, "*.html"))
		w.check(err)
		for _, file := range files {
			text, err := os.ReadFile(file)
			w.check(err)
			declared := strings.Count(string(text), `{{template "pager"`)
			if filepath.Base(file) != "shared.html" && len(w.pagers[file]) < declared {
				w.t.Errorf("%s has %d pagers, and %d of them had a second page. Add the missing kind of item to crowd", file, declared, len(w.pagers[file]))
			}
		}
	}
}
