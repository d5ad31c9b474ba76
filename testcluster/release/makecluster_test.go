//go:build !quick

package release_test

import (
	"fmt"
	"path/filepath"
	"strconv"
	"testing"

	"ringbin/storage"
	"ringbin/testcluster/processes"
)

// makeCluster writes the archives of a cluster of three released nodes; see [clusterStages].
func (f *fixture) makeCluster(t *testing.T) {
	t.Helper()
	const contents = 8 // large ones, in the dialogue "fill"
	f.Vars["RECEIVER"] = startReceiver(t).URL
	root := t.TempDir()
	p := processes.Start(t, releasedBin, clusterSize, processes.Options{
		DataDir: func(i int) string {
			dir, _ := memberPaths(root, i)
			return dir
		},
		Args: func(i int) []string {
			_, drives := memberPaths(root, i)
			return []string{
				"--raft-log", raftLogs[i%len(raftLogs)], "--ballast-bytes", "0",
				"--drive", addReleasedDrive(t, drives[0]), "--drive", addReleasedDrive(t, drives[1]),
			}
		},
	})
	f.Secret, f.Level = string(p.Secret()), waitForLevel(p)
	r := attach(p)
	data.RunFile(t, r, f.script("fill"), f.Vars)
	waitCoded(t, p, storage.Scheme42, contents)
	f.play(t, r, f.script("read"))
	saved := filepath.Join(t.TempDir(), "backup")
	run(t, releasedBin, "backup", "create", saved, "--url", "http://"+p.Addr(0), "--cluster-secret-file", tempFile(t, f.Secret))
	writeArchive(t, saved, f.archive("backup"))
	f.keepMembers(t, p)
	for i := range p.Len() {
		p.Stop(i)
		p.SetFlags(i, "--rebalance-rate", strconv.Itoa(4<<20)) // so that a content takes seconds to convert
	}
	writeArchive(t, root, f.archive("coded"))

	f.rotateSecret(t, p)
	data.RunFile(t, r, f.script("fill-late"), f.Vars)
	p.WaitFor("content in both schemes", func() bool {
		s, err := p.Status(0)
		return err == nil && len(s.Coding.Schemes) == 2
	})
	p.KillAll(0, 1, 2)
	writeArchive(t, root, f.archive("converting"))
	f.save(t)

	for i := range p.Len() {
		p.Start(i)
	}
	p.WaitReady()
	f.play(t, r, f.script("read"), f.script("read-late"))
}

// keepMembers stores the RPC addresses of the nodes.
func (f *fixture) keepMembers(t *testing.T, p *processes.Cluster) {
	t.Helper()
	s, err := p.Status(0)
	if err != nil {
		t.Fatal(err)
	}
	addresses := map[string]string{}
	for _, m := range s.Nodes {
		addresses[m.Name] = m.RPC
	}
	for i := range p.Len() {
		f.Members = append(f.Members, addresses[fmt.Sprint("n", i)])
	}
}
