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

// flagText returns the value of an option, or "" if the command does not have it.
func flagText(cmd *cobra.Command, name string) string {
	if f := cmd.Flags().Lookup(name); f != nil {
		return f.Value.String()
	}
	return ""
}

// listOption returns the values of a repeatable option, or nil if the command does not have it.
func listOption(cmd *cobra.Command, name string) []string {
	text := flagText(cmd, name)
	if strings.HasPrefix(text, "[") { // pflag's own format; a list of paths has no brackets
		list, _ := cmd.Flags().GetStringSlice(name) // pflag can read what it has written
		return list
	}
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' })
}
