package accounts

import (
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// peekMax is how many bytes peekInput returns at most.
const peekMax = 256

// peekInput returns the next bytes of a file, pipe or socket without consuming them. It returns none if nothing
// arrives in time. ok is false if the stream cannot be inspected.
func peekInput(f *os.File, wait time.Duration) (next []byte, ok bool) {
	fd := int(f.Fd())
	deadline := time.Now().Add(wait)
	for {
		left := max(0, time.Until(deadline).Milliseconds())
		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, int(left))
		if ready == 0 && err == nil {
			return nil, true
		}
		if err != unix.EINTR {
			break
		}
	}

	buf := make([]byte, peekMax)
	if at, err := f.Seek(0, io.SeekCurrent); err == nil {
		n, _ := f.ReadAt(buf, at) // a short file is no error
		return buf[:n], true
	}

	if n, _, err := unix.Recvfrom(fd, buf, unix.MSG_PEEK); err == nil {
		return buf[:n], true
	}

	r, w, err := os.Pipe()
	if err != nil {
		return nil, false
	}
	defer func() {
		_ = r.Close()
		_ = w.Close()
	}()

	copied, err := unix.Tee(fd, int(w.Fd()), len(buf), 0)
	if err != nil {
		return nil, false
	}
	n, err := io.ReadFull(r, buf[:copied])
	return buf[:n], err == nil
}
