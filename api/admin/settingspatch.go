package admin

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"ringbin/api/web"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// patchReader turns the body of PATCH /api/admin/settings into a patch.
type patchReader struct {
	settings []meta.SettingInfo
	current  meta.Settings
	patch    meta.SettingsPatch
	given    map[string]json.RawMessage // by the setting's name
	faults   map[string][]web.Fault     // by error code
}

// readSettingsPatch returns the patch that a request asks for. Unknown members are errors, so that a misspelt
// setting is not silently ignored. The error lists the members of the wrong type, if there are any.
func readSettingsPatch(in *web.Object, current meta.Settings) (meta.SettingsPatch, error) {
	const op = "admin.readSettingsPatch"
	r := patchReader{settings: meta.DescribeSettings(), current: current, given: map[string]json.RawMessage{}, faults: map[string][]web.Fault{}}
	r.readGroup("", in.Members())
	if err := web.InvalidFieldsError(op, errcode.InvalidJSON, r.faults[errcode.InvalidJSON]...); err != nil {
		return r.patch, err
	}
	return r.patch, web.InvalidFieldsError(op, errcode.InvalidParameter, r.faults[errcode.InvalidParameter]...)
}

// readGroup reads the members of a group of settings. The prefix is "" or the group's name with a dot. A member's
// name may have dots too, as on the command line.
func (r *patchReader) readGroup(prefix string, members map[string]json.RawMessage) {
	for _, key := range slices.Sorted(maps.Keys(members)) {
		name := key
		if prefix != "" {
			name = prefix + strings.ToLower(key) // released versions ignore the case of nested names
		}
		switch {
		case string(members[key]) == "null":
		case r.readMember(name, members[key]):
		case prefix == "":
			r.addFault(errcode.InvalidParameter, cmp.Or(key, `""`), "is not a setting")
		default:
			group, _, _ := strings.Cut(prefix, ".")
			r.addFault(errcode.InvalidJSON, group, prefix+key+" is not a setting")
		}
	}
}

// readMember reads a setting or a group of settings, and reports whether the name is known.
func (r *patchReader) readMember(name string, value json.RawMessage) (known bool) {
	for _, info := range r.settings {
		switch {
		case info.Name == name:
			if earlier, given := r.given[name]; given && !bytes.Equal(earlier, value) {
				r.addFault(errcode.InvalidParameter, name, "is given twice, with different values")
			}
			r.given[name] = value
			if e, ok := errors.AsType[*storage.Error](info.Set(&r.patch, r.current, value)); ok {
				want, _ := e.Details[name].(string)
				r.addFault(e.Code, name, want)
			}
			return true
		case strings.HasPrefix(info.Name, name+"."):
			var members map[string]json.RawMessage
			if json.Unmarshal(value, &members) != nil {
				r.addFault(errcode.InvalidJSON, name, "must be an object with settings such as "+info.Name)
			}
			r.readGroup(name+".", members)
			return true
		}
	}
	return false
}

func (r *patchReader) addFault(code, field, want string) {
	r.faults[code] = append(r.faults[code], web.Fault{Field: field, Want: want})
}
