package statetest

import (
	"testing"

	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// ExpectCode reports a failure unless err has this code. The empty code stands for no error.
func ExpectCode(tb testing.TB, what string, err error, code string) {
	tb.Helper()
	if (err == nil) != (code == "") || storage.CodeOf(err) != code {
		tb.Errorf("%s: %v (code %q), want code %q", what, err, storage.CodeOf(err), code)
	}
}

// ErrorOf returns the error of a call with two results.
func ErrorOf[T any](_ T, err error) error { return err }

// ErrorOf3 returns the error of a call with three results.
func ErrorOf3[T, U any](_ T, _ U, err error) error { return err }

// Hide files enough abuse reports to hide an item from the public.
func Hide(tb testing.TB, s *state.State, item meta.Item) {
	tb.Helper()
	const reports = 2
	MustRun(tb, s, meta.SetSettings{Patch: meta.SettingsPatch{HideAfterReports: new(int64(reports))}})
	for from := range byte(reports) {
		MustRun(tb, s, meta.AddReport{Item: item, From: [16]byte{1, from}, Reason: "spam"})
	}
}
