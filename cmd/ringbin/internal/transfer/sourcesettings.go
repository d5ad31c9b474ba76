package transfer

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	s3api "ringbin/api/s3"
	"ringbin/storage/meta"
)

// xmlNode is an XML element of any schema.
type xmlNode struct {
	XMLName  xml.Name
	Text     string    `xml:",chardata"`
	Children []xmlNode `xml:",any"`
}

// parseXML returns the root of a document, or the zero value if it is not XML.
func parseXML(text string) (n xmlNode) {
	if xml.Unmarshal([]byte(text), &n) != nil {
		return xmlNode{}
	}
	return n
}

// String returns the element as XML without namespaces, comments and indentation.
func (n xmlNode) String() string {
	var inside bytes.Buffer
	if len(n.Children) == 0 {
		_ = xml.EscapeText(&inside, []byte(n.Text)) // a buffer never fails
	}
	for _, c := range n.Children {
		inside.WriteString(c.String())
	}
	return fmt.Sprintf("<%s>%s</%[1]s>", n.XMLName.Local, inside.String())
}

// find returns the text of the first element with that name, at any depth.
func (n xmlNode) find(name string) string {
	for _, c := range n.Children {
		text := c.find(name)
		if c.XMLName.Local == name {
			text = strings.TrimSpace(c.Text)
		}
		if text != "" {
			return text
		}
	}
	return ""
}

func (n xmlNode) hasText() bool {
	return strings.TrimSpace(n.Text) != "" || slices.ContainsFunc(n.Children, xmlNode.hasText)
}

// sorted returns the element with its children in a fixed order. Siblings of one name keep theirs, except tags.
func (n xmlNode) sorted() xmlNode {
	n.Children = slices.Clone(n.Children)
	for i, c := range n.Children {
		n.Children[i] = c.sorted()
	}
	slices.SortStableFunc(n.Children, func(a, b xmlNode) int {
		if a.XMLName.Local == "Tag" && b.XMLName.Local == "Tag" {
			return strings.Compare(a.String(), b.String())
		}
		return strings.Compare(a.XMLName.Local, b.XMLName.Local)
	})
	return n
}

// sortedJSON returns a JSON value with its arrays sorted, because MinIO returns a policy's sets in any order.
func sortedJSON(text json.RawMessage) string {
	var parts []string
	var array []json.RawMessage
	var object map[string]json.RawMessage
	switch {
	case json.Unmarshal(text, &array) == nil:
		for _, element := range array {
			parts = append(parts, sortedJSON(element))
		}
	case json.Unmarshal(text, &object) == nil:
		for name, member := range object {
			parts = append(parts, name+":"+sortedJSON(member))
		}
	default:
		return string(text)
	}
	slices.Sort(parts)
	return fmt.Sprintf("%q", parts)
}

// settingDigest identifies the meaning of a bucket's setting, whichever server has formatted it. It is "" for no setting.
func settingDigest(text string) string {
	if text == "" {
		return ""
	}
	if n := parseXML(text); n.XMLName.Local != "" {
		return shortDigest(n.sorted().String())
	}
	return shortDigest(sortedJSON([]byte(text)))
}

// sourceSettings is the part of a source bucket's configuration that ringbin can express.
type sourceSettings struct {
	original, want map[string]string // documents by subresource, before and after they were reduced
	dropped        map[string]string // what is not carried over, by subresource
	unreadable     map[string]bool
	encryption     meta.BucketEncryption

	rules  []meta.ExpiryRule // of want["lifecycle"]
	policy meta.Bucket       // with want["policy"]
	// interimPolicy has only the Deny statements of want["policy"], and exempts the owner from those that hinder the import.
	interimPolicy string
	hindersImport bool
	finalPolicy   string // of the copy of a bucket in a backup; see [bucketImport.planPolicy]
	// restricted is true if the policy may forbid reads, or if the bucket's ACL is unknown. No ACL is public then, because
	// it would open what a Deny protects while the bucket lacks the policy.
	restricted bool
	isRingbin  bool // its ACLs mean the same as here, and it reports only those that are in effect
	hasACLs    bool // objects can be public by their own ACL
}

func (s *sourceSettings) drop(name, format string, args ...any) {
	s.dropped[name] = strings.TrimPrefix(s.dropped[name]+"; "+fmt.Sprintf(format, args...), "; ")
}

// isUnsupported reports whether a server lacks the feature that a request asked for.
func isUnsupported(err error) bool {
	return httpStatusOf(err) == http.StatusNotImplemented || httpStatusOf(err) == http.StatusMethodNotAllowed
}

// readSourceSettings reads the bucket's configuration, and reduces it to what ringbin can express. It fails if the
// objects would lose their versions or locks.
func (b *bucketImport) readSourceSettings(ctx context.Context) error {
	s := &b.settings
	*s = sourceSettings{want: map[string]string{}, dropped: map[string]string{}, unreadable: map[string]bool{}}
	for _, name := range settings {
		text, h, err := b.from.readSetting(ctx, name)
		switch {
		case err != nil && (!isItemError(err) || name == "versioning" || name == "object-lock"):
			return fmt.Errorf("reading its %s configuration: %w", name, err)
		case err != nil:
			s.unreadable[name] = true
			s.drop(name, "it cannot be read: %v", err)
		case name == "acl":
			s.isRingbin = h.Get(effectiveHeader) != ""
		case name == "lifecycle" && h.Get(transitionSize) != transitionSizeDefault:
			s.want[transitionSize] = h.Get(transitionSize)
		}
		s.want[name] = text
	}
	s.original = maps.Clone(s.want)
	if err := b.cluster.CheckSetting("object-lock", s.want["object-lock"]); err != nil {
		if !b.appends && !b.accepted.coversSetting("object-lock") {
			return skipItemError("its object lock configuration: %w. To do without its default retention, add --accept-lost-setting %s/object-lock", err, b.name)
		}
		s.want["object-lock"] = lockEnabled
		s.drop("object-lock", "%v", err)
	}
	s.reduceVersioning()
	for _, name := range []string{"lifecycle", "cors", "tagging", "notification", "ownershipControls", "publicAccessBlock"} {
		s.reduceEntries(name, func(text string) error { return b.checkSetting(name, text) })
	}
	if !b.appends { // appended versions get a new time, so their age at the source does not count
		s.rules = parsedSetting(s.want, "lifecycle").Rules
	}
	b.reducePolicy()
	s.reduceACL()
	if err := b.readSourceEncryption(ctx); err != nil {
		return err
	}
	return b.readOtherSettings(ctx)
}

func (s *sourceSettings) reduceVersioning() {
	if _, err := s3api.ParseSetting("versioning", s.want["versioning"]); err == nil {
		return
	}
	root := parseXML(s.want["versioning"])
	if root.find("MfaDelete") == "Enabled" {
		s.drop("versioning", "ringbin does not require a second factor for deletions")
	}
	if root.find("Prefix") != "" || root.find("ExcludeFolders") == "true" {
		s.drop("versioning", "ringbin excludes no prefixes or folders from versioning")
	}
	s.want["versioning"] = ""
	if status := root.find("Status"); status == "Enabled" || status == "Suspended" {
		s.want["versioning"] = "<VersioningConfiguration><Status>" + status + "</Status></VersioningConfiguration>"
	}
}

// separable names, by subresource, the elements that an entry can lose without doing more. Any other could be a condition.
var separable = map[string][]string{
	"notification": {"Event"},
	"cors":         {"AllowedMethod"},
	"lifecycle": {
		"AbortIncompleteMultipartUpload", "AllVersionsExpiration", "DelMarkerExpiration", "Expiration", "NoncurrentVersionExpiration",
		"NoncurrentVersionTransition", "Transition",
	},
}

// checkSetting returns an error if the import cannot give a bucket this document.
func (b *bucketImport) checkSetting(name, text string) error {
	if err := b.cluster.CheckSetting(name, text); err != nil || !b.appends {
		return err
	}
	s, err := s3api.ParseSetting(name, text)
	if slices.ContainsFunc(s.Rules, func(r meta.ExpiryRule) bool { return !r.Disabled && r.Date != 0 && r.Date < time.Now().UnixMilli() }) {
		return errors.New("its date has passed, so it would delete the imported objects immediately")
	}
	return err
}

// reduceEntries keeps the entries of a setting, such as rules or tags, with which it passes a check.
func (s *sourceSettings) reduceEntries(name string, check func(text string) error) {
	refusal := check(s.want[name])
	if refusal == nil {
		return
	}
	root := parseXML(s.want[name])
	if name == "lifecycle" && root.XMLName.Local != "" { // servers differ in the root, and MinIO adds the time of the last change
		root.XMLName.Local = "LifecycleConfiguration"
		root.Children = slices.DeleteFunc(root.Children, func(n xmlNode) bool { return n.XMLName.Local != "Rule" })
	}
	list := &root
	if name == "tagging" && len(root.Children) == 1 {
		list = &root.Children[0]
	}
	entries := list.Children
	if s.want[name] = ""; len(entries) == 0 {
		s.drop(name, "%v", refusal)
	}
	var kept []xmlNode
	checkNext := func(next xmlNode) error {
		list.Children = append(slices.Clip(kept), next)
		return check(root.String())
	}
	for i, e := range entries {
		label := fmt.Sprintf("the %s %q", e.XMLName.Local, cmp.Or(e.find("ID"), e.find("Id"), e.find("Key"), e.find("Queue"), strconv.Itoa(i+1)))
		if checkNext(e) != nil {
			e = s.reduceEntry(name, label, e, checkNext)
		}
		if err := checkNext(e); err != nil {
			s.drop(name, "%s: %v", label, err)
			continue
		}
		kept, s.want[name] = list.Children, root.String()
	}
}

// reduceEntry removes the separable elements with which an entry fails a check, unless none would remain.
func (s *sourceSettings) reduceEntry(name, label string, e xmlNode, check func(xmlNode) error) xmlNode {
	isSeparable := func(n xmlNode) bool { return slices.Contains(separable[name], n.XMLName.Local) }
	others := slices.Clip(slices.DeleteFunc(slices.Clone(e.Children), isSeparable))
	var losses []string
	kept := slices.DeleteFunc(slices.Clone(e.Children), func(n xmlNode) bool {
		if !isSeparable(n) {
			return false
		}
		err := check(xmlNode{XMLName: e.XMLName, Children: append(others, n)})
		if err != nil {
			losses = append(losses, fmt.Sprintf("%s of %s: %v", n.XMLName.Local, label, err))
		}
		return err != nil
	})
	if len(kept) > len(others) && losses != nil {
		e.Children = kept
		s.drop(name, "%s", strings.Join(losses, "; "))
	}
	return e
}

// accessList is what an ACL grants.
type accessList struct {
	owned  bool // it names an owner; MinIO and Garage return one without, and have none for objects
	public bool // everybody can read
	others bool // it has further grants than the owner's
}

func parseACL(text string) (l accessList) {
	if text == publicRead {
		return accessList{owned: true, public: true}
	}
	var acl struct {
		Owner  string `xml:"Owner>ID"`
		Grants []struct {
			ID         string `xml:"Grantee>ID"`
			URI        string `xml:"Grantee>URI"`
			Permission string
		} `xml:"AccessControlList>Grant"`
	}
	_ = xml.Unmarshal([]byte(text), &acl) // else it has no grants
	l.owned = acl.Owner != ""
	for _, g := range acl.Grants {
		everybody := strings.HasSuffix(g.URI, "/groups/global/AllUsers")
		l.public = l.public || everybody && (g.Permission == "READ" || g.Permission == "FULL_CONTROL")
		l.others = l.others || g.URI != "" && (!everybody || g.Permission != "READ") || g.URI == "" && l.owned && g.ID != acl.Owner
	}
	return l
}

func (s *sourceSettings) reduceACL() {
	acl := parseACL(s.want["acl"])
	s.hasACLs = (s.unreadable["acl"] || acl.owned || s.isRingbin) && !blocks(s.original, meta.IgnorePublicACLs) && !disablesACLs(s.original)
	// An object's ACL may then be inherited. As its own, it would keep the object public after the bucket has become private.
	s.restricted = s.restricted || s.unreadable["acl"]
	s.want["acl"] = ""
	if acl.others {
		s.drop("acl", "ringbin has no grants to other users or groups")
	}
	switch {
	case !acl.public:
	case !s.isRingbin:
		s.drop("acl", "not applied, because a public bucket ACL would make every object readable here. Use a bucket policy")
	case s.restricted || !s.hasACLs:
		s.drop("acl", "not applied, because the source restricts public access")
	default:
		s.want["acl"] = publicRead
	}
}

// otherSettings are the subresources that ringbin does not have. One is set if `element` has a text other than `unset`.
var otherSettings = []struct{ name, element, unset, loss string }{
	{"replication", "Status", "", "ringbin does not replicate to other servers"},
	{"website", "Suffix", "", "ringbin has no website configuration. It serves the index.html of a bucket that a policy makes public"},
	{"website", "HostName", "", "ringbin does not redirect"},
	{"logging", "TargetBucket", "", "ringbin does not write access logs to a bucket. Use the audit log"},
	{"requestPayment", "Payer", "BucketOwner", "ringbin does not charge requesters"},
	{"accelerate", "Status", "Suspended", "ringbin has no transfer acceleration"},
	{"inventory", "Id", "", "ringbin writes no inventory reports"},
	{"analytics", "Id", "", "ringbin has no storage class analysis"},
	{"metrics", "Id", "", "ringbin has no request metrics for a single bucket"},
	{"intelligent-tiering", "Id", "", "ringbin has one storage class"},
}

// readOtherSettings records the configuration that ringbin has no equivalent for.
func (b *bucketImport) readOtherSettings(ctx context.Context) error {
	var denied []string
	for _, other := range otherSettings {
		text, _, err := b.from.readSetting(ctx, other.name)
		value := parseXML(text).find(other.element)
		switch {
		case err != nil && !isItemError(err):
			return err
		case err != nil && httpStatusOf(err) != http.StatusBadRequest: // some servers reject what they do not know
			denied = append(denied, other.name)
		case value != "" && value != other.unset:
			b.settings.drop(other.name, "%s", other.loss)
		}
	}
	if denied != nil {
		b.addRemark("bucket %s: the source does not tell this key whether it has these settings, which ringbin lacks: %s", b.name, strings.Join(slices.Compact(denied), ", "))
	}
	return nil
}
