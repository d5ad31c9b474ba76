package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringbin/node/datadir"
)

// ContainerNode is the node that runs in this container. A command in "docker exec" does not inherit the node's flags,
// so it reads them from /proc. That needs no writable directory, and finds nothing once the node has stopped.
type ContainerNode struct {
	Serve   *cobra.Command // holds the node's options
	workDir string
}

// ServeParser returns a new "serve" command that has parsed a command line, or nil if that line starts no node.
// Only package main can construct the commands.
type ServeParser func(args []string) *cobra.Command

type serveParserKey struct{}

// WithServeParser returns the context in which commands can find the container's node.
func WithServeParser(ctx context.Context, parse ServeParser) context.Context {
	return context.WithValue(ctx, serveParserKey{}, parse)
}

// FindContainerNode returns nil outside the image, and in a container that runs no node.
func FindContainerNode(cmd *cobra.Command) *ContainerNode {
	parse, ok := commandContext(cmd).Value(serveParserKey{}).(ServeParser)
	if !ok || !InImage() {
		return nil
	}
	return FindNodeProcess(os.DirFS("/proc"), parse)
}

// FindNodeProcess returns the node with the lowest process id among those that have the root file system of this process.
func FindNodeProcess(proc fs.FS, parse ServeParser) *ContainerNode {
	entries, _ := fs.ReadDir(proc, ".") // without /proc, no node is found
	var pids []int
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil {
			pids = append(pids, pid)
		}
	}
	slices.Sort(pids)

	for _, pid := range pids {
		if n := readNodeProcess(proc, strconv.Itoa(pid), parse); n != nil {
			return n
		}
	}
	return nil
}

// readNodeProcess returns nil unless a process is a node of this container whose options can be read.
func readNodeProcess(proc fs.FS, pid string, parse ServeParser) *ContainerNode {
	args := readProcessList(proc, pid+"/cmdline")
	isRingbin := len(args) > 0 && filepath.Base(args[0]) == "ringbin"
	if !isRingbin || firstMount(proc, pid) != firstMount(proc, "self") {
		return nil
	}

	serve := parse(args[1:])
	if serve == nil {
		return nil
	}

	// Another user can read neither of these, but "docker exec" starts with the same values.
	workDir, _ := fs.ReadLink(proc, pid+"/cwd")
	environment := readProcessList(proc, pid+"/environ")
	if environment == nil {
		environment = os.Environ()
	}

	n := &ContainerNode{Serve: serve, workDir: workDir}
	if err := n.mergeOptions(environment); err != nil {
		return nil
	}
	return n
}

func readProcessList(proc fs.FS, name string) []string {
	text, err := fs.ReadFile(proc, name)
	if err != nil {
		return nil
	}
	return strings.Split(strings.TrimSuffix(string(text), "\x00"), "\x00")
}

// firstMount tells containers apart that share their process ids, because a mount's id is unique on the machine.
func firstMount(proc fs.FS, pid string) string {
	table, _ := fs.ReadFile(proc, pid+"/mountinfo") // a process that has exited matches no other
	id, _, _ := strings.Cut(string(table), " ")
	return id
}

// mergeOptions completes the node's flags as the node has done.
func (n *ContainerNode) mergeOptions(environment []string) (err error) {
	lookup := func(name string) (string, bool) {
		for _, variable := range environment {
			if value, ok := strings.CutPrefix(variable, name+"="); ok {
				return value, true
			}
		}
		return "", false
	}

	var file map[string]any
	inEnvironment, _ := lookup(EnvName("config"))
	path := n.absolute(cmp.Or(n.option("config"), inEnvironment))
	if path != "" {
		if !IsRegularFile(path) {
			return fmt.Errorf("%s cannot be read again", path)
		}
		if file, err = ReadConfigFile(path); err != nil {
			return err
		}
	}

	if err := ApplyEnvAndConfig(n.Serve, file, lookup); err != nil {
		return err
	}
	return applyImageDefaults(n.Serve)
}

func (n *ContainerNode) option(name string) string { return FlagText(n.Serve, name) }

func (n *ContainerNode) absolute(path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(n.workDir, path)
}

func (n *ContainerNode) dataDir() string { return n.absolute(n.option("data-dir")) }

func (n *ContainerNode) publicURLs() []string {
	if n.option("tls-cert") != "" {
		return urlsOfListener("https://", n.option("http"))
	}
	return urlsOfListener("http://", n.option("http"))
}

// URLs returns the URLs that certainly lead to the node, those of the admin port first.
func (n *ContainerNode) URLs() []string {
	urls := urlsOfListener("http://", n.option("admin"))
	if datadir.PeekIdentity(n.dataDir()).Format == datadir.FormatStandby { // it leaves the public port to others
		return urls
	}
	return append(urls, n.publicURLs()...)
}

func urlsOfListener(scheme, address string) []string {
	_, port, err := net.SplitHostPort(address)
	if err != nil || port == "0" {
		return nil
	}

	urls := []string{scheme + DialableAddress(address)}
	if isWildcard := DialableAddress(address) != address; isWildcard {
		urls = append(urls, scheme+"localhost:"+port)
	}
	return urls
}

// servesAll reports whether a command with these URLs may use the node's secret. A loopback address is not enough,
// because the container may share its network with other servers.
func (n *ContainerNode) servesAll(urls []string) bool {
	own := n.URLs()
	return !slices.ContainsFunc(urls, func(u string) bool { return !slices.Contains(own, strings.TrimRight(u, "/")) })
}

// ConfigFor returns the node's options that other commands use. It has the secret only if cmd contacts no other server.
func (n *ContainerNode) ConfigFor(cmd *cobra.Command) NodeConfig {
	options := map[string]any{"data-dir": n.dataDir(), "admin": n.option("admin")}
	for _, name := range []string{"http", "tls-cert", "backup-to", "backup-region", "backup-key-file", "backup-credentials-file", "backup-ca-file", "free-floor-bytes"} {
		if value := n.option(name); value != "" {
			options[name] = value
		}
	}

	switch {
	case !n.servesAll(listOption(cmd, "url")):
	case n.option("cluster-secret") != "":
		options["cluster-secret"] = n.option("cluster-secret")
	default:
		options["cluster-secret-file"] = cmp.Or(n.absolute(n.option("cluster-secret-file")), filepath.Join(n.dataDir(), datadir.SecretFile))
	}
	return NodeConfig{Path: "the options of the container's node", Options: options}
}

// setDefaultURLFromContainer points a command at the container's node if the usual default would miss it.
func setDefaultURLFromContainer(cmd *cobra.Command) error {
	urls := append(listOption(cmd, "url"), listOption(cmd, "admin-url")...)
	usesSavedLogin := cmd.Flags().Lookup("admin-url") != nil && SavedAdminURLs() != nil
	if len(urls) == 0 || usesSavedLogin {
		return nil
	}

	n := FindContainerNode(cmd)
	if n == nil || n.servesAll(urls) {
		return nil
	}
	return SetDefaultURLFromNodeConfig(cmd, n.ConfigFor(cmd).Options)
}

// HasOperatorCredential reports whether an option gives the admin token or the cluster secret.
func (o *ClientOptions) HasOperatorCredential() bool {
	return cmp.Or(o.AdminToken, o.AdminTokenFile, o.Secret, o.SecretFile) != ""
}

// UseContainerSecret gives a command without a credential the secret of the container's node, if it may have it.
func (o *ClientOptions) UseContainerSecret() error {
	if !InImage() || o.HasOperatorCredential() {
		return nil
	}

	if n := FindContainerNode(o.Cmd); n != nil {
		if err := n.ConfigFor(o.Cmd).apply(o.Cmd, []string{"cluster-secret", "cluster-secret-file"}); err != nil {
			return err
		}
		return o.AwaitGeneratedSecret()
	}

	inVolume := filepath.Join(imageVolume(), datadir.SecretFile)
	if _, err := os.Stat(inVolume); err == nil && o.Cmd.Flags().Lookup("url") == nil { // the command sends nothing
		o.SecretFile = inVolume
	}
	return nil
}

// healthCheckWithin is how long the container's node may take to respond.
const healthCheckWithin = 10 * time.Second

// CheckHealth requires a single node to be ready. A node that depends on others only has to respond, because Swarm
// resolves the names of healthy containers only, so that a cluster could never form.
func (n *ContainerNode) CheckHealth(ctx context.Context) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, n.URLs()[0]+"/readyz", http.NoBody)
	if err != nil {
		return err
	}

	anyCertificate := &tls.Config{InsecureSkipVerify: true} //nolint:gosec // it names the public host, and the request has no secret
	probe := http.Client{
		Timeout:   healthCheckWithin,
		Transport: &http.Transport{TLSClientConfig: anyCertificate, DisableKeepAlives: true},
	}
	response, err := probe.Do(request)
	if err != nil {
		return fmt.Errorf("the node does not respond: %w", err)
	}
	_ = response.Body.Close() // only the status matters

	dependsOnOthers := HasOtherNodes(n.Serve) || len(datadir.PeekIdentity(n.dataDir()).Peers) > 1
	if response.StatusCode != http.StatusOK && !dependsOnOthers {
		return errors.New(`the node is not ready: run "ringbin doctor" in the container for the reasons`)
	}
	return nil
}
