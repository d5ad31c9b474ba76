package web

import (
	"net/http"
	"time"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// UnmodifiedSince returns the time in If-Unmodified-Since. It returns zero if there is nothing to check: If-Match takes
// precedence, and no item has changed after the current second.
func UnmodifiedSince(h http.Header) time.Time {
	since, err := http.ParseTime(h.Get("If-Unmodified-Since"))
	if err != nil || h.Get("If-Match") != "" || since.Unix() >= time.Now().Unix() {
		return time.Time{}
	}
	return since
}

// CheckConditions returns KindPrecondition unless the conditions of a write hold for an item whose content never
// changes, so that the check needs no transaction.
func CheckConditions(h http.Header, etag string, created time.Time) error {
	match, since := h.Values("If-Match"), UnmodifiedSince(h)
	unmatched := ParseETags(match...) != nil && !MatchesETag(match, etag)
	excluded := MatchesETag(h.Values("If-None-Match"), etag)
	tooNew := !since.IsZero() && created.Unix() > since.Unix()
	if unmatched || excluded || tooNew {
		return &storage.Error{Op: "web.CheckConditions", Kind: storage.KindPrecondition, Code: errcode.PreconditionFailed}
	}
	return nil
}

func isDate(_ write, value string) bool {
	_, err := http.ParseTime(value)
	return err == nil
}

func isNotInThePast(w write, value string) bool {
	return isDate(w, value) && UnmodifiedSince(w.Header).IsZero()
}
