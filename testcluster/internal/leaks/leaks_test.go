package leaks

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"go.uber.org/goleak"
)

func TestOnlyLeaksAreFound(t *testing.T) {
	before = goleak.IgnoreCurrent()
	t.Run("waits for its turn", func(t *testing.T) { t.Parallel() })
	go func() { <-t.Context().Done() }()

	serving, finish, ended := make(chan struct{}), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		t.Run("has a server", func(*testing.T) {
			defer httptest.NewServer(http.NotFoundHandler()).Close()
			close(serving)
			<-finish
		})
	}()

	<-serving
	if err := awaitExits(0); err != nil || !postponed {
		t.Errorf("the server of another test counts as a leak: %v", err)
	}

	close(finish)
	<-ended
	if awaitExits(0) == nil {
		t.Error("a goroutine that remains is not found")
	}
}
