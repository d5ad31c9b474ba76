// Rules checks the rules of ringbin's source that golangci-lint cannot express. It compiles nothing.
//
//	go run -C .ci/rules . errors   # no cmp.Or of errors has a call in a later argument
//	go run -C .ci/rules . codes    # an error code that several packages use is a constant of storage/errcode
//	go run -C .ci/rules . messages # each API has a message for every error code that its routes can return
//	go run -C .ci/rules . limits   # the numbers in docs/reference equal the constants that their comments name
//	go run -C .ci/rules . api      # the names that docs/use/go.md covers exist, unchanged since the last release
package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// rules return their violations in the module at root, one line for each.
var rules = map[string]func(root string) ([]string, error){
	"errors":   checkErrorChains,
	"codes":    checkErrorCodes,
	"messages": checkMessages,
	"limits":   checkLimits,
	"api":      checkAPI,
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 1 || rules[args[0]] == nil {
		return errors.New("usage: go run -C .ci/rules . errors|codes|messages|limits|api")
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		return err
	}

	violations, err := rules[args[0]](root)
	if err != nil {
		return err
	}
	if len(violations) > 0 {
		return errors.New(strings.Join(violations, "\n"))
	}
	return nil
}
