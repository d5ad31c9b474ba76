package transfer

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"ringbin/api/client"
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
	want       map[string]string // documents by subresource
	dropped    map[string]string // what is not carried over, by subresource
	unreadable map[string]bool
	encryption meta.BucketEncryption

	rules  []meta.ExpiryRule // of want["lifecycle"]
	grants []meta.Grant      // of want["policy"]
	// restricted is true if the policy may forbid reads in ways that ringbin cannot enforce, or if the bucket's ACL is
	// unknown. No ACL is public then.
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

// readSourceSetting returns the document of a subresource, or "" if it is not set.
func (b *bucketImport) readSourceSetting(ctx context.Context, name string) (string, http.Header, error) {
	text, h, err := b.from.call(ctx, onlyEffective(client.Request{Path: b.from.path() + "?" + name}))
	lacksCode := name == "cors" || name == "lifecycle" || name == "website" // Garage's 404 for these has no body
	if isUnset(err) || isUnsupported(err) || lacksCode && httpStatusOf(err) == http.StatusNotFound {
		return "", h, nil
	}
	root := parseXML(string(text))
	switch {
	case err != nil:
		return "", h, err
	case root.XMLName.Local == "ListBucketResult": // SeaweedFS ignores subresources that it does not know
		b.from.seaweedFS = true
		return "", h, nil
	case name != "policy" && root.XMLName.Local != "" && !root.hasText() && (name != "notification" || len(root.Children) == 0): // EventBridge has no text
		return "", h, nil
	}
	return strings.TrimSpace(string(text)), h, nil
}

// readSourceSettings reads the bucket's configuration, and reduces it to what ringbin can express. It fails if the
// objects would lose their versions or locks.
func (b *bucketImport) readSourceSettings(ctx context.Context) error {
	s := &b.settings
	*s = sourceSettings{want: map[string]string{}, dropped: map[string]string{}, unreadable: map[string]bool{}}
	for _, name := range settings {
		text, h, err := b.readSourceSetting(ctx, name)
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
	for _, name := range []string{"object-lock", "cors", "tagging", "notification"} {
		if s.want[name] == "" {
			continue
		}
		if err := b.cluster.CheckSetting(ctx, name, []byte(s.want[name])); err != nil && name == "object-lock" {
			return skipItemError("its object lock configuration: %w", err)
		} else if err != nil {
			s.want[name] = ""
			s.drop(name, "%v", err)
		}
	}
	s.reduceVersioning()
	s.reduceLifecycle(ctx, b.cluster)
	s.reducePolicy(b.name)
	s.reduceACL()
	if err := b.readSourceEncryption(ctx); err != nil {
		return err
	}
	return b.readOtherSettings(ctx)
}

func (s *sourceSettings) reduceVersioning() {
	root := parseXML(s.want["versioning"])
	if root.find("MfaDelete") == "Enabled" {
		s.drop("versioning", "ringbin does not require a second factor for deletions")
	}
	if root.find("Prefix") != "" || root.find("ExcludeFolders") == "true" {
		s.drop("versioning", "ringbin excludes no prefixes or folders from versioning")
	}
	s.want["versioning"] = ""
	if status := root.find("Status"); status == "Enabled" || status == "Suspended" {
		s.want["versioning"] = strings.Replace(versionsEnabled, "Enabled", status, 1)
	}
}

// lifecycleActions are the elements that a rule can lose without deleting more. Any other could be a condition.
var lifecycleActions = []string{
	"AbortIncompleteMultipartUpload", "AllVersionsExpiration", "DelMarkerExpiration", "Expiration", "NoncurrentVersionExpiration",
	"NoncurrentVersionTransition", "Transition",
}

// reduceLifecycle keeps the actions of each rule that the cluster accepts.
func (s *sourceSettings) reduceLifecycle(ctx context.Context, cluster s3api.ImportLimits) {
	root := parseXML(s.want["lifecycle"])
	if s.want["lifecycle"] != "" && root.XMLName.Local == "" {
		s.drop("lifecycle", "it is not XML")
	}
	parse := func(rules ...xmlNode) (string, []meta.ExpiryRule, error) {
		text := xmlNode{XMLName: xml.Name{Local: "LifecycleConfiguration"}, Children: rules}.String()
		parsed, err := cluster.ParseLifecycle(ctx, []byte(text))
		return text, parsed, err
	}
	isAction := func(n xmlNode) bool { return slices.Contains(lifecycleActions, n.XMLName.Local) }
	var kept []xmlNode
	for _, rule := range slices.DeleteFunc(root.Children, func(n xmlNode) bool { return n.XMLName.Local != "Rule" }) {
		conditions := slices.Clip(slices.DeleteFunc(slices.Clone(rule.Children), isAction))
		rule.Children = slices.DeleteFunc(slices.Clone(rule.Children), func(n xmlNode) bool {
			if !isAction(n) {
				return false
			}
			_, _, err := parse(xmlNode{XMLName: rule.XMLName, Children: append(conditions, n)})
			if err != nil {
				s.drop("lifecycle", "%s of the rule %q: %v", n.XMLName.Local, rule.find("ID"), err)
			}
			return err != nil
		})
		if len(rule.Children) > len(conditions) {
			kept = append(kept, rule)
		}
	}
	s.want["lifecycle"] = ""
	if text, rules, err := parse(kept...); err == nil {
		s.want["lifecycle"], s.rules = text, rules
	} else if len(kept) > 0 {
		s.drop("lifecycle", "%v", err)
	}
}

// jsonObject is a JSON object whose members stay as they are.
type jsonObject map[string]json.RawMessage

// oneOrMany decodes a policy element that is a value or an array of values.
func oneOrMany[T any](text json.RawMessage) (all []T, err error) {
	if json.Unmarshal(text, &all) == nil {
		return all, nil
	}
	all = make([]T, 1)
	return all, json.Unmarshal(text, &all[0])
}

func encodeJSON[T []jsonObject | jsonObject | []string](v T) []byte {
	text, _ := json.Marshal(v) // its members were decoded from JSON
	return text
}

// reducePolicy keeps the actions that the policy allows anonymous clients and that ringbin supports. Dropping a permission is
// safe. Dropping a Deny or a condition is not, so these make the whole bucket private.
func (s *sourceSettings) reducePolicy(bucket string) {
	text := s.want["policy"]
	s.want["policy"], s.restricted = "", s.unreadable["policy"]
	if text == "" {
		return
	}
	var policy jsonObject
	_ = json.Unmarshal([]byte(text), &policy) // else it has no statements
	statements, err := oneOrMany[jsonObject](policy["Statement"])
	var kept []jsonObject
	dropped := map[string]error{} // by action
	for i := 0; i < len(statements) && err == nil; i++ {
		var reduced jsonObject
		if reduced, err = reduceStatement(statements[i], bucket, dropped); reduced != nil {
			kept = append(kept, reduced)
		}
	}
	if actions := slices.Sorted(maps.Keys(dropped)); actions != nil {
		s.drop("policy", "it does not allow %s here: %v", strings.Join(actions, ", "), dropped[actions[len(actions)-1]])
	}
	if err == nil && len(kept) > 0 {
		if len(dropped) > 0 {
			policy["Statement"] = encodeJSON(kept)
			text = string(encodeJSON(policy))
		}
		s.grants, err = s3api.ParsePolicy([]byte(text), bucket)
	}
	switch {
	case err != nil:
		s.restricted, s.grants, s.dropped["policy"] = true, nil, fmt.Sprintf("the bucket stays private, because ringbin cannot enforce it: %v", err)
	case len(kept) > 0 && restrictsPolicy(s.want):
		s.grants, s.dropped["policy"] = nil, "not applied, because the source's public access block suspends it"
	case len(kept) > 0:
		s.want["policy"] = text
	}
}

// reduceStatement returns the statement with the actions that can be carried over, or nil, and adds the others to
// `dropped`. It returns an error if the statement restricts access in a way that ringbin cannot.
func reduceStatement(statement jsonObject, bucket string, dropped map[string]error) (jsonObject, error) {
	parse := func() ([]meta.Grant, error) {
		return s3api.ParsePolicy(encodeJSON(jsonObject{"Statement": encodeJSON(statement)}), bucket)
	}
	if _, err := parse(); err != nil && (string(statement["Effect"]) != `"Allow"` || statement["Condition"] != nil || statement["Action"] == nil) {
		return nil, err
	}
	actions, err := oneOrMany[string](statement["Action"])
	if err != nil {
		return nil, err
	}
	var kept []string
	for _, action := range actions {
		statement["Action"] = encodeJSON([]string{action})
		grants, err := parse()
		if slices.ContainsFunc(grants, func(g meta.Grant) bool { return g.Account != "" }) {
			err = fmt.Errorf("the principal %s is not an account of this cluster", statement["Principal"])
		}
		if err == nil {
			kept = append(kept, action)
		} else {
			dropped[action] = err
		}
	}
	if len(kept) == 0 {
		return nil, nil
	}
	statement["Action"] = encodeJSON(kept)
	return statement, nil
}

// accessList is what an ACL grants.
type accessList struct {
	owned  bool // it names an owner; MinIO and Garage return one without, and have none for objects
	public bool // everybody can read
	others bool // it has further grants than the owner's
}

func parseACL(text string) (l accessList) {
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
	s.hasACLs = (s.unreadable["acl"] || acl.owned) && !ignoresACLs(s.want) && !strings.Contains(s.want["ownershipControls"], "BucketOwnerEnforced")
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
		text, _, err := b.readSourceSetting(ctx, other.name)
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
