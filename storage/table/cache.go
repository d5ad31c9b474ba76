package table

import "sync"

// recentMax is the largest number of records in each of a cache's two maps, Recent.young and Recent.old.
const recentMax = 32 << 10

// Recent is a cache of recently used values. Its zero value is empty. Unlike a library's cache, it
// rejects a stale value that was read just before a write changed it; see Put.
type Recent[K comparable, V any] struct {
	mu sync.RWMutex // protects the fields below
	// New values go to the map `young`. When it is full, it replaces the map `old`, whose values
	// are dropped. Get copies a value from `old` to `young`, so values in use survive.
	young, old map[K]V
	drops      uint64 // number of invalidations
}

// Get returns a cached value, and `drops`, the number of invalidations so far. After a miss, the caller reads
// the value from the database and passes it to Put with `drops`. So Put can detect an invalidation in between.
func (r *Recent[K, V]) Get(k K) (v V, found bool, drops uint64) {
	r.mu.RLock()
	v, found = r.young[k]
	aged := false
	if !found {
		v, found = r.old[k]
		aged = found
	}
	drops = r.drops
	r.mu.RUnlock()
	if aged {
		r.Put(k, v, drops)
	}
	return v, found, drops
}

// Put caches a value that the caller has read from the database after a miss in Get. `drops` is the counter that
// Get returned. If any entry was invalidated since then, Put does nothing, because v might be stale.
func (r *Recent[K, V]) Put(k K, v V, drops uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.drops != drops {
		return
	}
	if len(r.young) >= recentMax {
		r.old, r.young = r.young, nil
	}
	if r.young == nil {
		r.young = map[K]V{}
	}
	r.young[k] = v
}

// Invalidate invalidates the cached values of the given keys. Call it when their rows have changed.
func (r *Recent[K, V]) Invalidate(keys []K) {
	if len(keys) == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.drops++
	for _, k := range keys {
		delete(r.young, k)
		delete(r.old, k)
	}
}

// Replace is like Invalidate for one key whose new value is known. If the key is cached, it stays so.
func (r *Recent[K, V]) Replace(k K, v V) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.drops++
	for _, values := range []map[K]V{r.young, r.old} {
		if _, cached := values[k]; cached {
			values[k] = v
		}
	}
}

// Clear empties the cache.
func (r *Recent[K, V]) Clear() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.drops++
	r.young, r.old = nil, nil
}
