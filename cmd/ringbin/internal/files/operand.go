package files

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"ringbin/api/client"
	"ringbin/api/web"
	"ringbin/api/web/encrypted"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// operandHelp explains the arguments that get, stat and rm have in common.
const operandHelp = `The argument can be a CID, the URL of an upload or paste, or a file or folder name as
listed by "ringbin ls". A dot selects all files that have a name. For objects in buckets, use an
S3 client such as aws, mc or rclone.`

// operand is what an argument of get, stat or rm names: content, a paste, or files of the account.
type operand struct {
	download // of the content, the paste or the one file

	client *client.Client
	link   *url.URL   // nil: the argument is no link; its path lacks the prefix of the matching --url
	known  bool       // the link is below one of --url
	files  []metadata // the named files; nil for a CID or a link
	folder bool
	prefix string // common prefix of the file names in the folder
}

// download describes one file or paste to fetch from a node: its URL path, and how to verify or decrypt it.
type download struct {
	path string
	cid  storage.CID
	// named is true if cid is known before the download. Otherwise the node's response supplies the CID.
	named bool
	// key is the decryption key from the fragment of a paste's URL, or "" if there is none.
	key string
	// note is set if the link names a paste of PasteWizard, which is fetched with its own client.
	note *note
}

func newCIDDownload(cid storage.CID) download {
	return download{path: "/api/content/" + cid.String(), cid: cid, named: true}
}

// resolveOperand resolves a command-line argument, which is a URL, a CID or the name of a stored file. If a file's
// name looks like a CID, the user must write ./NAME.
func resolveOperand(o *cli.ClientOptions, arg string) (operand, error) {
	return resolveOperandAmong(o, arg, liveFiles)
}

// fileScope selects the files among which a name is looked up.
type fileScope int

const (
	liveFiles       fileScope = iota
	extendableFiles           // also those that have just expired
	removableFiles            // also expired ones that their renewal would bring back
)

// omits reports whether a file in the list at [filesPath] is outside the scope.
func (s fileScope) omits(m metadata) bool {
	return s == removableFiles && m.isExpired() && !m.mayReturn()
}

func resolveOperandAmong(o *cli.ClientOptions, arg string, scope fileScope) (operand, error) {
	link, key, err := parseLink(arg)
	if err != nil {
		return operand{}, err
	}
	if link != nil {
		return resolveURL(o, link, key)
	}

	c, err := o.Client()
	if err != nil {
		return operand{}, err
	}

	cid, err := storage.ParseCID(arg)
	if err == nil {
		return operand{download: newCIDDownload(cid), client: c}, nil
	}

	if c.Key == "" {
		return operand{}, explainS3Address(arg, exitcode.Usagef("%q is neither a CID nor a link that begins with http, and %w", arg, errNameNeedsKey))
	}

	t, missing := resolveName(o.Cmd.Context(), c, arg, scope)
	if exitcode.ForError(missing) == exitcode.NotFound && likeCID.MatchString(arg) { // scripts must not conclude that the content is gone
		return t, exitcode.Usagef("%q is not a valid CID: %w", arg, err)
	}
	return t, missing
}

var errNameNeedsKey = errors.New(`the name of a file needs your key: see "ringbin login"`)

// likeCID matches text that was probably meant as a CID. CIDs of content below 1 GiB begin with AAA.
var likeCID = regexp.MustCompile(`^AAA[A-Za-z0-9_-]*$`)

// linkPunctuation is what surrounds a link that was copied from a text.
const linkPunctuation = " \t\r\n<>()[]\"'.,;!"

// keyInLink matches the key of an encrypted paste, or a large part of it. Mail filters encode the # before it,
// sometimes repeatedly.
var keyInLink = regexp.MustCompile(`(?:#|%(?:25)*23)([A-Za-z0-9_-]{16,})`)

// cutDecryptionKey splits a link into the part that may be sent to a node and the decryption key, which is "" if it is
// missing or damaged. It drops whatever follows the key, such as a tracking parameter or a bracket.
func cutDecryptionKey(arg string) (link, key string) {
	at := keyInLink.FindStringSubmatchIndex(arg)
	if at == nil {
		return arg, ""
	}
	if found := arg[at[2]:at[3]]; encrypted.IsKey(found) {
		key = found
	}
	return arg[:at[0]], key
}

// parseLink returns the URL in an argument and its decryption key, or nil if the argument is no link.
func parseLink(arg string) (link *url.URL, key string, err error) {
	text, key := cutDecryptionKey(arg)
	text = strings.Trim(text, linkPunctuation)
	if strings.HasPrefix(text, "http://") || strings.HasPrefix(text, "https://") {
		link, err = url.Parse(text)
		if err != nil || link.Host == "" {
			return nil, "", exitcode.Usagef("%q is not a valid URL", text)
		}
		return link, key, nil
	}

	// Refuse the URL of an encrypted paste that lacks its scheme. It would be looked up as a file name,
	// which would send the decryption key after the # to the node.
	if key != "" && !strings.HasPrefix(arg, "./") {
		return nil, "", exitcode.Usagef("%q: a link begins with https:// or http://, and a file with such a name with ./", text)
	}
	return nil, "", nil
}

// splitLink divides a link into the longest of the nodes' URLs that it is below, and the escaped path that follows.
// If it is below none of them, base is the link's origin.
func splitLink(link *url.URL, nodes []string) (base, route string, isOnNode bool) {
	base = link.Scheme + "://" + link.Host
	route = link.EscapedPath()
	whole := base + route
	for _, node := range nodes {
		node = strings.TrimRight(node, "/")
		rest, isBelow := strings.CutPrefix(whole, node+"/")
		if isBelow && len(node) >= len(base) {
			base = node
			route = "/" + rest
			isOnNode = true
		}
	}
	return base, route, isOnNode
}

// selectsAllByAccident reports whether an argument only shrinks to a dot, such as "./$DIR" with an empty variable.
func selectsAllByAccident(arg string) bool { return arg != "" && arg != "." && path.Clean(arg) == "." }

// noteEndpoint matches the paths at which PasteWizard's API returns a note. A request would burn the note, and the
// response would then be dropped because it has no CID.
var noteEndpoint = regexp.MustCompile(`/api/v1/(raw|paste)\.php$`)

// resolveURL resolves an argument that is a URL. The result has a client for the host in that URL, which fails
// over to the other configured nodes if that host is one of them.
func resolveURL(o *cli.ClientOptions, u *url.URL, key string) (t operand, err error) {
	at, route, known := splitLink(u, o.URLs)
	t = operand{download: download{path: route, key: key}, link: u, known: known}

	if u.Path, err = url.PathUnescape(t.path); err != nil {
		return t, err
	}
	u.Path = web.TrimPunctuation(u.Path) // as the node reads it
	if noteEndpoint.MatchString(u.Path) {
		return t, exitcode.Usagef("the URL is an endpoint of PasteWizard's API: pass the paste's link, which ends in /p/HASH")
	}
	if u.RawQuery != "" {
		t.path += "?" + u.RawQuery
	}

	name, _, _ := strings.Cut(path.Base(u.Path), ".")
	if cid, err := storage.ParseCID(name); err == nil {
		t.cid = cid
		t.named = true
	}

	urls := []string{at}
	if t.known {
		isFirst := func(node string) bool { return strings.TrimRight(node, "/") == at }
		urls = append(urls, slices.DeleteFunc(slices.Clone(o.URLs), isFirst)...)
	}
	if t.client, err = o.ClientForURLs(urls); err != nil {
		return t, err
	}
	t.client.Key = ""
	if t.known && !t.named { // send the key only to the configured nodes
		err = o.SetPasteCredentials(t.client)
	}
	return t, err
}

var errLinkToObject = errors.New("the link leads to a bucket or an object, and " + cli.S3Advice)

// checkLinkNamesContent checks that a link which ends in a CID leads to that content, because the key of an S3 object
// may end in a CID too. Unless the link is a content route of a configured node, only its host can tell. A host for
// content may be out of reach, so a content route needs no confirmation.
func (t operand) checkLinkNamesContent(ctx context.Context) error {
	if t.link == nil {
		return nil
	}

	folder := path.Dir(t.link.Path)
	isRoute := folder == "/" || folder == "/api/content"
	if isRoute && t.known {
		return nil
	}

	c := t.client.Clone()
	c.Timeout = min(c.Timeout, cli.ConnectWithin)
	c.Waiting = nil
	resp, err := c.Do(ctx, client.Request{Method: http.MethodHead, Path: t.path})
	if err == nil {
		_ = resp.Body.Close() // it is empty
	}

	refused, responded := errors.AsType[*client.Error](err)
	refusedByS3 := responded && refused.FromS3()
	servedByS3 := err == nil && client.IsFromS3(resp.Header)
	switch {
	case refusedByS3, servedByS3:
		return exitcode.Attach(exitcode.Usage, errLinkToObject)
	case isRoute:
		return nil
	case err != nil:
		return fmt.Errorf("cannot check that the link leads to %s, so give the CID instead: %w", t.cid, err)
	case !strings.Contains(resp.Header.Get("ETag"), t.cid.String()):
		return exitcode.Usagef("the link does not lead to %s: give the CID if you mean that content", t.cid)
	}
	return nil
}

// pasteLink is what a link to a paste contains.
type pasteLink struct {
	id        string // escaped for a path
	deleteKey string
	// deletes is true for a link below /delete/, which may also be that of a short link.
	deletes bool
	short   bool // the link is a short link, /u/ID
	note    bool // the paste belongs to PasteWizard; see findOwnNote
}

// pasteRoutes matches the paths of Paste69 that name a paste. Others may be objects, whose bucket is no paste id.
var pasteRoutes = regexp.MustCompile(`^/(?:(?:(?:raw|download|share)/)?([^/]+)|(p|delete)/([^/]+)(?:/([^/]+))?)/?$`)

// parsePasteLink returns the parts of a link to a paste.
func (t operand) parsePasteLink() (pasteLink, error) {
	m := pasteRoutes.FindStringSubmatch(t.link.Path)
	if m == nil {
		return pasteLink{}, exitcode.Usagef("the URL does not point to a file or a paste. If it points to an object, note that %s", cli.S3Advice)
	}
	id, _, _ := strings.Cut(m[1]+m[3], ".")
	if id == "" {
		return pasteLink{}, exitcode.Usagef("the link contains no paste id")
	}

	link := pasteLink{id: url.PathEscape(id), deletes: m[2] == "delete"}
	if form, _, _ := strings.Cut(m[4], "."); form != "raw" && form != "download" {
		link.deleteKey = m[4]
	}
	return link, nil
}

// resolveName resolves a name to one of the account's files, or else to the files in the folder with
// that name. A name that ends in a slash always means the folder. If nothing has the name, resolveName tries its
// other Unicode spellings, because macOS stores accents decomposed and keyboards compose them.
func resolveName(ctx context.Context, c *client.Client, arg string, scope fileScope) (operand, error) {
	if cli.S3URL.MatchString(arg) { // no stored name has two slashes in a row
		return operand{}, exitcode.Attach(exitcode.NotFound, cli.S3AddressError(arg))
	}

	t, err := resolveExactName(ctx, c, arg, scope)
	for _, other := range []string{norm.NFC.String(arg), norm.NFD.String(arg)} {
		if other != arg && exitcode.ForError(err) == exitcode.NotFound {
			t, err = resolveExactName(ctx, c, other, scope)
		}
	}

	if scope == liveFiles && exitcode.ForError(err) == exitcode.NotFound {
		err = explainExpiredName(ctx, c, arg, err)
	}
	return t, explainS3Address(arg, err)
}

func resolveExactName(ctx context.Context, c *client.Client, arg string, scope fileScope) (operand, error) {
	t := operand{client: c}
	name := path.Clean(arg)
	selectsAll := name == "."
	if arg == "" || !selectsAll && !meta.ValidFilename(name) {
		return t, exitcode.Usagef("%q: %w", arg, errBadName)
	}

	if !selectsAll && !strings.HasSuffix(arg, "/") {
		file, err := findFile(ctx, c, name, scope)
		if err != nil {
			return t, err
		}
		if file != nil {
			return resolveFoundFile(ctx, c, file, scope)
		}
	}

	t.folder = true
	if !selectsAll {
		t.prefix = name + "/"
	}
	var err error
	if t.files, err = cli.FetchAllPages[metadata](ctx, c, filesPath(t.prefix, scope), "items"); err != nil {
		return t, err
	}

	t.files = slices.DeleteFunc(t.files, scope.omits)
	if len(t.files) == 0 {
		return t, exitcode.Attach(exitcode.NotFound, fmt.Errorf("%q is neither a CID nor a file or folder of yours: \"ringbin ls\" lists them", arg))
	}
	return t, nil
}

// resolveFoundFile returns the operand for the result of findFile, or for a folder that has taken an expired file's name.
func resolveFoundFile(ctx context.Context, c *client.Client, file []metadata, scope fileScope) (operand, error) {
	if file[0].isExpired() {
		folder, err := resolveExactName(ctx, c, file[0].Filename+"/", scope)
		if exitcode.ForError(err) != exitcode.NotFound {
			return folder, err
		}
	}

	cid, err := storage.ParseCID(file[0].CID)
	return operand{client: c, download: newCIDDownload(cid), files: file}, err
}

// findFile returns the one file that has exactly this name, or nil.
func findFile(ctx context.Context, c *client.Client, name string, scope fileScope) ([]metadata, error) {
	var first struct {
		Items []metadata `json:"items"`
	}
	err := c.Call(ctx, http.MethodGet, filesPath(name, scope)+"&limit=1", nil, &first)
	if err != nil || len(first.Items) == 0 {
		return nil, err
	}

	if found := first.Items[0]; found.Filename != name || scope.omits(found) {
		return nil, nil
	}
	return first.Items[:1], nil
}

func filesPath(prefix string, scope fileScope) string {
	route := "/api/files?prefix=" + url.QueryEscape(prefix)
	if scope != liveFiles {
		route += "&include_expired=true"
	}
	return route
}
