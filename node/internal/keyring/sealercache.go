package keyring

import (
	"sync"

	"ringbin/node/internal/secrets"
)

// sealerCache keeps sealers, because each S3 request needs one and deriving its keys is slow. Its zero value is empty.
type sealerCache struct {
	mu     sync.RWMutex
	byName map[sealerName]*secrets.Sealer
}

// get returns nil if the sealer is not kept.
func (c *sealerCache) get(name sealerName) *secrets.Sealer {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.byName[name]
}

func (c *sealerCache) put(name sealerName, s *secrets.Sealer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byName == nil {
		c.byName = map[sealerName]*secrets.Sealer{}
	}
	c.byName[name] = s
}
