package minioiam

import (
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"slices"

	"ringbin/api/web/policy"
	"ringbin/node/service/accounts"
	"ringbin/storage"
)

// translation collects the statements of several policies of one user.
type translation struct {
	user   string
	out    []statement
	losses []Loss

	allowed, denied map[string]bool // MinIO's actions to which any statement may apply
	allows, denies  []statement     // as at the source
	deniesTemporary bool
}

func newTranslation(user string) *translation {
	return &translation{user: user, allowed: map[string]bool{}, denied: map[string]bool{}}
}

// lose records a loss. It may name actions that are not allowed anyway.
func (t *translation) lose(reason string, actions ...string) {
	i := slices.IndexFunc(t.losses, func(l Loss) bool { return l.Reason == reason })
	if i < 0 {
		i, t.losses = len(t.losses), append(t.losses, Loss{Reason: reason})
	}
	t.losses[i].Actions = sortedSet(t.losses[i].Actions, actions)
}

// add translates a policy. `from` names it in losses.
func (t *translation) add(from string, d document) {
	for _, s := range d.Statement {
		seen := t.allowed
		if s.Effect == allow {
			t.allows = append(t.allows, s)
		} else {
			s.Effect, seen, t.deniesTemporary = deny, t.denied, t.deniesTemporary || s.names("sts:AssumeRole")
			t.denies = append(t.denies, s)
		}
		for _, action := range slices.Concat(slices.Concat(common[:]...), lacking, []string{getAttributes, oldAttributes, deleteVersion}) {
			if s.mayApplyTo(action) {
				seen[action] = true
			}
		}
		t.addParts(from, t.takeWhole(from, s))
	}
	t.allowed[listVersions] = t.allowed[listVersions] || t.allowed[listBucket]
	t.allowed[listBuckets] = t.allowed[listBuckets] || t.allowed[listBucket] || t.allowed[getLocation]
	t.allowed[getAttributes] = t.allowed[getAttributes] || t.allowed[oldAttributes]
	maps.DeleteFunc(t.allowed, func(_ string, is bool) bool { return !is })
}

// addParts translates a statement level by level. Levels with the same resources share a statement, so that no resource counts
// twice toward ringbin's limit.
func (t *translation) addParts(from string, source statement) {
	var parts []statement
	for at := range levels {
		s, applies := (&part{t: t, from: from, source: &source, level: at}).translate()
		if !applies {
			continue
		}

		s.Resource = sortedSet(s.Resource)
		i := slices.IndexFunc(parts, func(has statement) bool {
			return slices.Equal(has.Resource, s.Resource) && reflect.DeepEqual(has.Condition, s.Condition)
		})
		if i < 0 {
			parts = append(parts, s)
		} else {
			parts[i].Action = sortedSet(parts[i].Action, s.Action)
		}
	}

	for _, s := range parts {
		t.emit(s)
	}
}

func sortedSet(lists ...[]string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

// emit adds a statement, or its resources to an equal one, which keeps many similar policies within ringbin's limits.
func (t *translation) emit(s statement) {
	i := slices.IndexFunc(t.out, func(has statement) bool {
		return has.Effect == s.Effect && slices.Equal(has.Action, s.Action) && reflect.DeepEqual(has.Condition, s.Condition)
	})
	if i < 0 {
		i, t.out = len(t.out), append(t.out, statement{Effect: s.Effect, Action: s.Action, Condition: s.Condition})
	}
	t.out[i].Resource = sortedSet(t.out[i].Resource, s.Resource)
}

// comesWith reports whether every statement that allows an action also allows the others, and none denies those.
func (t *translation) comesWith(action string, others ...string) bool {
	return !slices.ContainsFunc(others, func(other string) bool {
		return t.denied[other] || slices.ContainsFunc(t.allows, func(s statement) bool { return s.names(action) && !s.names(other) })
	})
}

// listVersionsOnlyTogetherWith prepares t to be combined with another policy. MinIO lists versions if both allow listVersions,
// or both listBucket. The translation of listBucket includes versions, so one action from each policy would be enough.
func (t *translation) listVersionsOnlyTogetherWith(other *translation) {
	onlyObjects := func(s statement) bool { return s.names(listBucket) && !s.names(listVersions) }
	if !slices.ContainsFunc(other.allows, onlyObjects) {
		return
	}

	for i, s := range t.out {
		onlyVersions := slices.Contains(s.Action, listVersions) && !slices.Contains(s.Action, listBucket)
		if s.Effect == allow && onlyVersions {
			t.out[i].Action = slices.DeleteFunc(s.Action, func(action string) bool { return action == listVersions })
			t.lose("it now needs "+listBucket+" in both its own policy and its user's", listVersions)
		}
	}
	t.out = slices.DeleteFunc(t.out, func(s statement) bool { return len(s.Action) == 0 })
}

// spelledOut returns those of the actions that an Allow names without a wildcard.
func (t *translation) spelledOut(actions ...string) []string {
	return slices.DeleteFunc(slices.Clone(actions), func(action string) bool {
		return !slices.ContainsFunc(t.allows, func(s statement) bool { return s.spellsOut(action) })
	})
}

// finish accounts for the rules that differ between the servers, and returns the policy. Its Id keeps the key's
// uploads private.
func (t *translation) finish() ([]byte, error) {
	t.lose("ringbin has no such feature", t.spelledOut(lacking...)...)
	if !t.comesWith(getPolicy, getReplicas) {
		t.lose("only requests for logging and websites, which neither server has", getPolicy)
	}
	if t.allowed[getObject] && !t.comesWith(getObject, getAttributes, oldAttributes, getVersion) { // which ringbin implies
		t.emit(statement{Effect: deny, Action: texts{getAttributes}, Resource: texts{"*"}})
		t.lose("ringbin cannot allow it for only some of the readable objects or versions", getAttributes)
	}
	if t.denied[putTagging] {
		t.lose("only uploads and copies with tags, where "+putTagging+" is denied", putObject)
	}
	if !t.comesWith(putLegalHold, bypass) {
		t.lose("only removing a legal hold, which needs "+bypass+" in ringbin", putLegalHold)
	}
	if t.deniesErasure() {
		t.lose("only changes that could erase versions whose deletion is denied", "s3:PutLifecycleConfiguration", "s3:PutBucketVersioning", putPolicy)
		t.lose("only while versioning is suspended, where the deletion of versions is denied", putObject, deleteObject)
	}
	if !slices.ContainsFunc(t.out, func(s statement) bool { return s.Effect == allow }) {
		return nil, errors.New("none of its permissions can be carried over")
	}
	return encode(accounts.ImportedPolicyID, t.out...)
}

func (t *translation) deniesErasure() bool { return t.denied[deleteObject] || t.denied[deleteVersion] }

// encode returns a policy, or the reason why the server would refuse it.
func encode(id string, statements ...statement) ([]byte, error) {
	text, err := json.Marshal(document{"2012-10-17", id, statements})
	if err == nil {
		_, err = policy.ForKey(text)
	}
	if e, ok := errors.AsType[*storage.Error](policy.Describe(err)); ok {
		err = errors.New("its combined policies are refused: " + e.Text)
	}
	return text, err
}
