// Package minioentry translates the command line, the variables and the files of a MinIO container into the options of
// a node. It only reads. Whatever it cannot translate becomes a warning, or an error if it is a protection.
package minioentry

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Container is what a container was started with.
type Container struct {
	Args    []string // without the program
	Environ []string
	Files   fs.FS // the root directory
	WorkDir string
}

// Plan describes the node that takes MinIO's place.
type Plan struct {
	Declared

	S3, Console      string // listen addresses
	IsConsoleDefault bool   // no port was asked for, so any other will do
	Domain           string
	User, Password   Value
	Quiet, JSON      bool
	Warnings         []string // they contain no value that could be a secret
}

// Declared is the part of a plan that the running node applies. It contains no secret.
type Declared struct {
	Volume       string   `json:"volume"` // MinIO's directory
	Buckets      []Bucket `json:"buckets,omitempty"`
	Origins      []string `json:"origins,omitempty"` // nil: MinIO's default
	IsDefaultKey bool     `json:"default_key,omitempty"`
}

// Bucket is a bucket that must exist.
type Bucket struct {
	Name     string `json:"name"`
	Download bool   `json:"download,omitempty"` // anyone may list and read it
}

// Value is a text, and the variable that it came from.
type Value struct{ Text, Source string }

type translation struct {
	Container

	plan        Plan
	line        commandLine
	env         map[string]string
	used        map[string]bool
	absentFiles []string // that the dropped variables have named
	refusals    []error
}

// Translate returns the plan for a container, or all reasons why there is none.
func Translate(c Container) (Plan, error) {
	t := &translation{Container: c, env: map[string]string{}, used: map[string]bool{}}
	if err := t.parseCommandLine(); err != nil {
		return Plan{}, err
	}

	t.loadVariables()
	t.chooseVolume()
	t.chooseKey()
	t.chooseAddresses()
	t.chooseDomain()
	t.chooseBuckets()
	t.chooseOrigins()
	t.checkConfigFolders()
	t.checkOtherVariables()

	return t.plan, errors.Join(t.refusals...)
}

func (t *translation) refuse(format string, args ...any) {
	t.refusals = append(t.refusals, fmt.Errorf(format, args...))
}

func (t *translation) warn(format string, args ...any) {
	t.plan.Warnings = append(t.plan.Warnings, fmt.Sprintf(format, args...))
}

// defaultCredential is MinIO's user and password if none is given.
const defaultCredential = "minioadmin"

func (t *translation) chooseKey() {
	pairs := [][2]Value{
		{t.take("MINIO_ROOT_USER"), t.take("MINIO_ROOT_PASSWORD")},
		{t.take("MINIO_ACCESS_KEY"), t.take("MINIO_SECRET_KEY")},
	}
	mounted := [2]Value{t.mountedSecret(imageUserFile), t.mountedSecret(imageKeyFile)}
	namesFiles := t.env["MINIO_ROOT_PASSWORD_FILE"]+t.env["MINIO_SECRET_KEY_FILE"] != ""
	if !namesFiles { // MinIO's image then prefers these secrets to the variables
		pairs[0] = [2]Value{firstSet(mounted[0], pairs[0][0]), firstSet(mounted[1], pairs[0][1])}
	}

	pairs = slices.DeleteFunc(pairs, func(p [2]Value) bool { return p[0].Text+p[1].Text == "" })
	if len(pairs) == 0 && t.lacksNamedPassword() {
		t.refuse("MINIO_ROOT_PASSWORD_FILE or MINIO_SECRET_KEY_FILE: %s/secret_key does not exist. Mount it, or set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD", secretsDir)
		return
	}
	if len(pairs) == 0 {
		t.plan.User.Text, t.plan.Password.Text, t.plan.IsDefaultKey = defaultCredential, defaultCredential, true
		return
	}

	complete := slices.IndexFunc(pairs, func(p [2]Value) bool { return p[0].Text != "" && p[1].Text != "" })
	if complete < 0 {
		t.refuse("%s and %s: one of them is missing or empty. Set both", pairs[0][0].Source, pairs[0][1].Source)
		return
	}

	t.plan.User, t.plan.Password = pairs[complete][0], pairs[complete][1]
	for _, p := range pairs {
		if p[0].Text != t.plan.User.Text || p[1].Text != t.plan.Password.Text {
			t.warn("%s and %s have no effect, because %s and %s set the key", p[0].Source, p[1].Source, t.plan.User.Source, t.plan.Password.Source)
		}
	}
}

// firstSet returns the first value that is not empty, or else the last.
func firstSet(values ...Value) (v Value) {
	for _, v = range values {
		if v.Text != "" {
			break
		}
	}
	return v
}

func (t *translation) chooseAddresses() {
	host, port := t.address(Value{t.line.address, "--address"}, "MINIO_ADDRESS", "MINIO_API_PORT_NUMBER", "MINIO_PORT_NUMBER")
	port = cmp.Or(port, "9000")
	t.plan.S3 = net.JoinHostPort(host, port)

	consoleHost, consolePort := t.address(Value{t.line.console, "--console-address"}, "MINIO_CONSOLE_ADDRESS", "MINIO_CONSOLE_PORT_NUMBER")
	switch consolePort {
	case "":
		consoleHost, consolePort, t.plan.IsConsoleDefault = host, "9001", true
	case port:
		t.refuse("--console-address: port %s is the S3 port. Choose another one", port)
	}

	if browser := t.take("MINIO_BROWSER").Text; browser != "" && !isOn(browser) {
		consoleHost = "127.0.0.1" // commands in the container need the port
	}
	t.plan.Console = net.JoinHostPort(consoleHost, consolePort)
}

// address returns the address in a flag, or else in the first variable that is set. The port is "" if there is none.
func (t *translation) address(chosen Value, variables ...string) (host, port string) {
	for _, name := range variables {
		v := t.take(name)
		if v.Text != "" && strings.HasSuffix(name, "_NUMBER") {
			v.Text = ":" + v.Text
		}

		chosen = firstSet(chosen, v)
		if v.Text != "" && v.Text != chosen.Text {
			t.warn("%s has no effect, because %s overrides it", v.Source, chosen.Source)
		}
	}
	if chosen.Text == "" {
		return "", ""
	}

	host, port, _ = net.SplitHostPort(chosen.Text) // the port is then empty
	if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 {
		t.refuse("%s: %q is not an address with a fixed port, such as :9000", chosen.Source, chosen.Text)
	}
	return host, port
}

var domainName = regexp.MustCompile(`^([a-z0-9][a-z0-9-]*\.)*[a-z][a-z0-9-]*$`)

func (t *translation) chooseDomain() {
	for _, domain := range splitList(strings.ToLower(t.take("MINIO_DOMAIN").Text)) {
		if t.plan.Domain == "" && domain != "localhost" && domainName.MatchString(domain) {
			t.plan.Domain = domain
			continue
		}
		t.warn("MINIO_DOMAIN: clients of %s need path-style URLs, because ringbin has one bucket domain, which must be a host name other than localhost", domain)
	}
}

func (t *translation) chooseBuckets() {
	list := t.take("MINIO_DEFAULT_BUCKETS")
	for _, item := range splitList(list.Text) {
		name, policy, _ := strings.Cut(item, ":")
		switch policy {
		case "", "none", "private", "download":
			t.plan.Buckets = append(t.plan.Buckets, Bucket{Name: name, Download: policy == "download"})
		case "public", "upload":
			t.refuse("%s: %s allows anonymous writes, which ringbin does not support. Use %s:download, and upload with a key or a presigned URL", list.Source, item, name)
		default:
			t.refuse("%s: %s has an unknown policy. Use none or download", list.Source, item)
		}
	}
}

var exactOrigin = regexp.MustCompile(`^[a-z][a-z0-9+.-]*://[^/*?]+$`)

func (t *translation) chooseOrigins() {
	list := t.take("MINIO_API_CORS_ALLOW_ORIGIN")
	for _, origin := range splitList(list.Text) {
		if origin != "*" && !exactOrigin.MatchString(origin) {
			t.refuse("%s: %q is neither * nor an origin such as https://app.example. For patterns, give the bucket CORS rules", list.Source, origin)
		}
		t.plan.Origins = append(t.plan.Origins, origin)
	}
}

func splitList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(",; \t\n", r) })
}

func (c Container) absolute(name string) string {
	if path.IsAbs(name) {
		return path.Clean(name)
	}
	return path.Join("/", c.WorkDir, name)
}

// inFiles returns the name that a path has in c.Files.
func (c Container) inFiles(name string) string { return cmp.Or(c.absolute(name)[1:], ".") }

func (c Container) exists(name string) bool {
	_, err := fs.Stat(c.Files, c.inFiles(name))
	return err == nil
}
