package fairshare

import (
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// Recent is an LRU cache of values by name. It is safe for concurrent use.
type Recent[V any] struct {
	mu   sync.Mutex
	kept lru[V]
}

// lru is a [simplelru.LRU]. As a field, that type would make each package that mentions a service compile it again.
type lru[V any] interface {
	Get(name string) (V, bool)
	Add(name string, value V) (evicted bool)
}

// NewRecent returns a Recent for at most size names, a positive number.
func NewRecent[V any](size int) *Recent[V] {
	kept, err := simplelru.NewLRU[string, V](size, nil)
	if err != nil {
		panic(err)
	}
	return &Recent[V]{kept: kept}
}

// GetOrCreate returns the cached value for a name. If there is none, it calls create and caches the result.
func (r *Recent[V]) GetOrCreate(name string, create func() V) V {
	r.mu.Lock()
	defer r.mu.Unlock()
	v, found := r.kept.Get(name)
	if !found {
		v = create()
		r.kept.Add(name, v)
	}
	return v
}

// Lookup returns the value of name if there is one.
func (r *Recent[V]) Lookup(name string) (V, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.kept.Get(name)
}
