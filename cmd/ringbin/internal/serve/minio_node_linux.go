package serve

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"ringbin/api/web/policy"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/minioentry"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// declarationVariable passes a [minioentry.Declared] from the entry point to the node. It is not an option.
const declarationVariable = "_RINGBIN_AS_MINIO"

// rootKeyName is the name that the init options give their key. In MinIO's place, that key is the root key.
const rootKeyName = "init"

// downloadPolicy grants what "mc anonymous set download" does.
const downloadPolicy = `{"Version":"2012-10-17","Statement":[` +
	`{"Effect":"Allow","Principal":{"AWS":["*"]},"Action":["s3:GetBucketLocation","s3:ListBucket"],"Resource":["arn:aws:s3:::%[1]s"]},` +
	`{"Effect":"Allow","Principal":{"AWS":["*"]},"Action":["s3:GetObject"],"Resource":["arn:aws:s3:::%[1]s/*"]}]}`

// minioNode applies MinIO's variables and folders. Unlike the init options, they take effect at every start.
type minioNode struct {
	minioentry.Declared

	user, password string
	s              *node.Service
	operator       accounts.Caller
	account        string
	seen           map[string]bool // entries of the volume
}

func loadMinIODeclaration(c *node.InitConfig) error {
	text := os.Getenv(declarationVariable)
	if text == "" {
		return nil
	}

	m := minioNode{user: c.AccessKey, password: c.Secret, operator: accounts.Caller{Operator: true}}
	if err := json.Unmarshal([]byte(text), &m.Declared); err != nil {
		return fmt.Errorf("%s: %w", declarationVariable, err)
	}

	c.AsMinIO = true
	c.ExtraScopes = []string{meta.S3Bypass}
	if m.Origins == nil { // only a new cluster gets MinIO's default, so that it never undoes a restriction
		c.CORSOrigins = []string{"*"}
	}
	c.Maintain = func(ctx context.Context, s *node.Service, account string, ready func()) error {
		m.s = s
		m.account = account
		m.seen = nil
		return m.run(ctx, ready)
	}
	return nil
}

func (m *minioNode) run(ctx context.Context, ready func()) error {
	if err := m.applyOrigins(ctx); err != nil {
		return fmt.Errorf("MINIO_API_CORS_ALLOW_ORIGIN: %w", err)
	}
	if err := m.applyKey(ctx); err != nil {
		return err
	}
	for _, b := range m.Buckets {
		m.provideBucket(ctx, b)
	}

	events, err := watchNewEntries(m.Volume) // before the first listing, so that no folder is missed
	m.provideFolders(ctx)
	ready()
	if err != nil {
		m.s.Logger().Warn("new folders become buckets only at the next start", "dir", m.Volume, "err", err)
		return nil
	}

	context.AfterFunc(ctx, func() { _ = events.Close() }) // it is only read
	buffer := make([]byte, 4096)
	for {
		if _, err := events.Read(buffer); err != nil {
			return nil //nolint:nilerr // the node is closing
		}
		m.provideFolders(ctx)
	}
}

// rootKeyState compares the declared key with the stored one.
type rootKeyState struct {
	isDefault bool // no variable has set it
	works     bool
}

// needsCreation never lets the well-known default into a server that does not have it, as after a lost .env file.
func (k rootKeyState) needsCreation() bool { return !k.works && !k.isDefault }

func (m *minioNode) applyKey(ctx context.Context) error {
	_, secret, err := m.s.Accounts.Key(ctx, m.user)
	if storage.CodeOf(err) == errcode.NoLeader { // other errors mean that the key is missing or cannot be decrypted
		return err
	}

	key := rootKeyState{isDefault: m.IsDefaultKey, works: err == nil && secret == m.password}
	if err != nil { // a key that only lacks its cluster secret must not be revoked, because that would bar its password
		if key.works, err = m.s.Accounts.ResealKey(ctx, m.operator, m.account, m.user, m.password); err != nil {
			return err
		}
	}

	switch {
	case key.isDefault && key.works:
		m.s.Logger().Warn("anyone who reaches the port can use MinIO's default credentials: set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD")
	case key.isDefault:
		m.s.Logger().Warn("MINIO_ROOT_USER and MINIO_ROOT_PASSWORD are not set, so the existing keys stay, and MinIO's default credentials do not work")
		return nil
	case !key.works:
		if err := m.s.Accounts.CheckChosenSecret(ctx, m.account, m.user, m.password); err != nil { // before the working key is revoked
			return explainRootKeyError(err)
		}
		m.s.Logger().Warn("replacing the root key, because the stored one does not match the variables", "scopes", "read,write,bypass")
	}

	err = m.replaceRootKey(ctx, key.needsCreation())
	return explainRootKeyError(err)
}

func explainRootKeyError(err error) error {
	return state.Explain(err, map[string]string{
		errcode.KeyRevoked: "MINIO_ROOT_PASSWORD has a password that was revoked or replaced, and no key can have it again: set another one, and start again",
	})
}

func (m *minioNode) applyOrigins(ctx context.Context) error {
	if m.Origins == nil || slices.Equal(m.Origins, m.s.Settings().CORSOrigins) {
		return nil
	}

	_, err := m.s.Operations.SetSettings(ctx, m.operator, meta.SettingsPatch{CORSOrigins: &m.Origins})
	return err
}

// replaceRootKey revokes first, so that an interruption never leaves an old password valid. A former user with the same
// password comes last, because its revocation bars that password from new keys.
func (m *minioNode) replaceRootKey(ctx context.Context, create bool) error {
	keys, err := m.s.Accounts.Keys(ctx, accounts.Caller{Operator: true, Account: m.account}, meta.APIS3)
	if err != nil {
		return err
	}

	var before, after []meta.Key
	for _, k := range keys {
		isFormerRoot := k.ID != m.user && k.Name == rootKeyName && k.CreatedWith == ""
		switch {
		case isFormerRoot && accounts.HasSecret(k, m.password):
			after = append(after, k)
		case isFormerRoot, k.ID == m.user && create:
			before = append(before, k)
		}
	}

	if err := m.revoke(ctx, before); err != nil {
		return err
	}
	if create {
		_, _, err = m.s.Accounts.CreateKey(ctx, m.operator, m.account, accounts.NewKey{
			API:       meta.APIS3,
			Name:      rootKeyName,
			AccessKey: m.user,
			Secret:    m.password,
			Scopes:    []string{meta.S3Read, meta.S3Write, meta.S3Bypass},
		})
		if err != nil {
			return err
		}
	}
	return m.revoke(ctx, after)
}

func (m *minioNode) revoke(ctx context.Context, keys []meta.Key) error {
	for _, k := range keys {
		if _, err := m.s.Accounts.RevokeKey(ctx, m.operator, m.account, k.ID); err != nil {
			return err
		}
		m.s.Logger().Warn("revoked the previous root key", "access_key", k.ID)
	}
	return nil
}

// provideBucket only logs a failure, because the other buckets must stay available, as on a full disk.
func (m *minioNode) provideBucket(ctx context.Context, b minioentry.Bucket) {
	if !m.s.Objects.Knows(b.Name) {
		if err := m.createBucket(ctx, b); err != nil {
			m.s.Logger().Error("cannot create a bucket with the root key", "bucket", b.Name, "err", cli.ErrorLine(err))
		}
		return
	}

	_, text, err := m.s.Objects.PolicyOf(ctx, m.operator, b.Name)
	hasPolicy := len(text) > 0
	if err == nil && hasPolicy != b.Download {
		m.s.Logger().Warn(`MINIO_DEFAULT_BUCKETS does not change the policy of an existing bucket: use "mc anonymous set"`, "bucket", b.Name)
	}
}

func (m *minioNode) createBucket(ctx context.Context, b minioentry.Bucket) error {
	root, _, err := m.s.Accounts.Key(ctx, m.user)
	if err != nil {
		return err
	}
	if _, err := m.s.Objects.CreateBucket(ctx, root, objects.NewBucket{Name: b.Name}); err != nil {
		return err
	}
	m.s.Logger().Info("created a bucket", "bucket", b.Name)
	if !b.Download {
		return nil
	}

	p, err := policy.ForBucket(fmt.Appendf(nil, downloadPolicy, b.Name), b.Name)
	if err != nil {
		return err
	}
	return m.s.Objects.ReplacePolicy(ctx, root, b.Name, policy.OnAnyHost(p, nil), nil)
}

// provideFolders creates a bucket for each empty folder that is new in the volume.
func (m *minioNode) provideFolders(ctx context.Context) {
	entries, err := os.ReadDir(m.Volume)
	if err != nil {
		m.s.Logger().Warn("folders cannot become buckets", "err", err)
		return
	}

	isDataDir := m.s.Config().DataDir == m.Volume
	before := m.seen
	m.seen = map[string]bool{}
	for _, entry := range entries {
		name := entry.Name()
		m.seen[name] = true

		isReserved := name == datadir.NestedFolder || name == "lost+found" || isDataDir && datadir.IsOwnName(name)
		if entry.IsDir() && !isReserved && !before[name] {
			m.provideFolder(ctx, name)
		}
	}
}

func (m *minioNode) provideFolder(ctx context.Context, name string) {
	log := m.s.Logger().With("folder", filepath.Join(m.Volume, name))
	file, err := minioentry.FirstFile(os.DirFS(m.Volume), name)
	switch {
	case err != nil:
		log.Warn("a folder that the node cannot read does not become a bucket", "err", err)
	case file != "":
		log.Warn(`ringbin does not serve the files in a folder: upload them, or copy MinIO's objects with "ringbin bucket import"`)
	case !m.s.Objects.Knows(name):
		m.provideBucket(ctx, minioentry.Bucket{Name: name})
	}
}
