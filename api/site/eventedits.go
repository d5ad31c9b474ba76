package site

import (
	"cmp"
	"strconv"
	"strings"

	"ringbin/node/audit"
	"ringbin/node/service/operations"
	"ringbin/storage/meta"
)

// DescribeInitiator says who caused an event. It returns "" for the events of the cluster itself and of visitors, and
// for those that an older version has recorded.
func DescribeInitiator(e operations.Event) string {
	switch {
	case e.Token != "":
		return "payment token " + e.Token
	case e.By.Account != "":
		return e.AccountName(e.By.Account) + " (administrator)"
	case e.By.Person != "":
		return e.By.Person
	case e.By.Credential == audit.AdminSession:
		return "admin token, in a browser"
	}
	return strings.ReplaceAll(e.By.Credential, "_", " ")
}

// DescribeEdits returns one line for each value that an event has changed, such as "quota: from default to 2 GiB". An arrow
// would point backwards between two values in a right-to-left script.
func DescribeEdits(e operations.Event) []string {
	lines := make([]string, len(e.Edits))
	for i, edit := range e.Edits {
		name, format := editWords(e, edit.Name)
		if edit.Secret {
			lines[i] = name + ": changed (secret)"
		} else {
			lines[i] = name + ": from " + cmp.Or(format(edit.Old), "none") + " to " + cmp.Or(format(edit.New), "none")
		}
	}
	return lines
}

// editWords returns the label of an edit, and the function that formats its values.
func editWords(e operations.Event, name string) (label string, format func(string) string) {
	asStored := func(text string) string { return text }
	member, isAccess := strings.CutPrefix(name, meta.EditAccessOf)
	switch {
	case e.Kind == meta.ActivitySettings:
		return name, func(text string) string { return formatStoredSetting(name, text) }
	case name == meta.EditQuota && e.Kind == meta.ActivityAccountChanged:
		return "quota", func(text string) string { return cmp.Or(formatStoredQuota(text), "default") }
	case name == meta.EditQuota:
		return "quota", formatStoredQuota
	case name == meta.EditOwner:
		return name, e.AccountName
	case isAccess && meta.IsGroupName(member):
		return meta.EditAccessOf + "the group " + member, asStored
	case isAccess:
		return meta.EditAccessOf + e.AccountName(member), asStored
	}
	return strings.ReplaceAll(name, "_", " "), asStored
}

// formatStoredQuota returns "" for no quota.
func formatStoredQuota(text string) string {
	bytes, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return text
	}
	return FormatQuota(bytes)
}

// formatStoredSetting adds the unit to a number, unless that would round it.
func formatStoredSetting(name, text string) string {
	info, known := meta.FindSetting(name)
	if _, err := strconv.ParseInt(text, 10, 64); err != nil || !known {
		return text
	}
	if withUnit, exact := info.Format([]byte(text)); exact {
		return withUnit
	}
	return text
}
