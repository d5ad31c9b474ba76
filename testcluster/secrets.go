package testcluster

import (
	"fmt"
	"io"
	"net/http"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/testcluster/client"
	"ringbin/testcluster/testenv"
)

// checkNoSecretLeaks searches the logs, the metrics of running nodes, the journal and
// all files of all nodes for secrets.
func (c *Cluster) checkNoSecretLeaks() {
	c.tb.Helper()
	found := func(where string, b []byte) {
		for _, name := range c.clients.Secrets.In(b) {
			c.tb.Errorf("I20: %s shows the %s", where, name)
		}
	}
	for i := range c.nodes {
		if n := c.Running(i); n != nil {
			b, err := c.fetchMetrics(n.Addresses().Admin)
			if err != nil {
				c.tb.Errorf("metrics of node %d: %v", i, err)
			}
			found(fmt.Sprintf("a metric of node %d", i), b)
		}
		for _, d := range c.Drives(i) {
			if err := walkFiles(d.Contents(), "/", found); err != nil {
				c.tb.Errorf("drives of node %d: %v", i, err)
			}
		}
		if disk := c.nodes[i].disk; disk != nil {
			if err := walkFiles(disk.FS(), c.nodes[i].cfg.DataDir, found); err != nil {
				c.tb.Errorf("files of node %d: %v", i, err)
			}
		}
	}
	c.clients.Secrets.SearchFiles(c.tb, c.dir)
	for _, path := range []string{c.logPath, c.clients.Journal.Path()} {
		if path == "" {
			continue
		}
		b, err := os.ReadFile(path)
		if err != nil {
			c.tb.Errorf("%v", err)
		}
		found(path, b)
	}
}

func (c *Cluster) fetchMetrics(addr string) ([]byte, error) {
	req, err := http.NewRequest(http.MethodGet, "http://"+addr+"/metrics", http.NoBody) //nolint:noctx // the client has a timeout
	if err != nil {
		return nil, err
	}
	cl := &http.Client{Timeout: testenv.Scale(client.RequestTimeout), Transport: c.Transport()}
	resp, err := cl.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	return io.ReadAll(resp.Body)
}

// walkFiles calls the function `each` for every file below a directory.
func walkFiles(fsys vfs.FS, dir string, each func(path string, b []byte)) error {
	names, err := fsys.List(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		path := fsys.PathJoin(dir, name)
		info, err := fsys.Stat(path)
		if err != nil {
			continue // deleted since it was listed, or not on this disk
		}
		if info.IsDir() {
			if err := walkFiles(fsys, path, each); err != nil {
				return err
			}
			continue
		}
		f, err := fsys.Open(path)
		if err != nil {
			continue
		}
		b, err := io.ReadAll(f)
		_ = f.Close() // opened for reading only
		if err != nil {
			return err
		}
		each(path, b)
	}
	return nil
}
