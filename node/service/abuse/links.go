package abuse

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"ringbin/node/internal/ids"
	"ringbin/node/service/objects"
	"ringbin/node/service/pastes"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Lengths of the ids in URLs, in characters. A note is a paste of the PasteWizard API.
const (
	longID  = 8  // of pastes, and hashes of notes
	shortID = 6  // of short links, and short codes of notes
	codeID  = 10 // short codes of notes that are not public
	binID   = 24 // in hexadecimal
)

// Names are the items and S3 objects that a link may name. They need not exist.
type Names struct {
	Items   []meta.Item
	Objects []objects.Name
	// Readable are those of the Objects that anybody with the link can read: they are public, or the link is presigned.
	Readable []objects.Name
}

// With returns the names of both n and other.
func (n Names) With(other Names) Names {
	return Names{slices.Concat(n.Items, other.Items), slices.Concat(n.Objects, other.Objects), slices.Concat(n.Readable, other.Readable)}
}

// NamesOfID returns the items that an id without a path may name. The id may have a file extension.
func NamesOfID(id string) Names {
	id, _, _ = strings.Cut(id, ".")
	if _, err := storage.ParseCID(id); err == nil {
		return Names{Items: []meta.Item{{Kind: meta.ItemContent, ID: id}}}
	}
	return Names{Items: []meta.Item{
		meta.BinItem(strings.ToLower(id), 0), {Kind: meta.ItemPaste, ID: id}, {Kind: meta.ItemNote, ID: id}, {Kind: meta.ItemLink, ID: id},
	}}
}

// SetLinkReader sets the function that returns what a link names, which only the HTTP router knows. Call SetLinkReader
// before the first request.
func (s *Service) SetLinkReader(read func(ctx context.Context, link string) Names) { s.readLink = read }

// target is what a link points to.
type target struct {
	meta.ItemDetails

	absent bool // it is a CID under which no content is served
}

// takedownItem returns the item that a takedown of t blocks. For an S3 object, that is its content.
func (t target) takedownItem() meta.Item {
	if t.Item.Kind == meta.ItemObject {
		return meta.Item{Kind: meta.ItemContent, ID: t.CID.String()}
	}
	return t.Item
}

// isVisibleToReporters reports whether a visitor may learn that t exists. A presigned link also shows a private object,
// so [Names].Readable decides about those.
func (t target) isVisibleToReporters() bool {
	onlyForOwner := t.Private && t.Item.Kind != meta.ItemObject
	return !onlyForOwner && !t.Blocked
}

// String describes t, and begins with a link that names nothing else.
func (t target) String() string {
	if t.Item.Kind == meta.ItemObject {
		bucket, key, _ := t.Item.Object()
		return fmt.Sprintf("%s (the object %q)", t.CID, bucket+"/"+key)
	}
	return fmt.Sprintf("%s (%s)", ItemPath(t.Item), t.Item.Kind)
}

// resolveLink returns the one item or S3 object that a link points to, from up-to-date metadata. For the operator, it
// also finds what is private or was taken down. It returns KindInvalid (invalid_parameter) if the link has no known
// format or points to several things, and KindNotFound (not_found) if it points to nothing.
func (s *Service) resolveLink(ctx context.Context, op, link string, operator bool) (target, error) {
	if err := s.o.State.CatchUp(ctx); err != nil { // first, because the meaning of a link depends on which buckets exist
		return target{}, err
	}
	var named Names
	if link = strings.TrimSpace(link); len(link) <= LinkMax {
		named = s.readLink(ctx, link)
	}
	named.Items = slices.DeleteFunc(named.Items, func(i meta.Item) bool { return !s.isPlausible(i) })
	if len(named.Items)+len(named.Objects) == 0 {
		return target{}, storage.Invalid(op, errcode.InvalidParameter, "link", "a link to a paste, a short link, a bin or content of this cluster")
	}
	if !operator {
		named.Objects = named.Readable
	}
	found, err := s.findTargets(named)
	if err != nil {
		return target{}, err
	}
	found = slices.DeleteFunc(found, func(t target) bool {
		return !operator && !t.isVisibleToReporters()
	})
	if slices.ContainsFunc(found, func(t target) bool { return !t.absent }) {
		found = slices.DeleteFunc(found, func(t target) bool { return t.absent })
	}
	switch len(found) {
	case 0:
		return target{}, state.NotFoundError(op)
	case 1:
		return found[0], nil
	}
	choices := make([]string, len(found))
	for i, t := range found {
		choices[i] = t.String()
	}
	return target{}, storage.Invalid(op, errcode.InvalidParameter, "link", "a link to only one item; use "+strings.Join(choices, " or "))
}

// isPlausible reports whether an item's id has the format of its kind. Imported ids may have any length.
func (s *Service) isPlausible(i meta.Item) bool {
	switch i.Kind {
	case meta.ItemContent:
		_, err := storage.ParseCID(i.ID)
		return err == nil
	case meta.ItemBin, meta.ItemXLBin:
		bin, _, _ := strings.Cut(i.ID, "/")
		return len(bin) == binID && strings.Trim(bin, "0123456789abcdef") == ""
	case meta.ItemLink:
		return pastes.IsCustomID(i.ID) || ids.IsPlausible(s.o.State.Applied, i.ID, shortID)
	case meta.ItemNote:
		if ids.HasFormat(i.ID, shortID) || ids.HasFormat(i.ID, codeID) {
			return true
		}
	case meta.ItemPaste, meta.ItemObject:
	}
	return ids.IsPlausible(s.o.State.Applied, i.ID, longID)
}

// findTargets returns the named items and objects that exist, each once. It also returns a CID without content.
func (s *Service) findTargets(named Names) (found []target, err error) {
	add := func(t target) {
		if !slices.ContainsFunc(found, func(other target) bool { return other.takedownItem() == t.takedownItem() && other.absent == t.absent }) {
			found = append(found, t)
		}
	}
	items := slices.Clone(named.Items)
	for _, n := range named.Objects {
		if meta.IsBucketName(n.Bucket) && (n.Version == "" || meta.IsVersionID(n.Version)) { // else its id could name another object
			items = append(items, meta.ObjectItem(n.Bucket, n.Key, n.Version))
		}
	}
	for _, i := range items {
		details, exists, err := s.o.State.Applied.DescribeItem(i, s.o.State.Now())
		if err != nil {
			return nil, err
		}
		if exists {
			add(target{ItemDetails: details})
		} else if cid, err := storage.ParseCID(i.ID); err == nil && i.Kind == meta.ItemContent {
			add(target{ItemDetails: meta.ItemDetails{Item: i, CID: cid}, absent: true})
		}
	}
	return found, nil
}

// ObjectScheme is the URL scheme of links that name an S3 object whatever the port: s3://BUCKET/KEY.
const ObjectScheme = "s3"

// ItemPath returns the path under which an item is shown. An S3 object gets a link with [ObjectScheme], because its
// path may name something else on the public port.
func ItemPath(i meta.Item) string {
	switch i.Kind {
	case meta.ItemObject:
		bucket, key, version := i.Object()
		u := url.URL{Scheme: ObjectScheme, Host: bucket, Path: "/" + key}
		if version != "" {
			u.RawQuery = url.Values{"versionId": {version}}.Encode()
		}
		return u.String()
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
