package serve

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/minioentry"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/blob"
)

// RunIfCalledAsMinIO is the entry point of the image target "minio", which links MinIO's names to this program. It
// replaces the process with "ringbin serve", so that other commands in the container find the node's options.
func RunIfCalledAsMinIO(stdout, stderr io.Writer, argv []string, version string) (code int, called bool) {
	name := filepath.Base(argv[0])
	hasMinIOName := name == "minio" || name == "docker-entrypoint.sh"
	if !cli.InImage() || !hasMinIOName {
		return 0, false
	}

	err := startAsMinIO(stderr, argv[1:])
	if errors.Is(err, minioentry.ErrHelp) {
		_, _ = fmt.Fprintf(stdout, "ringbin %s, in MinIO's place\nUsage: %s\n", version, minioentry.Usage)
		return exitcode.OK, true
	}

	cli.PrintErrorLine(stderr, err)
	return exitcode.ForError(err), true
}

// startAsMinIO returns only if it fails.
func startAsMinIO(stderr io.Writer, args []string) error {
	if len(args) > 0 && args[0] != "minio" {
		if program, err := exec.LookPath(args[0]); err == nil { // such as ringbin, mc or sh
			return syscall.Exec(program, args, os.Environ()) //nolint:gosec // it is the container's command
		}
	}

	workDir, err := os.Getwd()
	if err != nil {
		return err
	}
	container := minioentry.Container{Args: args, Environ: os.Environ(), Files: os.DirFS("/"), WorkDir: workDir}
	plan, err := minioentry.Translate(container)
	if err != nil {
		return exitcode.Attach(exitcode.Usage, err)
	}
	if err := checkMinIONames(plan); err != nil {
		return err
	}

	dataDir, err := dataDirInVolume(plan.Volume, container.MountPoints())
	if err != nil {
		return err
	}
	flags, err := minioServeFlags(plan, dataDir)
	if err != nil {
		return err
	}

	log := slog.New(slog.NewTextHandler(stderr, nil))
	if plan.JSON || os.Getenv(cli.EnvName("log-format")) == "json" {
		log = slog.New(slog.NewJSONHandler(stderr, nil))
	}
	for _, warning := range plan.Warnings {
		log.Warn("a MinIO option is not applied", "why", warning)
	}

	if len(args) == 0 {
		if err := writeLocalAlias(plan); err != nil {
			log.Warn(`mc has no key for the alias "local"`, "err", err)
		}
	}

	if err := dropRoot(log, plan.Volume, dataDir); err != nil {
		return err
	}
	if err := checkVolumeWritable(dataDir); err != nil {
		return err
	}
	return execNode(plan, flags)
}

// checkMinIONames applies ringbin's rules for keys and buckets, and names MinIO's variable in the error.
func checkMinIONames(plan minioentry.Plan) error {
	first := accounts.FirstAccount{AccessKey: plan.User.Text, Secret: plan.Password.Text}
	for _, b := range plan.Buckets {
		first.Buckets = append(first.Buckets, b.Name)
	}

	err := first.Validate()
	if e, ok := errors.AsType[*storage.Error](err); ok {
		sources := map[string]string{"access_key": plan.User.Source, "secret": plan.Password.Source, "buckets": "MINIO_DEFAULT_BUCKETS"}
		return exitcode.Usagef("%s is not valid: %v", sources[e.Field], e.Details[e.Field])
	}
	return err
}

// writeLocalAlias gives mc the root key, because health checks for Bitnami's image list buckets with it.
func writeLocalAlias(plan minioentry.Plan) error {
	alias := map[string]string{
		"url":       "http://" + cli.DialableAddress(plan.S3),
		"accessKey": plan.User.Text,
		"secretKey": plan.Password.Text,
		"api":       "S3v4",
		"path":      "auto",
	}
	text, err := json.Marshal(map[string]any{"version": "10", "aliases": map[string]any{"local": alias}})
	if err != nil {
		return err
	}

	const dir = "/tmp/.mc" // MC_CONFIG_DIR in the Dockerfile
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(filepath.Join(dir, "config.json"), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, os.ErrExist) { // it may have the user's own aliases
		return nil
	}
	if err != nil {
		return err
	}

	_, err = file.Write(text)
	return errors.Join(err, file.Close())
}

func execNode(plan minioentry.Plan, flags []string) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	declared, err := json.Marshal(plan.Declared)
	if err != nil {
		return err
	}

	variables := map[string]string{
		declarationVariable:            string(declared),
		cli.EnvName("init-access-key"): plan.User.Text,
		cli.EnvName("init-secret"):     plan.Password.Text,
	}
	for name, value := range variables {
		if err := os.Setenv(name, value); err != nil {
			return err
		}
	}
	return syscall.Exec(program, append([]string{"ringbin", "serve"}, flags...), os.Environ()) //nolint:gosec // it is this program
}

// anyLoopbackPort keeps the ports that MinIO lacks from colliding with an application in the same network namespace.
const anyLoopbackPort = "127.0.0.1:0"

// minioServeFlags returns the node's flags. It leaves out the defaults that the user has overridden.
func minioServeFlags(plan minioentry.Plan, dataDir string) (flags []string, err error) {
	own, err := readOwnOptions(plan)
	if err != nil {
		return nil, err
	}

	isGiven := func(option string) bool { return own.Text(option) != "" || own.Options[option] != nil }
	byDefault := func(option, value string) {
		if !isGiven(option) {
			flags = append(flags, "--"+option+"="+value)
		}
	}

	if plan.IsConsoleDefault {
		plan.Console = freeAddressFrom(plan.Console, plan.S3)
	}
	flags = []string{"--data-dir=" + dataDir, "--s3=" + plan.S3, "--http=" + plan.Console, "--auto-init"}
	if plan.Domain != "" {
		flags = append(flags, "--s3-domain="+plan.Domain)
	}
	if plan.JSON {
		flags = append(flags, "--log-format=json")
	}
	if plan.Quiet {
		flags = append(flags, "--log-level=warn")
	}

	if !isGiven("tls-cert") && !isGiven("behind-tls") {
		byDefault("plain-http", "true")
	}
	if _, isSet := os.LookupEnv(cli.EnvName(cli.EmptyMeansOff)); !isSet {
		byDefault("admin", freeAddressFrom(cli.DefaultAdmin, plan.S3, plan.Console))
	}
	byDefault("rpc", anyLoopbackPort)
	byDefault("gossip", anyLoopbackPort)

	// The usual reserves would leave no room on the small volumes of CI jobs.
	byDefault("ballast-bytes", strconv.Itoa(trialBallastBytes))
	if usage, err := vfs.Default.GetDiskUsage(cli.NearestExisting(dataDir)); err == nil {
		total := int64(usage.TotalBytes)
		byDefault("free-floor-bytes", strconv.FormatInt(min(total/10, blob.DefaultFloor(total)), 10))
	}
	return flags, nil
}

// readOwnOptions reads ringbin's configuration file, and refuses the options that the plan would override.
func readOwnOptions(plan minioentry.Plan) (own cli.NodeConfig, err error) {
	own.Path = os.Getenv(cli.EnvName("config"))
	if own.Path != "" {
		if own.Options, err = cli.ReadConfigFile(own.Path); err != nil {
			return own, exitcode.Usagef("config %s: %w", own.Path, err)
		}
	}

	for option := range own.Options {
		if instead := minioentry.ReplacementFor(cli.EnvName(option)); instead != "" {
			return own, exitcode.Usagef("config %s: %s is not available in MinIO's place. Use %s", own.Path, option, instead)
		}
	}

	domain := own.Text("s3-domain")
	domainsDiffer := domain != "" && plan.Domain != "" && domain != plan.Domain
	if domainsDiffer {
		return own, exitcode.Usagef("s3-domain and MINIO_DOMAIN differ: remove one of them")
	}
	return own, nil
}

// freeAddressFrom returns an address, or one of the next ports if its own is in use or planned for another listener.
func freeAddressFrom(address string, planned ...string) string {
	const tries = 20
	host, portText, _ := net.SplitHostPort(address) // the node reports a malformed address
	first, _ := strconv.Atoi(portText)

	for i := range tries {
		port := strconv.Itoa(first + i)
		isPlanned := slices.ContainsFunc(planned, func(other string) bool { return strings.HasSuffix(other, ":"+port) })
		if isPlanned {
			continue
		}

		candidate := net.JoinHostPort(host, port)
		if probe, err := new(net.ListenConfig).Listen(context.Background(), "tcp", candidate); err == nil {
			_ = probe.Close() // nothing was accepted
			return candidate
		}
	}
	return address
}
