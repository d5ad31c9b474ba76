package minioentry

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/fstest"
)

// translate reads "VARIABLE=VALUE", "/FILE=CONTENT" and arguments from one line. In a file, ~ is a space, and | ends a line.
func translate(line string) (Plan, error) {
	files := fstest.MapFS{}
	c := Container{Files: files, WorkDir: "/"}
	for word := range strings.FieldsSeq(line) {
		switch name, value, isAssignment := strings.Cut(word, "="); {
		case !isAssignment || name[0] == '-':
			c.Args = append(c.Args, word)
		case name[0] == '/':
			files[name[1:]] = &fstest.MapFile{Data: []byte(strings.NewReplacer("~", " ", "|", "\r\n").Replace(value))}
		default:
			c.Environ = append(c.Environ, word)
		}
	}
	return Translate(c)
}

// The variables of a recent and of an early release of MinIO's image.
const (
	recentImage = "MINIO_ACCESS_KEY_FILE=access_key MINIO_SECRET_KEY_FILE=secret_key MINIO_ROOT_USER_FILE=access_key " +
		"MINIO_ROOT_PASSWORD_FILE=secret_key MINIO_KMS_SECRET_KEY_FILE=kms_master_key MINIO_CONFIG_ENV_FILE=config.env " +
		"MINIO_UPDATE_MINISIGN_PUBKEY=RWT MC_CONFIG_DIR=/tmp/.mc "
	earlyImage = "MINIO_ACCESS_KEY_FILE=access_key MINIO_SECRET_KEY_FILE=secret_key " +
		"MINIO_KMS_MASTER_KEY_FILE=kms_master_key MINIO_SSE_MASTER_KEY_FILE=sse_master_key "
)

func TestTranslated(t *testing.T) {
	t.Parallel()
	same := func(*Plan) {}
	key := func(p *Plan) { p.User.Text, p.Password.Text, p.IsDefaultKey = "ada", "hush", false }
	ports := func(p *Plan) { p.S3, p.Console, p.IsConsoleDefault = ":80", ":81", false }
	volume := func(dir string) func(*Plan) { return func(p *Plan) { p.Volume = dir } }

	for _, row := range []struct {
		line   string
		change func(*Plan)
	}{
		{"", same},
		{"minio server /data/ MINIO_KMS_SECRET_KEY= MINIO_SCHEME=http MINIO_BROWSER=on /certs/.gitkeep=", same},
		{"/certs/public.crt=x MINIO_SCHEME=https RINGBIN_TLS_CERT=/certs/public.crt", same},
		{"server export", volume("/export")},
		{"server MINIO_VOLUMES=/mnt", volume("/mnt")},
		{"MINIO_DATA_DIR=/mnt", volume("/mnt")},
		{"/proc/self/mounts=a~/~b|a~/data~b|a~/bit~b", same},
		{"/proc/self/mounts=a~/data~b|a~/bitnami~b", volume(bitnamiVolume)},
		{"/proc/self/mounts=a~/bitnami/minio/data~b", volume(bitnamiVolume)},
		{"server --address :80 /data -console-address=:81", ports},
		{"MINIO_ADDRESS=:80 MINIO_CONSOLE_ADDRESS=:81", ports},
		{"MINIO_API_PORT_NUMBER=80 MINIO_CONSOLE_PORT_NUMBER=81", ports},
		{"server /data --address [::1]:80", func(p *Plan) { p.S3, p.Console = "[::1]:80", "[::1]:9001" }},
		{"MINIO_BROWSER=off", func(p *Plan) { p.Console = "127.0.0.1:9001" }},
		{"--quiet server --json /data", func(p *Plan) { p.Quiet, p.JSON = true, true }},
		{"MINIO_ROOT_USER=ada MINIO_ROOT_PASSWORD=hush", key},
		{"MINIO_ACCESS_KEY=ada MINIO_SECRET_KEY=hush", key},
		{"MINIO_ROOT_USER=ada MINIO_ROOT_PASSWORD_FILE=/p /p=hush|", key},
		{"MINIO_ACCESS_KEY_FILE=u MINIO_SECRET_KEY_FILE=p /run/secrets/u=ada /run/secrets/p=hush", key},
		{"/run/secrets/access_key=ada /run/secrets/secret_key=hush", key},
		{`MINIO_ROOT_USER=bob MINIO_CONFIG_ENV_FILE=/e /e=#~keys||export~MINIO_ROOT_USER=ada|MINIO_ROOT_PASSWORD="hush"`, key},
		{recentImage, same},
		{earlyImage, same},
		{recentImage + "MINIO_ROOT_USER=ada MINIO_ROOT_PASSWORD=hush", key},
		{earlyImage + "MINIO_ACCESS_KEY=ada MINIO_SECRET_KEY=hush", key},
		{recentImage + "MINIO_ROOT_USER=ada MINIO_ROOT_PASSWORD_FILE=/p /p=hush", key},
		{recentImage + "/run/secrets/access_key=ada /run/secrets/secret_key=hush", key},
		{recentImage + "/access_key=ada /secret_key=hush", key},
		{recentImage + "/config.env=MINIO_ROOT_USER=ada|MINIO_ROOT_PASSWORD=hush", key},
		{"MINIO_ROOT_USER=ada MINIO_ROOT_PASSWORD=hush MINIO_ROOT_PASSWORD_FILE=secret_key", key},
		{"MINIO_DOMAIN=S3.example", func(p *Plan) { p.Domain = "s3.example" }},
		{"MINIO_DEFAULT_BUCKETS=one,two:download;six:none", func(p *Plan) { p.Buckets = []Bucket{{"one", false}, {"two", true}, {"six", false}} }},
		{"MINIO_API_CORS_ALLOW_ORIGIN=http://a:1,https://b", func(p *Plan) { p.Origins = []string{"http://a:1", "https://b"} }},
	} {
		want := Plan{
			Declared: Declared{Volume: "/data", IsDefaultKey: true}, S3: ":9000", Console: ":9001", IsConsoleDefault: true,
			User: Value{Text: "minioadmin"}, Password: Value{Text: "minioadmin"},
		}
		row.change(&want)

		got, err := translate(row.line)
		got.User.Source, got.Password.Source = "", ""
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v\n got %+v\nwant %+v", row.line, err, got, want)
		}
	}
}

func TestRefused(t *testing.T) {
	t.Parallel()
	for _, row := range [][2]string{
		{"/proc/self/mounts=a~/bitnami~b /data/.ringbin/node.json=x", "MINIO_DATA_DIR"},
		{"gateway s3", "gateway:"},
		{"serve", "unknown command"},
		{"server /a /b", "several drives"},
		{"server /data{1...4}", "several drives"},
		{"MINIO_VOLUMES=http://a/data", "several drives"},
		{"server /data MINIO_VOLUMES=/mnt", "different directories"},
		{"server /data --novel=hush", "--novel"},
		{"server /data --sftp=hush", "--sftp"},
		{"server --anonymous /data", "--anonymous"},
		{"server /data --address 9000", "--address"},
		{"server /data --console-address :9000", "is the S3 port"},
		{"MINIO_ROOT_PASSWORD=hush", "MINIO_ROOT_USER"},
		{"MINIO_ACCESS_KEY=ada MINIO_SECRET_KEY=", "MINIO_SECRET_KEY"},
		{"MINIO_ROOT_USER_FILE=/u MINIO_ROOT_PASSWORD_FILE=/p", "MINIO_ROOT_PASSWORD_FILE"},
		{"MINIO_ROOT_USER_FILE=/u MINIO_ROOT_PASSWORD_FILE=/u /u=|", "is empty"},
		{"MINIO_CONFIG_ENV_FILE=/e", "MINIO_CONFIG_ENV_FILE"},
		{"MINIO_ROOT_USER_FILE=access_key MINIO_ROOT_PASSWORD_FILE=secret_key", "secret_key does not exist"},
		{recentImage + "MINIO_ROOT_USER=ada", "MINIO_ROOT_PASSWORD"},
		{recentImage + "MINIO_ROOT_USER=ada MINIO_ROOT_PASSWORD=hush MINIO_ROOT_PASSWORD_FILE=p", "MINIO_ROOT_PASSWORD_FILE"},
		{recentImage + "MINIO_ROOT_PASSWORD_FILE=/run/secrets/secret_key", "MINIO_ROOT_PASSWORD_FILE"},
		{recentImage + "/run/secrets/access_key=ada /run/secrets/secret_key=|", "is empty"},
		{recentImage + "MINIO_CONFIG_ENV_FILE=/etc/config.env", "MINIO_CONFIG_ENV_FILE"},
		{recentImage + "MINIO_KMS_SECRET_KEY_FILE=mine", "no KMS"},
		{recentImage + "/kms_master_key=hush", "no KMS"},
		{earlyImage + "/run/secrets/sse_master_key=hush", "no KMS"},
		{"/config.env=hush", "line 1"},
		{"/config.env=MINIO_WORM=on", "MINIO_WORM"},
		{"MINIO_DEFAULT_BUCKETS=one:public", "anonymous writes"},
		{"MINIO_DEFAULT_BUCKETS=one:locked", "unknown policy"},
		{"MINIO_API_CORS_ALLOW_ORIGIN=https://*.example", "CORS rules"},
		{"MINIO_KMS_SECRET_KEY=hush", "MINIO_KMS_SECRET_KEY"},
		{"/run/secrets/kms_master_key=hush", "no KMS"},
		{"MINIO_IDENTITY_LDAP_SERVER_ADDR=hush", "external identities"},
		{"MINIO_POLICY_PLUGIN_URL=hush", "external service"},
		{"MINIO_AUDIT_WEBHOOK_ENABLE_A=on", "RINGBIN_AUDIT_LOG"},
		{"MINIO_AUDIT_WEBHOOK_ENABLE=off MINIO_AUDIT_WEBHOOK_ENABLE_A=on", "MINIO_AUDIT_WEBHOOK_ENABLE_A:"},
		{"MINIO_AUDIT_WEBHOOK_ENABLE_B=off MINIO_AUDIT_WEBHOOK_ENABLE_A_B=on", "MINIO_AUDIT_WEBHOOK_ENABLE_A_B:"},
		{"MINIO_AUDIT_WEBHOOK_ENABLE=off MINIO_AUDIT_KAFKA_BROKERS=hush", "MINIO_AUDIT_KAFKA_BROKERS"},
		{"MINIO_IDENTITY_OPENID_ENABLE=off MINIO_IDENTITY_OPENID_CONFIG_URL_A=hush", "MINIO_IDENTITY_OPENID_CONFIG_URL_A"},
		{"MINIO_IDENTITY_OPENID_ENABLE_A=off MINIO_IDENTITY_OPENID_CONFIG_URL=hush", "MINIO_IDENTITY_OPENID_CONFIG_URL"},
		{"MINIO_POLICY_PLUGIN_ENABLE=off MINIO_POLICY_PLUGIN_URL=hush", "MINIO_POLICY_PLUGIN_URL"},
		{"MINIO_API_ROOT_ACCESS=off", "root key"},
		{"MINIO_DISTRIBUTED_MODE_ENABLED=yes", "redundancy"},
		{"MINIO_STORAGE_CLASS_STANDARD=EC:2", "redundancy"},
		{"MINIO_CONFIG=/c", "MINIO_CONFIG"},
		{"-C /c server /data /c/config.json=hush", "/c/config.json"},
		{"MINIO_SCHEME=https", "RINGBIN_TLS_CERT"},
		{"/root/.minio/certs/private.key=hush", "HTTPS"},
		{"HOME=/h /h/.minio/certs/a.example/public.crt=x", "HTTPS"},
		{"/certs/public.crt=x", "HTTPS"},
		{"-S /c server /data /c/public.crt=x", "HTTPS"},
		{"RINGBIN_INIT_SECRET=hush", "MINIO_ROOT_PASSWORD"},
	} {
		_, err := translate(row[0])
		if text := fmt.Sprint(err); !strings.Contains(text, row[1]) || strings.Contains(text, "hush") {
			t.Errorf("%s: got %v, want %q and no secret", row[0], err, row[1])
		}
	}
}

func TestReported(t *testing.T) {
	t.Parallel()
	for _, row := range [][2]string{
		{"MINIO_NOVEL=hush", "MINIO_NOVEL has no effect"},
		{"MINIO_ENDPOINT=hush", "MINIO_ENDPOINT"},
		{"MINIO_REGION_NAME=eu", "every region"},
		{"MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN=hush", "s3 target add"},
		{"MINIO_KMS_AUTO_ENCRYPTION=off", "MINIO_KMS_AUTO_ENCRYPTION"},
		{"MINIO_AUDIT_WEBHOOK_ENABLE=off MINIO_AUDIT_WEBHOOK_AUTH_TOKEN=hush", "MINIO_AUDIT_WEBHOOK_AUTH_TOKEN"},
		{"MINIO_AUDIT_KAFKA_ENABLE_my_log=off MINIO_AUDIT_KAFKA_BROKERS_my_log=hush", "MINIO_AUDIT_KAFKA_BROKERS_my_log"},
		{"MINIO_IDENTITY_LDAP_ENABLE=false MINIO_IDENTITY_LDAP_SERVER_ADDR=hush", "MINIO_IDENTITY_LDAP_SERVER_ADDR"},
		{"MINIO_IDENTITY_OPENID_ENABLE=off MINIO_IDENTITY_OPENID_CONFIG_URL=hush", "MINIO_IDENTITY_OPENID_CONFIG_URL"},
		{"MINIO_IDENTITY_OPENID_ENABLE_A=off MINIO_IDENTITY_OPENID_CONFIG_URL_A=hush MINIO_IDENTITY_OPENID_CLIENT_ID_A=hush", "CLIENT_ID_A"},
		{"MINIO_DISTRIBUTED_MODE_ENABLED=no MINIO_DISTRIBUTED_NODES=hush", "MINIO_DISTRIBUTED_NODES"},
		{"MINIO_API_ROOT_ACCESS=on", "MINIO_API_ROOT_ACCESS"},
		{"MINIO_STORAGE_CLASS_STANDARD=EC:0", "MINIO_STORAGE_CLASS_STANDARD"},
		{"MINIO_DOMAIN=localhost", "path-style"},
		{"MINIO_DOMAIN=a.example,b.example", "b.example"},
		{"MINIO_ROOT_USER=ada MINIO_ROOT_PASSWORD=hush MINIO_SECRET_KEY=hush2", "MINIO_SECRET_KEY have no effect"},
		{"server /data --address :1 MINIO_ADDRESS=:2", "MINIO_ADDRESS"},
		{"server --compat /data", "--compat"},
		{"server --idle-timeout 1s /data", "--idle-timeout"},
		{"server -S /c /data", "certificate folder /c"},
		{"/certs/CAs/a.crt=x", "SSL_CERT_DIR"},
	} {
		plan, err := translate(row[0])
		if text := fmt.Sprint(plan.Warnings); err != nil || !strings.Contains(text, row[1]) || strings.Contains(text, "hush") {
			t.Errorf("%s: got %s and %v, want %q and no secret", row[0], text, err, row[1])
		}
	}
}

func TestHelp(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"--version", "server --help", "-h"} {
		if _, err := translate(line); !errors.Is(err, ErrHelp) {
			t.Errorf("%s: %v", line, err)
		}
	}
}
