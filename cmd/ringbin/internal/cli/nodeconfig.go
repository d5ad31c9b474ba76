package cli

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/node/backup"
)

// Default addresses of a node.
const (
	DefaultHTTP  = "127.0.0.1:8080"
	DefaultAdmin = "127.0.0.1:8083"
)

// PackagedConfig is where the OS packages install the configuration file of the ringbin service.
const PackagedConfig = "/etc/ringbin/ringbin.toml"

// NodeConfig is the configuration of the node on this machine: the file of --config, the packaged one, or else
// the options of the container's node.
type NodeConfig struct {
	Path    string
	Options map[string]any

	isURLTyped bool // --url is on the command line; only for the file of --config
}

// Keys of a command's context.
type (
	givenConfigKey    struct{} // the NodeConfig of --config, which may be a pipe that can be read only once
	packagedConfigKey struct{} // a path with which a test replaces PackagedConfig
)

// WithPackagedConfig returns a context in which commands take a test's file for that of the packaged service.
func WithPackagedConfig(ctx context.Context, path string) context.Context {
	return context.WithValue(ctx, packagedConfigKey{}, path)
}

func packagedConfigFor(cmd *cobra.Command) string {
	path, _ := cmd.Context().Value(packagedConfigKey{}).(string)
	return cmp.Or(path, PackagedConfig)
}

// GivenConfig returns the file of --config, as [MergeOptions] has read it.
func GivenConfig(cmd *cobra.Command) (given NodeConfig, ok bool) {
	given, ok = cmd.Context().Value(givenConfigKey{}).(NodeConfig)
	return given, ok
}

// readNodeConfig returns a configuration without options if this machine has no node.
func readNodeConfig(cmd *cobra.Command) (NodeConfig, error) {
	if given, ok := GivenConfig(cmd); ok {
		return given, nil
	}

	path := packagedConfigFor(cmd)
	options, err := ReadConfigFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		if n := FindContainerNode(cmd); n != nil {
			return n.ConfigFor(cmd), nil
		}
		err = nil
	}
	return NodeConfig{Path: path, Options: options}, err
}

// Text returns an option as the node would see it in this environment, or "".
func (c NodeConfig) Text(option string) string {
	inFile, _ := c.Options[option].(string)
	return cmp.Or(os.Getenv(EnvName(option)), inFile)
}

// apply sets some options of a command from the file, unless another source has set them.
func (c NodeConfig) apply(cmd *cobra.Command, options []string) error {
	values := map[string]any{}
	for _, option := range options {
		if value, ok := c.Options[option]; ok && !cmd.Flags().Changed(option) {
			values[option] = value
		}
	}
	return ApplyOptionSource(cmd, values, func(option string) string { return c.Path + ": " + option })
}

// UseOptionsOfDataDir gives options the values that this machine's node has, if dir is that node's data directory.
func UseOptionsOfDataDir(cmd *cobra.Command, dir string, options ...string) error {
	config, _ := readNodeConfig(cmd) // an unreadable file names no directory
	if !isSameLocation(dir, config.Text("data-dir")) {
		return nil
	}
	return config.apply(cmd, options)
}

// isSameLocation reports whether two paths or backup targets name the same thing, which need not exist.
func isSameLocation(a, b string) bool {
	if a == "" || b == "" {
		return false
	}
	if !backup.IsDirectory(a) || !backup.IsDirectory(b) {
		return strings.TrimRight(a, "/") == strings.TrimRight(b, "/")
	}
	return resolvedPath(a) == resolvedPath(b)
}

func resolvedPath(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return path
}

// IsRegularFile reports whether a path leads to a regular file, which unlike a pipe can be read twice.
func IsRegularFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}
