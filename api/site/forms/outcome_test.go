package forms

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"ringbin/storage"
)

func TestHandlerWithoutOutcomeIsAnError(t *testing.T) {
	t.Parallel()
	w := httptest.NewRecorder()
	v := &Visit{W: w, R: httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/page", nil)}

	err := (&Handler{}).runAction(v, Page{}, func(*Visit) error { return nil })
	if !errors.Is(err, errNoOutcome) || storage.KindOf(err) != storage.KindInternal {
		t.Errorf("got %v, want an internal error", err)
	}
	if location := w.Header().Get("Location"); location != "" {
		t.Errorf("the browser is sent on to %s", location)
	}
}
