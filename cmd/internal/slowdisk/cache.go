package slowdisk

import (
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"syscall"
)

const (
	sectorBytes   = 512       // the unit that a disk writes atomically
	cacheBytesMax = 256 << 20 // beyond it, the oldest writes become durable without a flush
)

// writeCache is the state of a disk from one start to the next power cut. Writes go straight to the image, and the
// cache keeps what they have replaced until a flush makes them durable.
type writeCache struct {
	image    *os.File
	volatile bool          // see [Options.Volatile]
	off      chan struct{} // closed by the power cut, after which every request fails

	mu       sync.Mutex // protects the image and the fields below
	replaced []extent   // by the writes that are not durable, the oldest first
	bytes    int        // in replaced
	durable  int        // number of the writes before those
}

// extent is the content of consecutive sectors.
type extent struct {
	offset int64
	data   []byte
}

func newWriteCache(image *os.File, volatile bool) *writeCache {
	return &writeCache{image: image, volatile: volatile, off: make(chan struct{})}
}

func (c *writeCache) isOff() bool {
	select {
	case <-c.off:
		return true
	default:
		return false
	}
}

func (c *writeCache) read(into []byte, offset int64) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isOff() {
		return 0, syscall.EIO
	}
	return c.image.ReadAt(into, offset)
}

// write takes whole sectors.
func (c *writeCache) write(data []byte, offset int64) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isOff() {
		return 0, syscall.EIO
	}

	if c.volatile {
		old := extent{offset, make([]byte, len(data))}
		if _, err := c.image.ReadAt(old.data, offset); err != nil {
			return 0, err
		}
		c.replaced = append(c.replaced, old)
		c.bytes += len(data)
	}
	for c.bytes > cacheBytesMax {
		c.persistOldest()
	}

	return c.image.WriteAt(data, offset)
}

// flush makes the earlier writes durable once wait has returned, unless the power was cut by then.
func (c *writeCache) flush(wait func()) error {
	c.mu.Lock()
	writes := c.durable + len(c.replaced)
	c.mu.Unlock()

	wait()

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isOff() {
		return syscall.EIO
	}
	for c.durable < writes {
		c.persistOldest()
	}
	return nil
}

func (c *writeCache) persistOldest() {
	c.bytes -= len(c.replaced[0].data)
	c.replaced[0] = extent{}
	c.replaced = c.replaced[1:]
	c.durable++
}

// cut undoes each sector of each cached write with a chance, unless a later write to that sector has survived.
func (c *writeCache) cut(chance float64, random *rand.Rand) (lostSectors int, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isOff() {
		return 0, nil
	}
	close(c.off)

	survived := map[int64]bool{} // by offset
	for _, old := range slices.Backward(c.replaced) {
		for start := 0; start < len(old.data); start += sectorBytes {
			offset := old.offset + int64(start)
			if survived[offset] || random.Float64() >= chance {
				survived[offset] = true
				continue
			}

			if _, err := c.image.WriteAt(old.data[start:start+sectorBytes], offset); err != nil {
				return lostSectors, err
			}
			lostSectors++
		}
	}

	c.replaced = nil
	return lostSectors, nil
}
