package operations

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// locatePage is the number of an object's parts in one [Location]. Each has up to seven blobs, and a member must find
// them all on a hard disk before its RPC times out.
const locatePage = 64

// Location says where some content, or a page of an object's parts, is stored.
type Location struct {
	Object   *LocatedObject   `json:"object,omitempty"`
	Contents []LocatedContent `json:"contents"` // empty for a delete marker
	// Unanswered has the names of the members that did not report their copies, whether or not they are owners.
	Unanswered []string `json:"unanswered"`
	// Stale is set if no leader has confirmed that the node's metadata is current.
	Stale bool    `json:"stale,omitempty"`
	Next  *string `json:"next_cursor"` // nil on the last page
}

// LocatedObject describes one version of an S3 object.
type LocatedObject struct {
	Bucket       string    `json:"bucket"`
	Key          string    `json:"key"`
	Version      string    `json:"version,omitempty"`
	Size         int64     `json:"size"`
	Modified     time.Time `json:"modified"`
	Parts        int       `json:"parts,omitempty"`     // 0: it is stored as one content
	Encrypted    bool      `json:"encrypted,omitempty"` // its CIDs are those of the ciphertext
	DeleteMarker bool      `json:"delete_marker,omitempty"`
	TakenDown    bool      `json:"taken_down,omitempty"`
}

// LocatedContent is one CID with its replicas or shards.
type LocatedContent struct {
	CID       storage.CID   `json:"cid"`
	Part      int           `json:"part,omitempty"`
	Size      int64         `json:"size"`
	State     ContentState  `json:"state"`
	Form      string        `json:"form"`                // "inline", "replicas", or a scheme such as "4+2"
	Partition *int          `json:"partition,omitempty"` // nil for inline content
	Copies    []LocatedCopy `json:"copies"`
}

// ContentState is what the metadata says about a CID. The values are part of the admin API.
type ContentState string

// The states of content.
const (
	ContentLive      ContentState = "live"
	ContentExpired   ContentState = "expired"      // all its references have expired, and are not removed yet
	ContentUnused    ContentState = "unreferenced" // deleted or expired, and within its grace period
	ContentErased    ContentState = "erased"       // the nodes may erase it, or have done so
	ContentTakenDown ContentState = "taken_down"
	ContentUnknown   ContentState = "unknown" // never stored, or erased long ago
)

// ObjectAddress names a version of an S3 object, or the current one if Version is empty.
type ObjectAddress struct{ Bucket, Key, Version string }

func (a ObjectAddress) check(op string) error {
	switch {
	case !meta.IsBucketName(a.Bucket):
		return storage.Invalid(op, errcode.InvalidParameter, "bucket", "the name of a bucket")
	case a.Key == "" || len(a.Key) > meta.ObjectKeyMax || strings.Contains(a.Key, "\x00"):
		return storage.Invalid(op, errcode.InvalidParameter, "key", "1 to 1024 bytes without NUL")
	case a.Version != "" && !meta.IsVersionID(a.Version):
		return storage.Invalid(op, errcode.InvalidParameter, "version", "a version ID of the object")
	}
	return nil
}

// LocateContent asks all members for their copies of a CID, for the operator. It also works without a quorum.
func (s *Service) LocateContent(ctx context.Context, c accounts.Caller, cid storage.CID) (Location, error) {
	if err := accounts.RequireOperator("operations.LocateContent", c); err != nil {
		return Location{}, err
	}
	noLeader := s.reads.CatchUp(ctx)

	l, err := s.locate(ctx, []LocatedContent{{CID: cid}})
	l.Stale = noLeader != nil
	return l, err
}

// LocateObject is like [Service.LocateContent] for the content of an object, or for a page of its parts.
func (s *Service) LocateObject(ctx context.Context, c accounts.Caller, a ObjectAddress, cursor string) (Location, error) {
	const op = "operations.LocateObject"
	if err := accounts.RequireOperator(op, c); err != nil {
		return Location{}, err
	}
	if err := a.check(op); err != nil {
		return Location{}, err
	}
	noLeader := s.reads.CatchUp(ctx)

	o, err := s.fsm.ObjectParts(a.Bucket, a.Key, a.Version, s.state.Now())
	if err != nil {
		return Location{}, err
	}
	if !o.Found && !o.Object.Marker {
		if noLeader != nil {
			return Location{}, noLeader // the object may be newer than this node's metadata
		}
		return Location{}, &storage.Error{Op: op, Kind: storage.KindNotFound, Text: describeAbsentObject(a, o.Bucket)}
	}

	contents, next, err := pageOfContents(o, cursor)
	if err != nil {
		return Location{}, err
	}

	l, err := s.locate(ctx, contents)
	l.Stale = noLeader != nil
	l.Next = next
	l.Object = &LocatedObject{
		Bucket:       a.Bucket,
		Key:          a.Key,
		Version:      o.Bucket.VersionID(o.Object),
		Size:         o.Object.Size,
		Modified:     time.UnixMilli(o.Object.Modified).UTC().Truncate(time.Second),
		Parts:        len(o.Parts),
		Encrypted:    o.Object.Encryption.Mode != meta.Unencrypted,
		DeleteMarker: o.Object.Marker,
		TakenDown:    o.Blocked,
	}
	return l, err
}

func describeAbsentObject(a ObjectAddress, b meta.Bucket) string {
	switch {
	case b.Name == "":
		return fmt.Sprintf(`There is no bucket %s. "ringbin bucket list" shows the buckets`, a.Bucket)
	case a.Version != "":
		return fmt.Sprintf("The object %q has no version %s. List its versions with an S3 client", a.Key, a.Version)
	}
	return fmt.Sprintf("The bucket %s has no object %q. Check the key; a deleted or expired object can be located only by its CID", a.Bucket, a.Key)
}

// pageOfContents returns the CIDs of an object from a cursor on. A cursor has the object's upload and the index of a
// part, so that the pages of two objects are never mixed.
func pageOfContents(o meta.ObjectState, cursor string) (page []LocatedContent, next *string, err error) {
	first := 0
	if cursor != "" {
		index, sameUpload := strings.CutPrefix(cursor, o.Object.Upload+".")
		first, err = strconv.Atoi(index)
		namesPart := err == nil && first >= 0 && first < len(o.Parts)
		if !sameUpload || !namesPart {
			return nil, nil, storage.Invalid("operations.pageOfContents", errcode.InvalidParameter, "cursor", "the previous page's next_cursor; start again if the object was replaced")
		}
	}

	switch {
	case o.Object.Marker:
		return []LocatedContent{}, nil, nil
	case o.Object.Upload == "":
		return []LocatedContent{{CID: o.Object.CID}}, nil, nil
	}

	end := min(first+locatePage, len(o.Parts))
	for i := first; i < end; i++ {
		page = append(page, LocatedContent{CID: o.Parts[i], Part: int(o.PartNumbers[i])})
	}
	if end < len(o.Parts) {
		next = new(o.Object.Upload + "." + strconv.Itoa(end))
	}
	return page, next, nil
}

// locate completes contents of which only the CID and the part are set.
func (s *Service) locate(ctx context.Context, contents []LocatedContent) (Location, error) {
	forms := make([]storage.Form, len(contents))
	var blobs []storage.CID
	for i := range contents {
		c := &contents[i]
		var err error
		c.State, err = s.contentState(c.CID)
		if err != nil {
			return Location{}, err
		}

		forms[i], err = s.fsm.Form(c.CID)
		if err != nil {
			return Location{}, err
		}
		blobs = append(blobs, blobsOfAllForms(forms[i])...)
	}

	survey := s.surveyCopies(ctx, blobs)
	for i := range contents {
		c := &contents[i]
		form := forms[i]
		c.Size = c.CID.Size()
		c.Form = describeForm(form)
		c.Copies = survey.copiesOf(form, c.State)
		if !c.CID.Inline() {
			c.Partition = new(c.CID.Partition())
		}
	}
	return Location{Contents: contents, Unanswered: survey.unanswered()}, nil
}

func (s *Service) contentState(cid storage.CID) (ContentState, error) {
	b, found, err := s.fsm.Blob(cid, s.state.Now())
	if err != nil {
		return "", err
	}
	standings, err := s.fsm.Standings(s.view.SelfID(), []storage.CID{cid})
	if err != nil {
		return "", err
	}

	switch {
	case b.Blocked:
		return ContentTakenDown, nil
	case b.Alive, cid.Inline():
		return ContentLive, nil
	case standings[0].Referenced:
		return ContentExpired, nil
	case standings[0].Waiting:
		return ContentUnused, nil
	case found:
		return ContentErased, nil
	}
	return ContentUnknown, nil
}

func describeForm(f storage.Form) string {
	switch {
	case f.Content.Inline():
		return "inline"
	case f.Scheme.IsCoded():
		return f.Scheme.String()
	}
	return "replicas"
}
