package main

import (
	"cmp"
	"fmt"
	"io"
	"runtime"

	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/cli"
)

// release is the version of this source code. Packages, archives and metrics get their version from
// the built program. TestOneVersion checks that the manual names the same version.
const release = "2.0.0"

// programVersion returns the version that was set at build time, or else the constant `release`.
func programVersion() string { return cmp.Or(version, release) }

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the version", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			v := struct {
				Version  string `json:"version"`
				Go       string `json:"go"`
				Platform string `json:"platform"`
			}{programVersion(), runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH}
			return cli.PrintResult(cmd, v, func(w io.Writer) {
				_, _ = fmt.Fprintf(w, "ringbin %s %s %s\n", v.Version, v.Go, v.Platform)
			})
		},
	}
}
