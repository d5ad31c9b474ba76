package abuse

import (
	"net/url"
	"strconv"
	"strings"

	"ringbin/node/internal/ids"
	"ringbin/node/service/pastes"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Lengths of the ids in URLs, in characters. A note is a paste of the PasteWizard API.
const (
	longID  = 8  // of pastes, and hashes of notes
	shortID = 6  // of short links, and short codes of notes
	codeID  = 10 // short codes of notes that are not public
	binID   = 24 // in hexadecimal
)

// candidatesForLink returns the items that a link may point to, the likeliest first. A link is a URL, its
// path, or an id alone. The host does not matter, nor does the path prefix of a reverse proxy.
// candidatesForLink drops parts of the link from the front until it recognizes the rest. The function
// `issued` reports whether an id exists; it is needed because imported ids may have any length.
func candidatesForLink(link string, issued func(id string) bool) (items []meta.Item) {
	link = strings.TrimSpace(link)
	if len(link) > LinkMax {
		return nil
	}
	if _, rest, ok := strings.Cut(link, "://"); ok {
		link = rest
	}
	link, _, _ = strings.Cut(link, "#")
	path, query, _ := strings.Cut(link, "?")
	if values, err := url.ParseQuery(query); err == nil && strings.HasSuffix(path, ".php") { // PasteWizard's API
		return candidateForID(meta.ItemNote, values.Get("hash"), longID, issued)
	}
	for parts := strings.Split(path, "/"); len(parts) > 0; parts = parts[1:] {
		items = append(items, candidatesForPath(parts, issued)...)
	}
	return items
}

// candidatesForPath returns the items that a path may point to. `parts` is the path, split at its slashes.
func candidatesForPath(parts []string, issued func(id string) bool) []meta.Item {
	if len(parts) == 0 {
		return nil
	}
	id, next := withoutExtension(parts[0]), ""
	if len(parts) > 1 {
		next = withoutExtension(parts[1])
	}
	switch id {
	case "p", "raw", "download", "delete", "content":
		return candidatesForPath(parts[1:min(2, len(parts))], issued)
	case "u", "url":
		if pastes.IsCustomID(next) {
			return []meta.Item{{Kind: meta.ItemLink, ID: next}}
		}
		return nil
	case "s":
		return append(candidateForID(meta.ItemNote, next, shortID, issued), candidateForID(meta.ItemNote, next, codeID, issued)...)
	}
	if cid, err := storage.ParseCID(id); err == nil {
		return []meta.Item{{Kind: meta.ItemContent, ID: cid.String()}}
	}
	if bin := strings.ToLower(id); len(bin) == binID && strings.Trim(bin, "0123456789abcdef") == "" {
		return []meta.Item{meta.BinItem(bin, parseBinVersion(next))}
	}
	items := append(candidateForID(meta.ItemPaste, id, longID, issued), candidateForID(meta.ItemNote, id, longID, issued)...)
	return append(items, candidateForID(meta.ItemLink, id, shortID, issued)...)
}

// noneIssued is an id lookup that never finds an id. Passing it makes candidatesForLink recognize ids by their format
// alone.
func noneIssued(string) bool { return false }

func withoutExtension(part string) string {
	part, _, _ = strings.Cut(part, ".")
	return part
}

func candidateForID(kind meta.ItemKind, id string, length int, issued func(id string) bool) []meta.Item {
	if !ids.HasFormat(id, length) && !issued(id) {
		return nil
	}
	return []meta.Item{{Kind: kind, ID: id}}
}

// parseBinVersion parses the path segment that follows a bin's id as a version number.
func parseBinVersion(part string) int64 {
	if part == "latest" {
		return meta.Latest
	}
	n, err := strconv.ParseInt(part, 10, 64)
	if err != nil || n < 0 {
		return 0 // the bin itself, which shows its base version
	}
	return n
}

// ItemPath returns the path under which an item is shown.
func ItemPath(i meta.Item) string {
	switch i.Kind {
	case meta.ItemLink:
		return "/u/" + i.ID
	case meta.ItemNote:
		return "/p/" + i.ID
	case meta.ItemBin:
		return "/v3/b/" + i.ID
	case meta.ItemXLBin:
		return "/v3/xl/b/" + i.ID
	case meta.ItemContent, meta.ItemPaste:
	}
	return "/" + i.ID
}
