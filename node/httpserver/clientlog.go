package httpserver

import (
	"context"
	"fmt"
	"log/slog"
	"unicode/utf8"

	"ringbin/node/service/accounts"
)

// loggedMax limits each text in a log line about a client, in bytes. Without it, a client could put
// a path of up to 30 KB into the log.
const loggedMax = 200

// StackKey is the attribute key of a stack trace in a log line. A trace contains no client input,
// so it is not truncated.
const StackKey = "stack"

// Attribute keys of the ids of a key and a login. The ids come from records and are never masked, or a user could
// choose an S3 access key id that no search of the log finds.
const (
	KeyIDKey   = "key_id"
	SessionKey = "session"
)

// SanitizingLogger returns a logger for lines that contain client input. It truncates each string to 200
// bytes, and masks anything that looks like an API key.
func SanitizingLogger(l *slog.Logger) *slog.Logger { return slog.New(clientLog{l.Handler()}) }

type clientLog struct{ slog.Handler }

// Handle implements slog.Handler.
func (h clientLog) Handle(ctx context.Context, line slog.Record) error {
	safe := slog.NewRecord(line.Time, line.Level, sanitizeForLog(line.Message), line.PC)
	line.Attrs(func(a slog.Attr) bool {
		safe.AddAttrs(SanitizeAttr(a))
		return true
	})
	return h.Handler.Handle(ctx, safe)
}

// WithAttrs implements slog.Handler.
func (h clientLog) WithAttrs(all []slog.Attr) slog.Handler {
	safe := make([]slog.Attr, len(all))
	for i, a := range all {
		safe[i] = SanitizeAttr(a)
	}
	return clientLog{h.Handler.WithAttrs(safe)}
}

// WithGroup implements slog.Handler.
func (h clientLog) WithGroup(name string) slog.Handler { return clientLog{h.Handler.WithGroup(name)} }

// SanitizeAttr truncates and masks one attribute, as a [SanitizingLogger] does.
func SanitizeAttr(a slog.Attr) slog.Attr {
	a.Value = a.Value.Resolve()
	switch kind := a.Value.Kind(); {
	case kind == slog.KindString && a.Key != StackKey && a.Key != KeyIDKey && a.Key != SessionKey:
		a.Value = slog.StringValue(sanitizeForLog(a.Value.String()))
	case kind == slog.KindAny || kind == slog.KindGroup:
		a.Value = slog.StringValue(sanitizeForLog(fmt.Sprint(a.Value.Any())))
	}
	return a // numbers and times as they are
}

func sanitizeForLog(text string) string {
	text = accounts.MaskSecrets(text)
	if len(text) <= loggedMax {
		return text
	}
	head, tail := loggedMax/2, len(text)-loggedMax/2 // errors have their cause at the end
	for head > 0 && !utf8.RuneStart(text[head]) {
		head--
	}
	for tail < len(text) && !utf8.RuneStart(text[tail]) {
		tail++
	}
	return fmt.Sprintf("%s... (%d bytes) ...%s", text[:head], len(text), text[tail:])
}
