package manual

import (
	"archive/zip"
	"errors"
	"os/exec"
	"strings"
	"testing"
	"testing/fstest"

	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// oldHost fills the account on the host that docs/use/migration.md calls old.example. It writes the reader's keys
// for that host into the directory $READER, and prints the id of the paste.
const oldHost = `set -o pipefail
printf %s "$MASTER" >$READER/master.key; echo $P69 >$READER/paste.key; echo $T >$READER/wizard.key; echo $RINGBIN_KEY >$READER/old.key
echo a-secret-of-the-old-server >$READER/nas.secret
s3() { curl -fsS --aws-sigv4 aws:amz:ringbin:s3 -u $AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY -H x-amz-content-sha256:UNSIGNED-PAYLOAD "$@"; }
bins() { curl -fsS -H "X-Master-Key: $MASTER" -H 'Content-Type: application/json' -H 'X-Collection-Name: todos' -d @export.json "$@"; }
{
	ringbin put notes.txt && ringbin key create --account $ACCOUNT --api s3 --name nas --access-key minio-nas --secret-file $READER/nas.secret &&
	s3 -X PUT http://127.0.0.1:8080/photos && s3 -T notes.txt http://127.0.0.1:8080/photos/notes.txt &&
	bins http://127.0.0.1:8080/v3/c && bins http://127.0.0.1:8080/v3/b && bins http://127.0.0.1:8080/v3/b &&
	curl -fsS -H "Authorization: Bearer $P69" -d url=https://example.com http://127.0.0.1:8080/u &&
	curl -fsS -H "Authorization: Bearer $T" -d content=hello http://127.0.0.1:8080/api/v1/paste_create.php | cut -d'"' -f10 >$READER/links.txt
} >/dev/null 2>&1 && basename $(curl -fsS -H "Authorization: Bearer $P69" -T notes.txt http://127.0.0.1:8080/) .txt`

func usersOfMinIO(t *testing.T) string {
	t.Helper()
	export := fstest.MapFS{}
	for name, text := range map[string]string{
		"users": `{"gallery":{"secretKey":"not-a-secret","status":"enabled"}}`, "user_mappings": `{"gallery":{"policy":"p"}}`,
		"policies": `{"p":{"Statement":[{"Effect":"Allow","Action":["s3:PutObject"],"Resource":["arn:aws:s3:::photos/*"]}]}}`,
		"groups":   "{}", "group_mappings": "{}", "svcaccts": "{}",
	} {
		export["iam-assets/"+name+".json"] = &fstest.MapFile{Data: []byte(text)}
	}
	var archive strings.Builder
	w := zip.NewWriter(&archive)
	if err := errors.Join(w.AddFS(export), w.Close()); err != nil {
		t.Fatal(err)
	}
	return archive.String()
}

// TestMigrationPage types docs/use/migration.md with a second cluster as the old host.
func TestMigrationPage(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, program := range []string{"bash", "curl"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("no %s on this machine: the commands of docs/use/migration.md need it", program)
		}
	}
	bin := processes.Build(t)
	old, reader := startDev(t, bin), startDev(t, bin)
	old.writeFiles(t, files)
	reader.writeFiles(t, files)
	reader.writeFiles(t, map[string]string{"old-iam-info.zip": usersOfMinIO(t)})
	paste, ok := old.run("READER=" + reader.home + "\n" + old.translate(oldHost))
	if !ok {
		t.Fatalf("filling the old host: %s", paste)
	}
	ofOld := strings.NewReplacer("https://old.example", old.translate("http://127.0.0.1:8080"), "EGjU9ROd", strings.TrimSpace(paste))
	var steps []step
	for _, b := range blocks(t, "docs/use/migration.md") {
		needsEngine := b.language == "yaml" || strings.HasPrefix(b.text, "docker ") // TestImportFromMinIOWithCompose runs these
		if !needsEngine {
			steps = append(steps, b.steps()...)
		}
	}
	tryAll(t, steps, func(step) []*shell { return []*shell{reader.shell} }, func(text string) string { return ofOld.Replace(reader.translate(text)) })
}
