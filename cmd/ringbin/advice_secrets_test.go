package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/node/health"
)

func (o *operator) secretFile(i int) string { return o.path(fmt.Sprint("secret", i)) }

// useSecretFile gives a node its secret in a file of its own.
func useSecretFile(o *operator, i int, c *node.Config) {
	if len(c.Secret) > 0 {
		o.write(o.secretFile(i), string(c.Secret)+"\n")
	}
	c.Secret, c.SecretFile = nil, o.secretFile(i)
}

func (o *operator) read(path string) string {
	o.t.Helper()
	text, err := os.ReadFile(path)
	o.must(err)
	return string(text)
}

func secondSecret() string { return "2" + strings.TrimPrefix(cluster.NewSecret(), "1") + "\n" }

// recoverSecret follows the advice for secret_file_lost, and proves with a restart that the file opens the data.
func (o *operator) recoverSecret(file string) {
	o.t.Helper()
	o.named("do not restart")
	o.named(file)
	o.told("Do not restart")
	o.run("secret recover", "DIR", o.DataDir(0), "FILE", file)
	o.waitCleared()
	if left, err := filepath.Glob(filepath.Join(o.DataDir(0), "secret.*")); err != nil || len(left) > 0 {
		o.t.Errorf("the data directory keeps %v, %v", left, err)
	}
	o.Stop(0)
	o.Restart(0)
	o.WaitReady()
	o.cli("settings", "get") // the token is still that of the secret
}

// secretAdviceCases are the cases about the files of the cluster secret.
var secretAdviceCases = []adviceCase{
	{
		code: health.CodeSecretFileLost, name: "overwritten on a single node", realTime: true,
		provoke: func(o *operator) {
			o.restartWith(0, func(c *node.Config) { useSecretFile(o, 0, c) })
			o.WaitReady()
			o.cli("settings", "set", "s3.encryption=always")
			o.write(o.secretFile(0), secondSecret())
		},
		follow: func(o *operator) {
			o.named("no longer unlocks the encrypted objects")
			mistake := o.read(o.secretFile(0))
			o.recoverSecret(o.secretFile(0))
			o.cli("settings", "set", "s3.encryption=requested") // refused unless the master key opens
			if !strings.HasSuffix(o.read(o.secretFile(0)), "\n# "+mistake) {
				o.t.Error("the recovery has destroyed the other secret")
			}
		},
	},
	{
		code: health.CodeSecretFileLost, name: "deleted from the data directory", realTime: true,
		provoke: func(o *operator) {
			file := filepath.Join(o.DataDir(0), datadir.SecretFile)
			o.write(file, string(o.Config(0).Secret))
			o.restartWith(0, func(c *node.Config) { c.Secret = nil })
			o.WaitReady()
			o.must(os.Remove(file))
		},
		follow: func(o *operator) { o.recoverSecret(filepath.Join(o.DataDir(0), datadir.SecretFile)) },
	},
	{
		code: health.CodeSecretFileLost, name: "emptied on another member", nodes: 3,
		provoke: func(o *operator) {
			o.restartWith(1, func(c *node.Config) { useSecretFile(o, 1, c) })
			o.WaitReady()
			o.write(o.secretFile(1), "")
		},
		follow: func(o *operator) {
			o.named("on " + o.Config(1).Name + ", " + o.secretFile(1))
			o.told("put back a copy")
			o.write(o.secretFile(1), string(o.Config(0).Secret))
		},
	},
	{
		code: health.CodeSecretFileDiffers, nodes: 3,
		provoke: func(o *operator) {
			for i := range 3 {
				o.restartWith(i, func(c *node.Config) {
					useSecretFile(o, i, c)
					o.write(o.secretFile(i), o.read(o.secretFile(i))+secondSecret())
				})
				o.WaitReady()
			}
		},
		follow: func(o *operator) {
			o.named("different secrets with the number 2")
			o.told("Copy one member's file to all others")
			o.told("restart the nodes one at a time")
			for i := range 3 {
				o.write(o.secretFile(i), o.read(o.secretFile(0)))
			}
			for i := range 3 {
				o.Stop(i)
				o.Restart(i)
				o.WaitReady()
			}
		},
	},
}
