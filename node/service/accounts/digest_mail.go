package accounts

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"ringbin/storage/meta"
)

// mailedNameMax is how many characters of a filename or a key's name a digest shows.
const mailedNameMax = 100

// digestText builds the body of a digest.
type digestText struct {
	strings.Builder

	dashboard string // its URL
}

func composeDigest(to string, w *Warnings, baseURL, contact string) message {
	host := hostOf(baseURL)
	text := digestText{dashboard: strings.TrimRight(baseURL, "/") + "/dashboard"}
	text.linef("In your account at %s, the following has expired or expires within %d days.", host, WarningDays)
	if w.Incomplete {
		text.linef("Only the uploads that expire first were checked, so the totals may be higher.")
	}

	var topics []string
	if w.Renewals.Count() > 0 {
		topics = append(topics, "low balance")
		text.addRenewals(w)
	}
	if w.Uploads.Count() > 0 {
		topics = append(topics, "expiring uploads")
		text.addUploads(w.Uploads)
	}
	if w.Stalled > 0 {
		text.linef("\nYour balance covers the renewal of %d of them, but it has failed.", w.Stalled)
		text.linef("Free up quota. If enough is free, upload the content again.")
	}
	if w.Keys.Count() > 0 {
		topics = append(topics, "expiring keys")
		text.addKeys(w.Keys)
	}

	text.linef("\nYou may get no further reminder. Your overview shows the current state:\n%s", text.dashboard)
	if contact != "" {
		text.linef("\nContact: %s", contact)
	}
	return message{To: to, Subject: "Action needed at " + host + ": " + strings.Join(topics, ", "), Body: text.String()}
}

func (t *digestText) linef(format string, args ...any) {
	fmt.Fprintf(&t.Builder, format+"\n", args...)
}

func (t *digestText) addRenewals(w *Warnings) {
	t.linef("\nRenewals that your balance will not cover: %d\n", w.Renewals.Count())
	t.listUploads(w.Renewals)
	t.linef("\nThe coming renewals cost %s, and your balance is %s.", formatDollars(w.RenewalCents), formatDollars(w.BalanceCents))
	t.linef("Add at least %s to keep these uploads:\n%s/money", formatDollars(w.ShortfallCents()), t.dashboard)
}

func (t *digestText) addUploads(uploads Expiring[meta.Reference]) {
	t.linef("\nUploads without renewal: %d\n", uploads.Count())
	t.listUploads(uploads)
	t.linef("\nTo keep them, run \"ringbin extend NAME\", or extend or renew them here:")
	t.linef("%s/files?kind=upload&sort=expires_at", t.dashboard)
}

func (t *digestText) listUploads(uploads Expiring[meta.Reference]) {
	for _, upload := range uploads.First {
		name := upload.CID.String()
		if upload.Filename != "" {
			name = quoteName(upload.Filename)
		}
		if upload.Expired && upload.IsKeptByRenewal() {
			name += " (expired)"
		} else if upload.Expired {
			name += " (expired; it will soon be erased)"
		}
		t.listItem(upload.Expires, name)
	}
	t.endList(uploads.Unnamed())
}

func (t *digestText) addKeys(keys Expiring[Credential]) {
	t.linef("\nKeys: %d\n", keys.Count())
	for _, k := range keys.First {
		t.listItem(k.Expires, quoteName(k.Name)+", "+kindHelp[k.Kind].name)
	}
	t.endList(keys.Unnamed())
	t.linef("\nCreate a replacement for each key that you still use:\n%s/keys", t.dashboard)
}

func (t *digestText) listItem(expires int64, name string) {
	t.linef("  %s  %s", time.UnixMilli(expires).UTC().Format("2006-01-02 15:04 UTC"), name)
}

func (t *digestText) endList(unnamed int64) {
	if unnamed > 0 {
		t.linef("  and %d more", unnamed)
	}
}

// quoteName escapes line breaks and invisible characters, so that a name cannot pose as a part of the message.
func quoteName(name string) string {
	if letters := []rune(name); len(letters) > mailedNameMax {
		name = "…" + string(letters[len(letters)-mailedNameMax:])
	}
	return strconv.Quote(name)
}

func formatDollars(cents int64) string { return fmt.Sprintf("$%d.%02d", cents/100, cents%100) }
