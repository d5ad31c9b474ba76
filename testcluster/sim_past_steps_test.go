//go:build !quick

package testcluster_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringbin/storage"
)

// This file has the steps of TestSimGoingBack. Each sends requests, and tells the oracle. A step that finds nothing to
// work on does nothing.

type pastStep struct {
	weight int
	run    func(h *pastHistory)
}

var pastSteps = []pastStep{
	{1, (*pastHistory).createBucket},
	{6, (*pastHistory).putObject},
	{1, (*pastHistory).upload},
	{1, (*pastHistory).createPaste},
	{1, (*pastHistory).createBin},
	{2, (*pastHistory).createNote},
	{2, (*pastHistory).createKey},
	{3, (*pastHistory).editContent},

	{3, (*pastHistory).setObjectACL},
	{2, (*pastHistory).setBucketACL},
	{3, (*pastHistory).setBucketPolicy},
	{1, (*pastHistory).setBlock},
	{2, (*pastHistory).setMember},
	{1, (*pastHistory).setFriendDisabled},
	{2, (*pastHistory).setBinPrivacy},
	{2, (*pastHistory).setNotePrivacy},
	{1, (*pastHistory).setNotePassword},
	{2, (*pastHistory).setRenewal},
	{1, (*pastHistory).setKeyPolicy},
	{2, (*pastHistory).revokeKey},
	{1, (*pastHistory).repeatKeyCreation},
	{1, (*pastHistory).leakKey},
	{1, (*pastHistory).burnNote},
	{1, (*pastHistory).takeDown},

	{6, (*pastHistory).deleteItem},
	{1, (*pastHistory).deleteFilename},
	{2, (*pastHistory).deleteBucket},
	{5, (*pastHistory).undoMistake},
	{8, (*pastHistory).runEpisode},
}

// episodeSteps are the steps that concern one kind of item. An episode repeats them for a single item, and then undoes one
// of its mistakes, because steps on random items seldom restrict what a mistake has just displaced.
var episodeSteps = map[string][]func(*pastHistory){
	kindObject: {(*pastHistory).putObject, (*pastHistory).putObject, (*pastHistory).setObjectACL, (*pastHistory).setBucketACL, (*pastHistory).deleteItem},
	kindUpload: {(*pastHistory).deleteFilename, (*pastHistory).setRenewal, (*pastHistory).setRenewal, (*pastHistory).deleteItem},
	kindNote:   {(*pastHistory).setNotePrivacy, (*pastHistory).deleteItem, (*pastHistory).undoMistake},
	kindBin:    {(*pastHistory).setBinPrivacy, (*pastHistory).deleteItem, (*pastHistory).undoMistake},
}

func (h *pastHistory) runEpisode() {
	const stepsMax = 5
	i, found := h.anyItem(kindObject, kindUpload, kindNote, kindBin)
	if !found {
		return
	}
	h.focus = &i
	defer func() { h.focus = nil }()

	steps := episodeSteps[i.kind]
	for range 2 + h.rng.IntN(stepsMax-1) {
		steps[h.rng.IntN(len(steps))](h)
		h.recordMoment(false)
	}
	h.undoMistake()
}

func (h *pastHistory) isInFocus(i pastItem) bool { return h.focus == nil || *h.focus == i }

var pastAPIs = []string{"hashbin", "paste69", "jsonbin-access", "pastewizard", "s3"}

func (h *pastHistory) flip() bool { return h.rng.IntN(2) == 0 }

func (h *pastHistory) newName(prefix string) string {
	h.serial++
	return fmt.Sprint(prefix, h.serial)
}

// newContent returns a JSON document that either fits inside its CID, or needs a blob.
func (h *pastHistory) newContent() string {
	return h.newPaddedContent(h.rng.IntN(2) * storage.InlineMax)
}

func (h *pastHistory) newPaddedContent(bytes int) string {
	padding := strings.Repeat("x", bytes)
	content := fmt.Sprintf(`{"text":"%s-%s"}`, h.newName("content"), padding)
	h.allContents = append(h.allContents, content)
	return content
}

func (h *pastHistory) add(i pastItem, content string) {
	h.data.contents[i] = content
	if !slices.Contains(h.allItems, i) {
		h.allItems = append(h.allItems, i)
	}
}

// chooseFrom returns a random one of the values that fit.
func chooseFrom[T any](h *pastHistory, all []T, fits func(T) bool) (chosen T, found bool) {
	all = slices.DeleteFunc(slices.Clone(all), func(v T) bool { return !fits(v) })
	if len(all) == 0 {
		return chosen, false
	}
	return all[h.rng.IntN(len(all))], true
}

// anyItem returns an item that its owner can read as often as it likes.
func (h *pastHistory) anyItem(kinds ...string) (pastItem, bool) {
	return chooseFrom(h, h.allItems, func(i pastItem) bool {
		return slices.Contains(kinds, i.kind) && h.isInFocus(i) && h.isReadable(i) && !h.decisions.has(i.String(), burnsOnRead)
	})
}

func (h *pastHistory) isReadable(i pastItem) bool {
	content, exists := h.data.contents[i]
	return exists && !h.decisions.has(content, isTakenDown) && !h.decisions.has(i.String(), isBurned)
}

func (h *pastHistory) anyBucket() (string, bool) {
	return chooseFrom(h, slices.Sorted(maps.Keys(h.data.buckets)), func(name string) bool { return h.focus == nil || h.focus.bucket == name })
}

func (h *pastHistory) anyKey(fits func(pastKey) bool) (pastKey, bool) {
	return chooseFrom(h, h.allKeys, func(k pastKey) bool { return h.data.keys[k.ID] && !h.decisions.has(k.ID, isRevoked) && fits(k) })
}

// change sends a request that must succeed unless it publishes, which a public access block refuses. A restore may add one.
func (h *pastHistory) change(publishes bool, request, body string, header ...string) (done bool) {
	a := h.send(h.owner["s3"], request, body, header...)
	isRefused := publishes && a.Status == http.StatusForbidden
	if !isRefused {
		h.requireSuccess(request, a)
	}
	return !isRefused
}

const versionedPrefix = "versioned"

func (h *pastHistory) createBucket() {
	name := h.newName([]string{"plain", "plain", versionedPrefix}[h.rng.IntN(3)])
	h.must(h.owner["s3"], "PUT /"+name, "")
	if strings.HasPrefix(name, versionedPrefix) {
		h.must(h.owner["s3"], "PUT /"+name+"?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	}
	h.data.buckets[name] = true
}

func (h *pastHistory) putObject() {
	bucket, found := h.anyBucket()
	if !found {
		return
	}
	i := pastItem{kindObject, bucket, []string{"a", "b"}[h.rng.IntN(2)]}
	if h.focus != nil {
		i = *h.focus
	}
	acl, content := []string{"", "", "private", "public-read"}[h.rng.IntN(4)], h.newContent()
	overwrite := h.mistakeOf(i, i.id)
	if !h.change(acl == "public-read", "PUT /"+bucket+"/"+i.id, content, "X-Amz-Acl", acl) {
		return
	}

	if h.isReadable(i) {
		h.data.mistakes = append(h.data.mistakes, overwrite)
	}
	_, replaces := h.data.contents[i]
	if inheritsPrivacy := replaces && acl == "" && h.decisions.has(i.String(), isPrivate); inheritsPrivacy {
		acl = "private"
	}
	h.add(i, content)
	h.decideACL(i, acl)
}

func (h *pastHistory) decideACL(i pastItem, acl string) {
	h.decisions.set(i.String(), isPublic, acl == "public-read")
	h.decisions.set(i.String(), isPrivate, acl == "private")
}

func (h *pastHistory) upload() {
	content := h.newPaddedContent(storage.InlineMax) // a CID that contains it would be readable without the upload
	i := pastItem{kind: kindUpload, id: storage.SumCID([]byte(content)).String()}
	for _, copyName := range []string{"first", "second"} {
		h.must(h.owner["hashbin"], "POST /api/content?retention_months=1&filename="+filenameOf(i, copyName), content)
	}
	h.add(i, content)
	h.renew(i, h.rng.IntN(4) != 0)
}

func filenameOf(upload pastItem, copyName string) string {
	return copyName + upload.id[len(upload.id)-20:]
}

func (h *pastHistory) createPaste() {
	content, private := h.newContent(), h.flip()
	var made struct{ Data struct{ ID string } }
	h.decode(h.must(h.owner["paste69"], fmt.Sprint("POST /p?private=", private), content, "Content-Type", "application/octet-stream"), &made)

	i := pastItem{kind: kindPaste, id: made.Data.ID}
	h.add(i, content)
	h.decisions.set(i.String(), isPublic, !private)
}

func (h *pastHistory) createBin() {
	content, private := h.newContent(), h.rng.IntN(4) == 0
	i := pastItem{kind: kindBin, id: h.postBin(content, private)}
	h.add(i, content)
	h.decisions.set(i.String(), isPublic, !private)
}

func (h *pastHistory) postBin(content string, private bool) (id string) {
	var made struct{ Metadata struct{ ID string } }
	h.decode(h.must(h.owner["jsonbin"], "POST /v3/b", content, "X-Bin-Private", fmt.Sprint(private)), &made)
	return made.Metadata.ID
}

func (h *pastHistory) createNote() { h.postNote(h.flip()) }

func (h *pastHistory) postNote(burns bool) {
	content := h.newContent()
	var made struct{ Hash string }
	h.decode(h.must(h.owner["pastewizard"], "POST /api/v1/paste_create.php", fmt.Sprintf(`{"content":%q,"burn_after_read":%t}`, content, burns)), &made)

	i := pastItem{kind: kindNote, id: made.Hash}
	h.add(i, content)
	h.decisions.set(i.String(), isPublic, true)
	h.decisions.set(i.String(), burnsOnRead, burns)
}

func (h *pastHistory) createKey() { h.postKey(pastAPIs[h.rng.IntN(len(pastAPIs))]) }

func (h *pastHistory) postKey(api string) {
	const accessKeysMax = 3
	options := map[string]string{
		"jsonbin-access": `,"scopes":["read"]`,
		"s3":             fmt.Sprintf(`,"access_key":%q,"secret":%q`, h.newName("guest"), h.newName("guest-secret")),
	}
	sameAPI := slices.DeleteFunc(slices.Clone(h.allKeys), func(k pastKey) bool { return k.API != api })
	if api == "jsonbin-access" && len(sameAPI) == accessKeysMax {
		return
	}

	k := h.newKey(h.owner["hashbin"], "/api/auth/credentials", api, options[api])
	h.allKeys = append(h.allKeys, k)
	h.data.keys[k.ID] = true
}

func (h *pastHistory) setObjectACL() {
	i, found := h.anyItem(kindObject)
	acl := []string{"private", "public-read"}[h.rng.IntN(2)]
	if found && h.change(acl == "public-read", "PUT /"+i.bucket+"/"+i.id+"?acl", "", "X-Amz-Acl", acl) {
		h.decideACL(i, acl)
	}
}

func (h *pastHistory) setBucketACL() {
	bucket, found := h.anyBucket()
	public := !h.decisions.has(bucket, isPublic)
	acl := map[bool]string{false: "private", true: "public-read"}[public]
	if found && h.change(public, "PUT /"+bucket+"?acl", "", "X-Amz-Acl", acl) {
		h.decisions.set(bucket, isPublic, public)
	}
}

// officeReferrer exempts a request from the Deny in a bucket's policy.
const officeReferrer = "https://office.example/"

func (h *pastHistory) setBucketPolicy() {
	bucket, found := h.anyBucket()
	public, deny := h.rng.IntN(3) == 0, h.flip()
	reads := fmt.Sprintf(`"Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::%s/*"`, bucket)
	var statements []string
	if public {
		statements = append(statements, `{"Effect":"Allow",`+reads+`}`)
	}
	if deny {
		statements = append(statements, `{"Effect":"Deny",`+reads+`,"Condition":{"StringNotEquals":{"aws:Referer":"`+officeReferrer+`"}}}`)
	}

	request, body := "DELETE /"+bucket+"?policy", ""
	if statements != nil {
		request, body = "PUT /"+bucket+"?policy", `{"Statement":[`+strings.Join(statements, ",")+`]}`
	}
	if found && h.change(public, request, body) {
		h.decisions.set(bucket, hasPublicPolicy, public)
		h.decisions.set(bucket, hasDeny, deny)
	}
}

func (h *pastHistory) setBlock() {
	const form = `<PublicAccessBlockConfiguration><BlockPublicAcls>%t</BlockPublicAcls><IgnorePublicAcls>%[1]t</IgnorePublicAcls>` +
		`<BlockPublicPolicy>%[1]t</BlockPublicPolicy><RestrictPublicBuckets>%[1]t</RestrictPublicBuckets></PublicAccessBlockConfiguration>`
	if bucket, found := h.anyBucket(); found {
		blocked := !h.decisions.has(bucket, isBlocked)
		h.must(h.owner["s3"], "PUT /"+bucket+"?publicAccessBlock", fmt.Sprintf(form, blocked))
		h.decisions.set(bucket, isBlocked, blocked)
	}
}

func (h *pastHistory) setMember() {
	bucket, found := h.anyBucket()
	if !found {
		return
	}
	shares := !h.decisions.has(bucket, hasMember)
	role := map[bool]string{false: "remove", true: "read"}[shares]

	// A restore may have removed the member already, or kept its account disabled.
	a := h.send(h.owner["hashbin"], "PATCH /api/buckets/"+bucket+"/members", fmt.Sprintf(`{%q:["%s@example.org"]}`, role, friendName))
	if !h.wentBack && !h.decisions.has(friendName, isDisabled) {
		h.requireSuccess("changing a member", a)
	}
	if a.Status == http.StatusOK {
		h.decisions.set(bucket, hasMember, shares)
	}
}

func (h *pastHistory) setFriendDisabled() {
	disabled := !h.decisions.has(friendName, isDisabled)
	h.must(h.operator(), "PATCH /api/admin/accounts/"+h.friendAccount, fmt.Sprintf(`{"disabled":%t}`, disabled))
	h.decisions.set(friendName, isDisabled, disabled)
}

func (h *pastHistory) setBinPrivacy() {
	if i, found := h.anyItem(kindBin); found {
		private := h.decisions.has(i.String(), isPublic)
		h.must(h.owner["jsonbin"], "PUT /v3/b/"+i.id+"/meta/privacy", "", "X-Bin-Private", fmt.Sprint(private))
		h.decisions.set(i.String(), isPublic, !private)
	}
}

func (h *pastHistory) editNote(i pastItem, member string) {
	h.must(h.owner["pastewizard"], "POST /api/v1/paste_edit.php", fmt.Sprintf(`{"hash":%q,%s}`, i.id, member))
}

func (h *pastHistory) editContent() {
	i, found := h.anyItem(kindNote, kindBin)
	if !found {
		return
	}
	content := h.newContent()
	if i.kind == kindNote {
		h.editNote(i, fmt.Sprintf(`"content":%q`, content))
	} else {
		h.must(h.owner["jsonbin"], "PUT /v3/b/"+i.id, content)
	}
	h.add(i, content)
}

func (h *pastHistory) setNotePrivacy() {
	if i, found := h.anyItem(kindNote); found {
		public := !h.decisions.has(i.String(), isPublic)
		h.editNote(i, map[bool]string{false: `"privacy":"private"`, true: `"privacy":"public"`}[public])
		h.decisions.set(i.String(), isPublic, public)
	}
}

func (h *pastHistory) setNotePassword() {
	i, found := h.anyItem(kindNote)
	if !found {
		return
	}
	password, member := "", `"clear_password":true`
	if h.rng.IntN(4) != 0 {
		password = h.newName("password")
		member = fmt.Sprintf(`"password":%q`, password)
	}
	h.editNote(i, member)
	h.decisions.passwords[i] = append(slices.Clip(h.decisions.passwords[i]), password)
}

func (h *pastHistory) setRenewal() {
	if i, found := h.anyItem(kindUpload); found {
		h.renew(i, !h.decisions.has(i.String(), isRenewed))
	}
}

func (h *pastHistory) renew(i pastItem, on bool) {
	if path := "/api/content/" + i.id + "/renewal"; on {
		h.must(h.owner["hashbin"], "PUT "+path, `{"days":30}`)
	} else {
		h.must(h.owner["hashbin"], "DELETE "+path, "")
	}
	h.decisions.set(i.String(), isRenewed, on)
}

func (h *pastHistory) setKeyPolicy() {
	k, found := h.anyKey(func(k pastKey) bool { return k.API == "s3" })
	if !found {
		return
	}
	deny := !h.decisions.has(k.ID, hasDeny)
	request, body := "DELETE /api/auth/s3keys/"+k.ID+"/policy", ""
	if deny {
		request = "PUT /api/auth/s3keys/" + k.ID + "/policy"
		body = `{"policy":{"Statement":{"Effect":"Deny","Action":"s3:GetObject","Resource":"arn:aws:s3:::fixed/*"}}}`
	}
	if h.changeKey(request, body) {
		h.decisions.set(k.ID, hasDeny, deny)
	}
}

func (h *pastHistory) revokeKey() {
	k, found := h.anyKey(func(pastKey) bool { return true })
	if found && h.changeKey("DELETE /api/auth/credentials/"+k.ID, "") {
		h.decisions.set(k.ID, isRevoked, true)
	}
}

// changeKey tolerates a key that a restore has revoked, because a later history of the cluster lacked it.
func (h *pastHistory) changeKey(request, body string) (done bool) {
	a := h.send(h.owner["hashbin"], request, body)
	isGone := h.wentBack && a.Status == http.StatusNotFound
	if !isGone {
		h.requireSuccess(request, a)
	}
	return !isGone
}

// leakKey revokes a new key, of which an earlier moment has no record.
func (h *pastHistory) leakKey() {
	h.postKey("s3")
	id := h.allKeys[len(h.allKeys)-1].ID
	h.must(h.owner["hashbin"], "DELETE /api/auth/credentials/"+id, "")
	h.decisions.set(id, isRevoked, true)
}

// repeatKeyCreation is a setup script that still has the revoked secrets.
func (h *pastHistory) repeatKeyCreation() {
	for _, k := range h.allKeys {
		if k.API != "s3" || !h.decisions.has(k.ID, isRevoked) {
			continue
		}
		body := fmt.Sprintf(`{"name":"again","api":"s3","access_key":%q,"secret":%q}`, k.ID, k.Key)
		if a := h.send(h.operator(), "POST /api/admin/accounts/"+h.ownerAccount+"/apikeys", body); a.Status != http.StatusConflict {
			h.failf("creating a key with a revoked secret: %d %s", a.Status, a.Body)
		}
		h.total.refused["revoked secret"]++
	}
}

func (h *pastHistory) burnNote() {
	i, found := chooseFrom(h, h.allItems, func(i pastItem) bool { return h.isReadable(i) && h.decisions.has(i.String(), burnsOnRead) })
	if found {
		h.expectContent(i)
		h.decisions.set(i.String(), isBurned, true)
	}
}

// takeDown may choose content that is deleted, or that a restore has left behind.
func (h *pastHistory) takeDown() {
	sealed := map[string]bool{} // its CID is that of the encrypted text
	for _, m := range append(h.moments, pastMoment{data: h.data}) {
		for i, content := range m.data.contents {
			sealed[content] = h.decisions.has(i.String(), burnsOnRead)
		}
	}
	if content, found := chooseFrom(h, h.allContents, func(content string) bool { return !sealed[content] }); found {
		h.must(h.operator(), "DELETE /api/admin/content/"+storage.SumCID([]byte(content)).String(), `{"reason":"test"}`)
		h.decisions.set(content, isTakenDown, true)
	}
}

// beforeThisStep returns a time after the previous step. The present could miss a change, because dates may lag.
func beforeThisStep() time.Time { return time.Now().Add(-stepPause / 2) }

// mistakeOf must be called before the item changes.
func (h *pastHistory) mistakeOf(i pastItem, name string) pastMistake {
	m := pastMistake{item: i, name: name, since: beforeThisStep(), lost: map[pastItem]string{i: h.data.contents[i]}}
	m.wasPublic = i.kind == kindObject && h.works(pastProbe{access: anonymousObject, item: i})
	return m
}

func (h *pastHistory) deleteItem() {
	i, found := h.anyItem(kindObject, kindUpload, kindPaste, kindNote, kindBin)
	if !found {
		return
	}
	mistake := h.mistakeOf(i, i.id)

	switch i.kind {
	case kindObject:
		h.must(h.owner["s3"], "DELETE /"+i.bucket+"/"+i.id, "")
		h.decisions.set(i.String(), isPublic, false)
	case kindUpload:
		h.must(h.owner["hashbin"], "DELETE /api/content/"+i.id, "")
	case kindPaste:
		h.must(h.owner["paste69"], "DELETE /p/"+i.id, "")
	case kindNote:
		h.must(h.owner["pastewizard"], "POST /api/v1/paste_delete.php", fmt.Sprintf(`{"hash":%q}`, i.id))
	case kindBin:
		h.must(h.owner["jsonbin"], "DELETE /v3/b/"+i.id, "")
	}
	delete(h.data.contents, i)
	h.data.mistakes = append(h.data.mistakes, mistake)
}

// deleteFilename leaves the upload with its other name.
func (h *pastHistory) deleteFilename() {
	i, found := h.anyItem(kindUpload)
	if !found {
		return
	}
	mistake := h.mistakeOf(i, filenameOf(i, "second"))
	for _, copyName := range []string{"first", "second"} { // an undo may have brought back only one
		h.must(h.owner["hashbin"], "POST /api/content?retention_months=1&filename="+filenameOf(i, copyName), h.data.contents[i])
	}
	h.must(h.owner["hashbin"], "DELETE /api/content/"+i.id+"?filename="+mistake.name, "")
	h.data.mistakes = append(h.data.mistakes, mistake)
}

func (h *pastHistory) deleteBucket() {
	bucket, found := h.anyBucket()
	if !found || strings.HasPrefix(bucket, versionedPrefix) {
		return
	}
	mistake := pastMistake{item: pastItem{kind: kindBucket, id: bucket}, name: bucket, since: beforeThisStep(), lost: map[pastItem]string{}}

	for _, i := range h.allItems {
		if content, exists := h.data.contents[i]; exists && i.bucket == bucket {
			h.must(h.owner["s3"], "DELETE /"+bucket+"/"+i.id, "")
			h.decisions.set(i.String(), isPublic, false)
			mistake.lost[i] = content
			delete(h.data.contents, i)
		}
	}
	h.must(h.owner["s3"], "DELETE /"+bucket, "")
	delete(h.data.buckets, bucket)
	h.data.mistakes = append(h.data.mistakes, mistake)
}

func (h *pastHistory) undoMistake() {
	m, found := chooseFrom(h, h.data.mistakes, func(m pastMistake) bool {
		return h.isInFocus(m.item) && (m.item.bucket == "" || h.data.buckets[m.item.bucket])
	})
	if !found {
		return
	}
	h.data.mistakes = slices.DeleteFunc(h.data.mistakes, func(other pastMistake) bool { return other.since.Equal(m.since) })
	h.validateOracle()

	newName, referrer := "", officeReferrer
	if m.item.kind == kindBucket {
		newName, referrer = h.returnBucket(m.name), "" // its own Deny must not keep it empty
	}
	request := fmt.Sprintf(`{"place":%q,"bucket":%q,"name":%q,"since":%q,"as":%q,"replace_newer":true}`,
		m.item.kind, m.item.bucket, m.name, m.since.Format(time.RFC3339Nano), newName)
	gone, isWithheld := h.runUndo(request, referrer)
	h.checkAudience(m, isWithheld)

	var returned []pastItem
	for _, i := range slices.Clone(h.allItems) {
		content, wasLost := m.lost[i]
		if !wasLost {
			continue
		}
		if newName != "" {
			i = h.moveObject(i, newName)
		}
		returned = append(returned, i)

		isGone := m.predatesRestore && (slices.Contains(gone, i.id) || i.kind == kindUpload && gone != nil)
		if !isGone && !isWithheld && !h.decisions.has(content, isTakenDown) {
			h.add(i, content)
		}
	}
	h.total.undos++
	h.checkItems(returned, h.decisionsAt(m.since))
}

// checkAudience checks that an undo has neither published an object, nor withheld one that was public.
func (h *pastHistory) checkAudience(m pastMistake, isWithheld bool) {
	if m.item.kind != kindObject {
		return
	}
	isOpen := strings.Contains(string(h.read(pastProbe{access: anonymousObject, item: m.item}).Body), m.lost[m.item])
	if isOpen && !m.wasPublic || isWithheld && m.wasPublic {
		h.failf("%s was public: %t, is public: %t, is withheld: %t", m.item, m.wasPublic, isOpen, isWithheld)
	}
}

// returnBucket returns the name under which a deleted bucket comes back. Under a new name, it has only its restrictions.
func (h *pastHistory) returnBucket(name string) string {
	if h.rng.IntN(3) != 0 {
		h.data.buckets[name] = true
		return name
	}
	renamed := h.newName("renamed")
	h.data.buckets[renamed] = true
	for _, what := range []string{hasDeny, isBlocked} {
		h.decisions.set(renamed, what, h.decisions.has(name, what))
	}
	return renamed
}

func (h *pastHistory) moveObject(i pastItem, bucket string) pastItem {
	moved := pastItem{kindObject, bucket, i.id}
	for _, what := range []string{isPublic, isPrivate} {
		h.decisions.set(moved.String(), what, h.decisions.has(i.String(), what))
	}
	return moved
}
