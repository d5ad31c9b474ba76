package minioentry

import (
	"cmp"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// Directories that images use if the command names none.
const (
	defaultVolume = "/data"
	bitnamiVolume = "/bitnami/minio/data"
)

func (t *translation) chooseVolume() {
	chosen := Value{strings.Join(t.line.dirs, " "), "server"}
	dirs := t.line.dirs
	for _, name := range []string{"MINIO_VOLUMES", "MINIO_DATA_DIR"} {
		switch v := t.take(name); {
		case len(dirs) == 0:
			chosen, dirs = v, strings.Fields(v.Text)
		case v.Text != "" && t.absolute(v.Text) != t.absolute(chosen.Text): // a wrong guess would hide the data
			t.refuse("%s and %s name different directories. Keep the one with the volume", v.Source, chosen.Source)
		}
	}

	switch {
	case len(dirs) == 0:
		t.plan.Volume = t.findVolume()
	case len(dirs) > 1 || strings.Contains(dirs[0], "...") || strings.Contains(dirs[0], "://"):
		t.refuse("%s: %q names several drives or servers, but %s", chosen.Source, chosen.Text, noRedundancy)
	default:
		t.plan.Volume = t.absolute(dirs[0])
	}
}

// findVolume looks for Bitnami's mount. One at the default shows no intent, because the image always has a volume there.
func (t *translation) findVolume() string {
	hasFiles := func(dir string) bool {
		first, err := FirstFile(t.Files, t.inFiles(dir))
		return first != "" || err != nil
	}
	isMounted := slices.ContainsFunc(t.MountPoints(), func(mount string) bool { return strings.HasPrefix(bitnamiVolume+"/", mount+"/") })

	switch {
	case hasFiles(bitnamiVolume):
	case !isMounted:
		return defaultVolume
	case hasFiles(defaultVolume):
		t.refuse("%s has files, but an empty volume is mounted at %s. Move them there, or choose one with MINIO_DATA_DIR", defaultVolume, bitnamiVolume)
	}
	return bitnamiVolume
}

// MountPoints lists the paths at which something is mounted.
func (c Container) MountPoints() (paths []string) {
	table, _ := fs.ReadFile(c.Files, "proc/self/mounts") // every container has it
	for line := range strings.Lines(string(table)) {
		if fields := strings.Fields(line); len(fields) > 1 {
			paths = append(paths, strings.ReplaceAll(fields[1], `\040`, " "))
		}
	}
	return paths
}

// placeholders only keep an empty folder in a repository, or were left by a file manager.
var placeholders = []string{".gitkeep", ".keep", ".gitignore", ".DS_Store"}

// FirstFile returns a file at any depth of a folder, except in the skipped folders, or "" if there is none.
func FirstFile(files fs.FS, folder string, skipped ...string) (first string, err error) {
	err = fs.WalkDir(files, folder, func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains(skipped, entry.Name()):
			return fs.SkipDir
		case entry.IsDir() || slices.Contains(placeholders, entry.Name()):
			return nil
		}
		first = name
		return fs.SkipAll
	})
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return first, err
}

// checkConfigFolders looks for the files with which MinIO turns protections on without any flag.
func (t *translation) checkConfigFolders() {
	config := cmp.Or(t.line.configDir, path.Join(cmp.Or(t.env["HOME"], "/root"), ".minio"))
	if file := path.Join(config, "config.json"); t.exists(file) {
		t.refuse("%s: %s. Remove the file, and use variables", file, noConfigFile)
	}

	scheme := t.take("MINIO_SCHEME")
	named := cmp.Or(t.line.certsDir, t.take("MINIO_CERTS_DIR").Text)
	if t.env["RINGBIN_TLS_CERT"] != "" {
		return
	}
	if scheme.Text != "" && !strings.EqualFold(scheme.Text, "http") {
		t.refuse("%s: for HTTPS, %s", scheme.Source, useOwnTLS)
	}

	if named != "" {
		t.checkCertificates(named)
		t.warn("the certificate folder %s has no effect: for HTTPS, %s", named, useOwnTLS)
		return
	}
	for _, folder := range []string{path.Join(config, "certs"), "/.minio/certs", "/certs", "/opt/bitnami/minio/certs"} {
		if t.exists(folder) {
			t.checkCertificates(folder)
		}
	}
}

func (t *translation) checkCertificates(folder string) {
	const authorities = "CAs"
	if first, err := FirstFile(t.Files, t.inFiles(folder), authorities); err != nil || first != "" {
		t.refuse("%s is not empty, so MinIO would serve HTTPS: %s, or remove the folder to serve plain HTTP", folder, useOwnTLS)
	}

	trusted := path.Join(folder, authorities)
	if first, err := FirstFile(t.Files, t.inFiles(trusted)); err != nil || first != "" {
		t.warn("%s has no effect in ringbin: to trust these authorities, set SSL_CERT_DIR", trusted)
	}
}
