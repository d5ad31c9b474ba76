package files

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/cli"
)

// StatCommand returns the command "stat".
func StatCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "stat WHAT",
		Short: "Show the size, type and expiry of a file, folder or paste",
		Args:  withS3Advice(cobra.ExactArgs(1)),
		Long:  "Show the size, type and expiry of a file, folder or paste without downloading it.\n\n" + operandHelp,
	}

	o := cli.AddClientFlags(cmd)
	password := addPastePasswordFlags(cmd)
	o.AddPasteKeyFlags()
	cmd.ValidArgsFunction = o.RemoteCompletion(o.AccountClient, false, completeContentNames)

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		t, err := resolveOperand(o, args[0])
		if err != nil {
			return err
		}
		if t.note, err = openNote(o, t, password); err != nil {
			return err
		}

		switch {
		case t.note != nil:
			return cli.PrintResult(cmd, t.note.noteInfo, t.note.printInfo)
		case t.folder:
			return statFolder(cmd, t)
		case t.files != nil:
			return cli.PrintResult(cmd, t.files[0], func(w io.Writer) { printMetadata(w, t.files[0]) })
		case t.named:
			if err := t.checkLinkNamesContent(cmd.Context()); err != nil {
				return err
			}
			err = cli.PrintResponse(cmd, t.client, http.MethodGet, "/api/content/"+t.cid.String()+"/metadata", nil, printMetadata)
			return t.explainExpiredCID(cmd.Context(), err)
		}
		return statPaste(cmd, t)
	}
	return cmd
}

func printMetadata(w io.Writer, m metadata) {
	_, _ = fmt.Fprintf(w, "cid       %s\nsize      %d\ntype      %s\nuploaded  %s\nexpires   %s\nstatus    %s\n",
		m.CID, m.Size, m.ContentType, m.Uploaded.Format(time.RFC3339), m.Expires.Format(time.RFC3339), m.Status)
	if m.Filename != "" {
		_, _ = fmt.Fprintf(w, "name      %s\n", cli.SanitizeForTerminal(m.Filename))
	}
}

func statFolder(cmd *cobra.Command, t operand) error {
	first := slices.MinFunc(t.files, func(a, b metadata) int { return a.Expires.Compare(b.Expires) })
	v := struct {
		Files   int       `json:"files"`
		Size    int64     `json:"size"`
		Expires time.Time `json:"expires"` // of the file that expires first
	}{
		Files:   len(t.files),
		Size:    totalSize(t.files),
		Expires: first.Expires,
	}

	return cli.PrintResult(cmd, v, func(w io.Writer) {
		_, _ = fmt.Fprintf(w, "files     %d\nsize      %d\nexpires   %s (the first of them)\n", v.Files, v.Size, v.Expires.Format(time.RFC3339))
	})
}

func statPaste(cmd *cobra.Command, t operand) error {
	link, err := t.parsePasteLink()
	if err != nil {
		return err
	}

	return cli.PrintResponse(cmd, t.client, http.MethodGet, "/p/"+link.id, nil, func(w io.Writer, p pasteInfo) {
		_, _ = fmt.Fprintf(w, "link      %s\nsize      %d\ntype      %s\ncreated   %s\nexpires   %s\nprivate   %t\nviews     %d\nname      %s\n",
			cli.SanitizeForTerminal(p.URL), p.Size, cli.SanitizeForTerminal(p.Type), p.Created.Format(time.RFC3339),
			p.formatExpiry(time.RFC3339), p.Private, p.Views, cli.SanitizeForTerminal(p.Filename))
	})
}
