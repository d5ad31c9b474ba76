package files

import (
	"cmp"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"ringbin/api/web"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/service/undo"
	"ringbin/storage/meta"
)

// undoSelections returns everything that an operand can stand for. The plan shows which of them have changes. `nodes`
// are the URLs of the nodes.
func undoSelections(what string, nodes []string, period undo.Selection) ([]undo.Selection, error) {
	if what == "" {
		return nil, exitcode.Usagef("WHAT: is empty; leave it out to select your whole account")
	}
	if address, isS3 := strings.CutPrefix(what, "s3://"); isS3 {
		all := bucketSelections(address, period)
		if len(all) == 0 {
			return nil, exitcode.Usagef("WHAT: expected s3://BUCKET or s3://BUCKET/PATH, with the name of a bucket such as photos")
		}
		return all, nil
	}

	link, _, err := parseLink(what)
	if err != nil {
		return nil, err
	}
	if link != nil {
		return linkSelections(link, nodes, period)
	}

	all := bucketSelections(what, period)
	if cli.RcloneRemote.MatchString(what) {
		_, address, _ := strings.Cut(what, ":")
		all = append(all, bucketSelections(strings.TrimPrefix(address, "/"), period)...)
	}

	uploads := period
	uploads.Place = undo.Uploads
	all = append(all, fileOrFolder(uploads, uploadName(what))...)
	if !strings.Contains(what, "/") {
		all = append(all, itemSelections(what, period, undo.Pastes, undo.Notes, undo.Bins)...)
	}
	return all, nil
}

// linkSelections returns what a link can stand for. It judges by the link's form, because a node cannot tell where the
// link to a deleted item has led.
func linkSelections(link *url.URL, nodes []string, period undo.Selection) ([]undo.Selection, error) {
	_, escaped, isOnNode := splitLink(link, nodes)
	route, err := url.PathUnescape(escaped)
	if err != nil {
		return nil, err
	}
	if strings.Trim(route, "/") == "" {
		return nil, exitcode.Usagef("%q has no path: for a bucket, give its name", link)
	}
	if isOnNode && shortLinkPath.MatchString(route) {
		return nil, exitcode.Usagef("%q is a short link, whose deletion is final: create a new one", link)
	}

	if m := bucketPage.FindStringSubmatch(route); m != nil {
		query := link.Query()
		name := cmp.Or(query.Get("key"), query.Get("file"), query.Get("folder"))
		return bucketSelections(m[1]+"/"+name, period), nil
	}

	all := itemsAt(web.TrimPunctuation(route), link.Query(), isOnNode, period)
	all = append(all, bucketSelections(strings.TrimPrefix(route, "/"), period)...)
	if !isOnNode {
		for _, bucket := range bucketsInHost(link.Hostname()) {
			all = append(all, bucketSelections(bucket+route, period)...)
		}
	}
	if len(all) == 0 {
		return nil, exitcode.Usagef("%q does not point to a file, an object, a paste or a bin", link)
	}
	return all, nil
}

// bucketPage matches the dashboard's pages of a bucket, whose query names a file or a folder.
var bucketPage = regexp.MustCompile(`^/dashboard/buckets/([^/]+)(?:/[a-z]+)?$`)

// binRoute matches the path of a bin, or of one of its versions.
var binRoute = regexp.MustCompile(`/v3/b/([^/]+)(?:/[^/]+)?/?$`)

// itemsAt returns the uploads, pastes and bins that a path can lead to. Only on a known node does the whole path have a
// known form. Elsewhere, it can begin with the path of a proxy.
func itemsAt(route string, query url.Values, isOnNode bool, period undo.Selection) (all []undo.Selection) {
	add := func(id string, places ...undo.Place) {
		for _, q := range itemSelections(id, period, places...) {
			if !slices.Contains(all, q) {
				all = append(all, q)
			}
		}
	}

	last, _, _ := strings.Cut(path.Base(route), ".")
	if folder := path.Dir(route); folder == "/" || folder == "/api/content" {
		add(last, undo.Uploads)
	}
	if !isOnNode || strings.HasPrefix(route, "/dashboard/") {
		add(last, undo.Uploads, undo.Pastes, undo.Notes, undo.Bins)
	}

	if m := pasteRoutes.FindStringSubmatch(route); m != nil {
		id, _, _ := strings.Cut(m[1]+m[3], ".")
		add(id, undo.Pastes, undo.Notes)
	}
	if m := noteLink.FindStringSubmatch(route); m != nil {
		add(m[3], undo.Notes)
	}
	if m := binRoute.FindStringSubmatch(route); m != nil {
		add(m[1], undo.Bins)
	}
	add(query.Get("hash"), undo.Notes)
	return all
}

// bucketsInHost returns the buckets that the host of a virtual-hosted URL can name. A bucket's name may contain dots.
func bucketsInHost(host string) (names []string) {
	for i, c := range host {
		if c == '.' {
			names = append(names, host[:i])
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return !meta.IsBucketName(name) })
}

// uploadName removes what a shell's completion puts before a name. A dot stands for all files.
func uploadName(what string) string {
	if what == "." {
		return ""
	}
	return strings.TrimPrefix(what, "./")
}

func bucketSelections(address string, q undo.Selection) []undo.Selection {
	bucket, name, _ := strings.Cut(address, "/")
	if !meta.IsBucketName(bucket) {
		return nil
	}

	var deleted []undo.Selection
	if name == "" {
		deleted = itemSelections(bucket, q, undo.Buckets)
	}

	q.Place = undo.Objects
	q.Bucket = bucket
	return append(deleted, fileOrFolder(q, name)...)
}

// fileOrFolder narrows a selection to a file, unless the name ends with a slash, and to a folder. See [isFolderOfFile].
func fileOrFolder(q undo.Selection, name string) []undo.Selection {
	file, folder := q, q
	if name == "" || strings.HasSuffix(name, "/") {
		folder.Prefix = name
		return []undo.Selection{folder}
	}

	file.Name = name
	folder.Prefix = name + "/"
	return []undo.Selection{file, folder}
}

// isFolderOfFile reports whether q selects the folder that has the name of a file. The user then means the file, if it has changes.
func isFolderOfFile(q, file undo.Selection) bool {
	samePlace := q.Place == file.Place && q.Bucket == file.Bucket
	return samePlace && file.Name != "" && q.Prefix == file.Name+"/"
}

// itemSelections returns none for an empty id, which would select all items.
func itemSelections(id string, q undo.Selection, places ...undo.Place) (all []undo.Selection) {
	if id == "" {
		return nil
	}
	for _, place := range places {
		q.Place = place
		q.Name = id
		all = append(all, q)
	}
	return all
}
