package main

import (
	"fmt"
	"slices"
)

// release is a version whose Go API must still be there.
type release struct {
	version string
	commit  string
	// broken lists what a later release has changed. The check of that release guards these names.
	broken []string
}

var releases = []release{
	{version: "1.2.0", commit: "f86ef794", broken: brokenBy130},
	{version: "1.3.0", commit: "0b7e62e4"},
}

// brokenBy130 lists the declarations of 1.2.0 that no wrapper can restore. It never grows.
var brokenBy130 = []string{
	// 1.3.0 has the same name with another signature.
	"ringbin/api/jsonbin/pattern.Source.EstimateSize",
	"ringbin/api/s3.Dialect.PresignURL",
	"ringbin/api/s3.ImportLimits.CheckSetting",
	"ringbin/api/site/dashboard.APIs.SignedURL",
	"ringbin/cluster.BootstrapFromState",
	"ringbin/cluster.ProbeNodeID",
	"ringbin/cluster/layout.PlaceShards",
	"ringbin/node/health.BackupReasons",
	"ringbin/testcluster/links.New",
	"ringbin/testcluster/simdisk.New",

	// Removed fields. Nothing would read them, so a program's permission checks would silently be ignored.
	"ringbin/api/site/dashboard.APIs.RevokeFolders",
	"ringbin/api/site/dashboard.APIs.ShareFolder",
	"ringbin/storage/meta.NewVersion.Actor",
	"ringbin/storage/meta.NewVersion.Rights",

	// 1.3.0 has the same constant with another value.
	"ringbin/api/site.CacheCheck",
	"ringbin/api/site.CacheOwn",
	"ringbin/api/site.CacheSecret",

	// 1.3.0 added these methods to interfaces.
	"ringbin/cluster/peer.Backend.CheckDrives",
	"ringbin/cluster/peer.Backend.OpenRemnant",
	"ringbin/cluster/peer.Backend.ReadSmallBlob",
	"ringbin/cluster/peer.Backend.Remnants",
	"ringbin/storage/replica.Peers.FetchBlobs",
	"ringbin/storage/replica.Peers.OpenRemnant",
	"ringbin/storage/replica.Peers.Remnants",
	"ringbin/storage/replica.Placement.Members",

	// 1.3.0 added fields that == cannot compare.
	"ringbin/api/s3.ImportLimits",
	"ringbin/api/web.Response",
	"ringbin/cluster.Log",
	"ringbin/node/offline.RecoverOptions",
	"ringbin/node/service/content.Resources",
	"ringbin/storage/meta.AdmitIdentity",
	"ringbin/storage/meta.UpdateBucket",
}

// violations returns a line for each change that has no exception, and for each exception that has no change.
func (r release) violations(changes []change) []string {
	var lines []string
	for _, c := range changes {
		if !c.raisesNewestLevel() && !slices.Contains(r.broken, c.name) {
			lines = append(lines, fmt.Sprintf("%s breaks the Go API of %s: %s", c.name, r.version, c.what))
		}
	}
	for _, name := range r.broken {
		if !slices.ContainsFunc(changes, func(c change) bool { return c.name == name }) {
			lines = append(lines, fmt.Sprintf("%s is as in %s: remove its exception from .ci/rules/releases.go", name, r.version))
		}
	}
	return lines
}

// raisesNewestLevel reports whether the change is the only one that the rule allows. The constant
// stands for the newest cluster level, so it keeps its meaning only if its value grows.
func (c change) raisesNewestLevel() bool {
	if c.name != "ringbin/storage/meta.LevelNewest" {
		return false
	}
	var was, is int
	_, err := fmt.Sscanf(c.what, "value changed from %d to %d", &was, &is) // apidiff reports only text
	return err == nil && is > was
}
