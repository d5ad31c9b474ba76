package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringbin/cmd/internal/exitcode"
	"ringbin/node/datadir"
	"ringbin/node/optionfile"
	"ringbin/node/pathcheck"
	"ringbin/node/shell"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// ImageHTTP is the address that a published port can reach.
const ImageHTTP = "0.0.0.0:8080"

// imageVolume returns the path of the volume, which the Dockerfile sets. The image cannot use the variables of the
// options for its defaults, because they would override a mounted configuration file.
func imageVolume() string { return os.Getenv(pathcheck.ImageVolumeVariable) }

// InImage reports whether the program runs in a container of ringbin's image.
func InImage() bool { return imageVolume() != "" }

// imageDefaults returns the defaults of serve in the image.
//
// Only options that 1.3.0 lacks can open the port, so that an upgrade exposes no existing container, whatever its volume
// holds. The port opens only with auto-init, which holds requests back until the server has an owner.
func imageDefaults(serve *cobra.Command, volume string) map[string]any {
	autoInit := IsFlagTrue(serve, "plain-http") && !HasOtherNodes(serve)
	if serve.Flags().Changed("auto-init") {
		autoInit = IsFlagTrue(serve, "auto-init")
	}
	hasTransport := IsFlagTrue(serve, "plain-http") || IsFlagTrue(serve, "behind-tls") || FlagText(serve, "tls-cert") != ""

	defaults := map[string]any{"data-dir": volume}
	if autoInit {
		defaults["auto-init"] = true
	}
	if autoInit && hasTransport {
		defaults["http"] = ImageHTTP
	}
	return defaults
}

// HasOtherNodes reports whether the options of a "serve" command name other members or another site.
func HasOtherNodes(serve *cobra.Command) bool {
	return len(listOption(serve, "join")) > 0 || len(listOption(serve, "other-site")) > 0
}

// applyImageDefaults is the source of options with the lowest precedence.
func applyImageDefaults(cmd *cobra.Command) error {
	switch {
	case !InImage():
		return nil
	case cmd.CommandPath() == "ringbin serve":
		return ApplyOptionSource(cmd, imageDefaults(cmd, imageVolume()), func(option string) string { return "the image's default for " + option })
	}
	return setDefaultURLFromContainer(cmd)
}

// checkBackupVolume refuses a backup to the image's mount point if its volume was forgotten. The directory is writable
// only so that a new volume is. Root could always write there, and gets just a warning.
func checkBackupVolume(cmd *cobra.Command, args []string) error {
	const mountPoint = "/backup"
	if !InImage() || cmd.CommandPath() != "ringbin backup create" || os.Geteuid() == 0 {
		return nil
	}

	mounts, err := fs.ReadFile(os.DirFS("/proc/self"), "mountinfo")
	lacksVolume := err == nil && !strings.Contains(string(mounts), " "+mountPoint)
	if lacksVolume && strings.HasPrefix(resolvedPath(args[0])+"/", mountPoint+"/") {
		return fmt.Errorf(`no volume is mounted at %s, so the backup would be lost with the container: add "-v SOURCE:%[1]s" to its command`, mountPoint)
	}
	return nil
}

// adviseForContainer replaces the advice about an unusable data directory with advice for the host. There, the path and
// even the user's id can mean something else, so the command that it names runs in a container, too.
func adviseForContainer(cmd *cobra.Command, err error) error {
	dir := FlagText(cmd, "data-dir")
	isClosedDataDir := storage.CodeOf(err) == errcode.DataDirAccess && errors.Is(err, fs.ErrPermission)
	if !InImage() || dir == "" || !isClosedDataDir {
		return err
	}

	existing := NearestExisting(resolvedPath(dir))
	mountPoint := existing
	if strings.HasPrefix(existing+"/", imageVolume()+"/") {
		mountPoint = imageVolume()
	} else if existing != resolvedPath(dir) {
		return exitcode.Attach(exitcode.ForError(err), fmt.Errorf("data directory %s cannot be created by the container's user: mount a volume at that path", dir))
	}

	text := fmt.Sprintf(`data directory %s is not writable for the container's user %d. On the host, run `+
		`"docker run --rm --user 0 -v SOURCE:%s --entrypoint chown IMAGE -R %[2]d:%[4]d %[5]s", with this container's image and the volume or directory that it mounts there`,
		dir, os.Getuid(), shell.Quote(mountPoint), os.Getgid(), shell.Quote(existing))
	if owner := datadir.OwnerOf(existing); !owner.IsRoot() && owner.UID != os.Getuid() {
		text += fmt.Sprintf(`. To keep the present owner instead, start the container with "--user %d:%d"`, owner.UID, owner.GID)
	}
	return exitcode.Attach(exitcode.ForError(err), errors.New(text))
}

// explainRootInContainer adds the way to run "drive add" as root, because the image has no sudo. It repeats the arguments,
// which only for that command are never secret.
func explainRootInContainer(cmd *cobra.Command, args []string, err error) error {
	if !InImage() || cmd.CommandPath() != "ringbin drive add" || storage.KindOf(err) != storage.KindForbidden {
		return err
	}

	advice := `To be root in the container, add "-u 0" after "docker run"`
	if FindContainerNode(cmd) != nil {
		words := []string{"docker exec -u 0 CONTAINER ringbin"}
		for _, arg := range args {
			words = append(words, shell.Quote(arg))
		}
		advice = `On the host, run "` + strings.Join(words, " ") + `"`
	}
	return exitcode.Attach(exitcode.ForError(err), errors.New(ErrorLine(err)+". "+advice))
}

// nameContainerUser adds the user's id if an option names a file that is closed to it. The operator seldom knows that id.
func nameContainerUser(cmd *cobra.Command, err error) error {
	if !InImage() {
		return err
	}

	var closed []string
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		if IsFileFlag(flag) && isClosedFile(flag.Value.String()) {
			closed = append(closed, flag.Value.String())
		}
	})
	if len(closed) == 0 {
		return err
	}

	text := fmt.Sprintf(`%s. The container runs as user %d, who cannot read %s: on the host, give that user access to the mounted file, or choose its owner with "--user"`,
		ErrorLine(err), os.Geteuid(), strings.Join(closed, ", "))
	return exitcode.Attach(exitcode.ForError(err), errors.New(text))
}

// isClosedFile reads only regular files, because a pipe would block.
func isClosedFile(path string) bool {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return errors.Is(err, fs.ErrPermission)
	}

	_, err = optionfile.ReadBytes(path, 1)
	return errors.Is(err, fs.ErrPermission)
}
