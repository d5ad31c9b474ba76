package minioentry

import (
	"errors"
	"io/fs"
	"path"
	"slices"
)

// The optional files of MinIO's image.
const (
	imageUserFile = "access_key"
	imageKeyFile  = "secret_key"
	imageKMSFile  = "kms_master_key"
	imageSSEFile  = "sse_master_key"
	imageEnvFile  = "config.env"
)

// imageFiles are the variables with which the releases of that image name those files. Some container managers
// keep them when the user changes the image.
var imageFiles = map[string]string{
	"MINIO_ROOT_USER_FILE":      imageUserFile,
	"MINIO_ROOT_PASSWORD_FILE":  imageKeyFile,
	"MINIO_ACCESS_KEY_FILE":     imageUserFile,
	"MINIO_SECRET_KEY_FILE":     imageKeyFile,
	"MINIO_KMS_SECRET_KEY_FILE": imageKMSFile,
	"MINIO_KMS_MASTER_KEY_FILE": imageKMSFile,
	"MINIO_SSE_MASTER_KEY_FILE": imageSSEFile,
	"MINIO_CONFIG_ENV_FILE":     imageEnvFile,
}

// dropImageDefaults removes the variables that have the value of MinIO's image, and name no existing file.
func (t *translation) dropImageDefaults() {
	delete(t.env, "MINIO_UPDATE_MINISIGN_PUBKEY")

	for name, file := range imageFiles {
		if t.env[name] == file && t.isAbsent(file) && t.isAbsent(path.Join(secretsDir, file)) {
			delete(t.env, name)
			t.absentFiles = append(t.absentFiles, file)
		}
	}
}

// lacksNamedPassword reports whether the user, rather than MinIO's image, has named an absent secret_key. The image
// names the file of a master key as well.
func (t *translation) lacksNamedPassword() bool {
	isInherited := slices.Contains(t.absentFiles, imageKMSFile) || slices.Contains(t.absentFiles, imageSSEFile)
	return slices.Contains(t.absentFiles, imageKeyFile) && !isInherited
}

// isAbsent is false for a file that this user merely cannot reach.
func (c Container) isAbsent(name string) bool {
	_, err := fs.Stat(c.Files, c.inFiles(name))
	return errors.Is(err, fs.ErrNotExist)
}
