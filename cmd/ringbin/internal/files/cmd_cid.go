package files

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/storage"
)

// CIDCommand returns the command "cid".
func CIDCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "cid FILE...",
		Short: "Compute the CID of files or standard input",
		Args:  cobra.MinimumNArgs(1),
		Long: `Compute the content identifier (CID) of each FILE and print it. Use - to read
from standard input. The CID is computed locally, and nothing is uploaded.`,
		RunE: func(cmd *cobra.Command, files []string) error {
			for _, f := range files {
				cid, err := computeFileCID(cmd, f)
				if err != nil {
					return err
				}

				v := map[string]string{"file": f, "cid": cid.String()}
				if err := cli.PrintResult(cmd, v, func(w io.Writer) { _, _ = fmt.Fprintln(w, cid) }); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

func computeFileCID(cmd *cobra.Command, name string) (storage.CID, error) {
	r, _, err := openInput(cmd, name)
	if err != nil {
		return storage.CID{}, err
	}
	defer func() { _ = r.Close() }() // it was only read, so an error does no harm
	return computeCID(cmd.Context(), r)
}

// computeCID reads r to its end and returns the CID of the content.
func computeCID(ctx context.Context, r io.Reader) (storage.CID, error) {
	h := storage.NewHasher()
	if err := copyInput(ctx, h, r); err != nil {
		return storage.CID{}, err
	}
	return h.CID()
}
