package option

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"
)

// absolutePaths is a repeatable flag for a comma-separated list of absolute paths.
type absolutePaths struct{ p *[]string }

// AbsolutePathsVar adds a flag for paths that a node stores, and that must therefore not depend on the working directory.
func AbsolutePathsVar(f *pflag.FlagSet, p *[]string, name, usage string) {
	f.Var(absolutePaths{p}, name, usage)
}

// String implements pflag.Value.
func (v absolutePaths) String() string { return strings.Join(*v.p, ",") }

// Type implements pflag.Value.
func (absolutePaths) Type() string { return "stringSlice" }

// Set implements pflag.Value.
func (v absolutePaths) Set(text string) error {
	if text == "" {
		return nil
	}
	for path := range strings.SplitSeq(text, ",") {
		if path = strings.TrimSpace(path); !filepath.IsAbs(path) {
			return fmt.Errorf("%q is not an absolute path; commas separate paths, and ~ and variables are not expanded", path)
		}
		*v.p = append(*v.p, filepath.Clean(path))
	}
	return nil
}
