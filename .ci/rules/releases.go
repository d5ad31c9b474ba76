package main

import (
	"fmt"
	"slices"
	"strings"
)

// The release whose documented Go API must still be there.
const (
	releaseVersion = "1.4.0"
	releaseCommit  = "f1a9cef9"
)

// documented lists what docs/use/go.md and docs/use/chaos-testing.md show. A final dot includes all members.
var documented = []string{
	"ringbin/api.New",

	"ringbin/api/client.New",
	"ringbin/api/client.ErrCorrupt",
	"ringbin/api/client.Error",
	"ringbin/api/client.Error.Code",
	"ringbin/api/client.Client",
	"ringbin/api/client.Client.Call",
	"ringbin/api/client.Client.CallOnce",
	"ringbin/api/client.Client.Clone",
	"ringbin/api/client.Client.Get",
	"ringbin/api/client.Client.Put",
	"ringbin/api/client.Client.Through",

	"ringbin/node.Open",
	"ringbin/node.Config",
	"ringbin/node.Config.",
	"ringbin/node.Node",
	"ringbin/node.Node.Addresses",
	"ringbin/node.Node.AdminToken",
	"ringbin/node.Node.Close",
	"ringbin/node.Node.Service",
	"ringbin/node.Node.WaitReady",

	"ringbin/storage.CID",
	"ringbin/storage.CID.",
	"ringbin/storage.Hasher",
	"ringbin/storage.Hasher.",
	"ringbin/storage.NewHasher",
	"ringbin/storage.ParseCID",
	"ringbin/storage.SumCID",

	"ringbin/testcluster.",
}

func isDocumented(name string) bool {
	return slices.ContainsFunc(documented, func(entry string) bool {
		includesMembers := strings.HasSuffix(entry, ".")
		return name == entry || includesMembers && strings.HasPrefix(name, entry)
	})
}

// breaks returns a line for each change of a documented name.
func breaks(changes []change) []string {
	var lines []string
	for _, c := range changes {
		if isDocumented(c.name) {
			lines = append(lines, fmt.Sprintf("%s breaks the Go API of %s: %s", c.name, releaseVersion, c.what))
		}
	}
	return lines
}
