package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"ringbin/cmd/internal/exitcode"
)

// StdinName is the argument that stands for standard input.
const StdinName = "-"

// PromptHidden prints a prompt to w and reads a line from a terminal, without echo.
func PromptHidden(ctx context.Context, terminal *os.File, w io.Writer, prompt string) (string, error) {
	fd := int(terminal.Fd())
	before, err := term.GetState(fd)
	if err != nil {
		return "", err
	}
	defer func() { _ = term.Restore(fd, before) }() // an interrupt would leave echo off

	_, _ = fmt.Fprint(w, prompt)
	defer func() { _, _ = fmt.Fprintln(w) }()

	var line []byte
	err = ReadInterruptibly(ctx, func() (err error) {
		line, err = term.ReadPassword(fd)
		return err
	})
	if err != nil {
		return "", err
	}
	return string(line), nil
}

// TerminalOf returns a stream as a file if it is a terminal, and nil otherwise.
func TerminalOf(stream io.Reader) *os.File {
	if f, ok := stream.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return f
	}
	return nil
}

// Confirm returns an error that begins with `declined` unless --yes was given, or the user agrees to a question.
func Confirm(cmd *cobra.Command, yes bool, question, declined string) error {
	switch {
	case yes:
		return nil
	case !IsTerminal(cmd.InOrStdin()):
		return exitcode.Usagef("%s: add --yes to confirm", declined)
	}

	_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "%s [y/N] ", question)
	return ReadInterruptibly(cmd.Context(), func() error {
		if !readConfirmation(cmd.InOrStdin()) {
			return errors.New(declined)
		}
		return nil
	})
}

// AddYesFlag adds --yes.
func AddYesFlag(cmd *cobra.Command) *bool {
	return cmd.Flags().Bool("yes", false, "do not ask for confirmation")
}

// readConfirmation reads one line and reports whether it is y or yes.
func readConfirmation(in io.Reader) bool {
	line, _ := bufio.NewReader(in).ReadString('\n') // an end of input means no
	answer := strings.ToLower(strings.TrimSpace(line))
	return answer == "y" || answer == "yes"
}

// ReadInterruptibly calls the function `read`, and returns early if ctx ends. A read from a terminal or a pipe
// can't be interrupted, so its goroutine then stays blocked until the process exits, shortly afterwards.
func ReadInterruptibly(ctx context.Context, read func() error) error {
	done := make(chan error, 1)
	go func() { done <- read() }()

	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
