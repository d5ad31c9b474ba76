package main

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
	defaultHTTP  = "127.0.0.1:8080"
	defaultAdmin = "127.0.0.1:8083"
)

// packagedConfig is where the OS packages install the configuration file of the ringbin service.
const packagedConfig = "/etc/ringbin/ringbin.toml"

// nodeConfig is the configuration of the node on this machine: the file of --config, the packaged one, or else
// the options of the container's node.
type nodeConfig struct {
	path    string
	options map[string]any
}

// Keys of a command's context.
type (
	givenConfigKey    struct{} // the nodeConfig of --config, which may be a pipe that can be read only once
	packagedConfigKey struct{} // a path with which a test replaces packagedConfig
)

// withPackagedConfig returns a context in which commands take a test's file for that of the packaged service.
func withPackagedConfig(ctx context.Context, path string) context.Context {
	return context.WithValue(ctx, packagedConfigKey{}, path)
}

func packagedConfigFor(cmd *cobra.Command) string {
	path, _ := cmd.Context().Value(packagedConfigKey{}).(string)
	return cmp.Or(path, packagedConfig)
}

// givenConfig returns the file of --config, as [mergeOptions] has read it.
func givenConfig(cmd *cobra.Command) (given nodeConfig, ok bool) {
	given, ok = cmd.Context().Value(givenConfigKey{}).(nodeConfig)
	return given, ok
}

// readNodeConfig returns a configuration without options if this machine has no node.
func readNodeConfig(cmd *cobra.Command) (nodeConfig, error) {
	if given, ok := givenConfig(cmd); ok {
		return given, nil
	}
	path := packagedConfigFor(cmd)
	options, err := readConfigFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		if n := findContainerNode(cmd); n != nil {
			return n.configFor(cmd), nil
		}
		err = nil
	}
	return nodeConfig{path: path, options: options}, err
}

// text returns an option as the node would see it in this environment, or "".
func (c nodeConfig) text(option string) string {
	inFile, _ := c.options[option].(string)
	return cmp.Or(os.Getenv(envName(option)), inFile)
}

// apply sets some options of a command from the file, unless another source has set them.
func (c nodeConfig) apply(cmd *cobra.Command, options []string) error {
	values := map[string]any{}
	for _, option := range options {
		if value, ok := c.options[option]; ok && !cmd.Flags().Changed(option) {
			values[option] = value
		}
	}
	return applyOptionSource(cmd, values, func(option string) string { return c.path + ": " + option })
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

func isRegularFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}
