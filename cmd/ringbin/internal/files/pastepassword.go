package files

import (
	"os"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/optionfile"
)

// pastePassword holds the options for the password of a paste. It is never part of a command line or a URL.
type pastePassword struct {
	cmd        *cobra.Command
	text, file string
}

func addPastePasswordFlags(cmd *cobra.Command) *pastePassword {
	p := &pastePassword{cmd: cmd}
	f := cmd.Flags()
	cli.AddSecretOption(f, &p.text, "paste-password", "password-file", "password of the paste")
	f.StringVar(&p.file, "password-file", "", "file with the paste's password; RINGBIN_PASTE_PASSWORD can hold the password itself")
	cli.IgnoreEnvironment(f, "password-file")
	return p
}

// given returns the password from the file or the environment, or "" if there is none. Spaces are part of a password.
func (p *pastePassword) given() (string, error) {
	if !p.cmd.Flags().Changed("password-file") {
		return p.text, nil
	}

	text, err := optionfile.ReadLine(p.file)
	if err == nil {
		err = optionfile.CheckUTF8(p.file, text)
	}
	if err != nil {
		return "", exitcode.Usagef("password-file: %w", err)
	}
	if text == "" {
		return "", exitcode.Usagef("password-file: %s must contain the password on a single line", p.file)
	}
	return text, nil
}

const passwordSources = "pass --password-file FILE, or set RINGBIN_PASTE_PASSWORD"

// ask prompts for a password. Standard input may be the paste itself, so it falls back to the process's terminal.
func (p *pastePassword) ask(prompt string) (string, error) {
	terminal := cli.TerminalOf(p.cmd.InOrStdin())
	if terminal == nil && cli.IsTerminal(p.cmd.ErrOrStderr()) {
		if f, err := os.Open("/dev/tty"); err == nil { //nolint:forbidigo // no option names it
			defer func() { _ = f.Close() }() // it was only read
			terminal = f
		}
	}
	if terminal == nil {
		return "", exitcode.Usagef("a password is required, and there is no terminal to ask for it: %s", passwordSources)
	}

	text, err := cli.PromptHidden(p.cmd.Context(), terminal, p.cmd.ErrOrStderr(), prompt)
	if err == nil && text == "" {
		err = exitcode.Usagef("the password is empty")
	}
	return text, err
}

// askTwice prompts for a new password and its confirmation.
func (p *pastePassword) askTwice() (string, error) {
	first, err := p.ask("Password for the paste: ")
	if err != nil {
		return "", err
	}

	second, err := p.ask("Repeat the password: ")
	if err == nil && first != second {
		err = exitcode.Usagef("the passwords do not match, so no paste was created")
	}
	return first, err
}
