package main

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v4"

	"ringbin/api/hashbin"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node"
	"ringbin/node/offline"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// TestReferenceIsCurrent compares the pages in docs/reference with the program. With RINGBIN_DOCS
// set, which "make docs" does, it writes them.
func TestReferenceIsCurrent(t *testing.T) {
	t.Setenv("TMPDIR", "") // the pages show defaults, and that of bench --dir is the temporary directory
	for name, page := range map[string]string{
		"cli.md":      cliPage(t),
		"options.md":  optionsPage(t),
		"settings.md": settingsPage(t),
		"metrics.md":  metricsPage(t),
		"errors.md":   errorsPage(t),
	} {
		file := filepath.Join("..", "..", "docs", "reference", name)
		if os.Getenv("RINGBIN_DOCS") != "" {
			if err := os.WriteFile(file, []byte(page), 0o644); err != nil {
				t.Error(err)
			}
			continue
		}
		if is, err := os.ReadFile(file); err != nil || string(is) != page {
			t.Errorf("docs/reference/%s is not what the program says (%v): run make docs", name, err)
		}
	}
}

// tableCell returns text as the content of a cell in a table.
func tableCell(text string) string {
	return strings.NewReplacer("|", "\\|", "\n", " ", "<", "&lt;", "*", "\\*").Replace(text)
}

// sharedBy is how many commands must have an option for it to stand in the common list.
const sharedBy = 5

// sharedFlags returns the options that many commands have, with the same meaning.
func sharedFlags(root *cobra.Command) *pflag.FlagSet {
	shared, count := pflag.NewFlagSet("", pflag.ContinueOnError), map[string]int{}
	eachCommand(root, func(cmd *cobra.Command) {
		cmd.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
			if count[f.Name+f.Usage]++; count[f.Name+f.Usage] == sharedBy {
				shared.AddFlag(f)
			}
		})
	})
	return shared
}

// flagList returns a Markdown list of flags, without those in the set except.
func flagList(flags, except *pflag.FlagSet) string {
	var b strings.Builder
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden || f.Name == "help" || except != nil && except.Lookup(f.Name) != nil {
			return
		}
		value, text := pflag.UnquoteUsage(f)
		if value != "" {
			value = " " + strings.ToUpper(value)
		}
		standard := ""
		if !slices.Contains([]string{"", "[]", "false", "0", "0s"}, f.DefValue) {
			standard = " (default `" + f.DefValue + "`)"
		}
		short := ""
		if f.Shorthand != "" {
			short = "`-" + f.Shorthand + "`, "
		}
		fmt.Fprintf(&b, "- %s`--%s%s`: %s%s\n", short, f.Name, value, tableCell(text), standard)
	})
	return b.String()
}

// sharedParagraph is a paragraph of help, identified by its start, and the commands that have it.
type sharedParagraph struct{ subject, start string }

// sharedParagraphs explain operands in the help of several commands. The page has them once.
var sharedParagraphs = []sharedParagraph{
	{"The `backup` commands", "DIR is a local directory or an S3 location"},
	{"`get`, `rm` and `stat`", "The argument can be a CID"},
}

// helpAsMarkdown returns a help text as Markdown. A paragraph with indented lines keeps its layout. Shared
// paragraphs go into the map, by their subject, instead.
func helpAsMarkdown(t *testing.T, help string, shared map[string]string) string {
	t.Helper()
	var paragraphs []string
	for p := range strings.SplitSeq(strings.TrimSpace(help), "\n\n") {
		i := slices.IndexFunc(sharedParagraphs, func(s sharedParagraph) bool { return strings.HasPrefix(p, s.start) })
		switch {
		case i >= 0:
			subject, text := sharedParagraphs[i].subject, tableCell(p)
			if cmp.Or(shared[subject], text) != text {
				t.Errorf("%s explain their operand differently: %q and %q", subject, shared[subject], text)
			}
			shared[subject] = text
		case strings.Contains("\n"+p, "\n  "):
			paragraphs = append(paragraphs, "```\n"+p+"\n```\n")
		default:
			paragraphs = append(paragraphs, tableCell(p)+"\n")
		}
	}
	return strings.Join(paragraphs, "\n")
}

// firstExample returns a command's first example as a code block. Without a flag, an example adds nothing to the
// usage line, so the result is then empty.
func firstExample(cmd *cobra.Command) string {
	line, _, _ := strings.Cut(cmd.Example, "\n")
	if !strings.Contains(line, " -") {
		return ""
	}
	return "\n    " + strings.TrimSpace(line) + "\n"
}

func cliPage(t *testing.T) string {
	t.Helper()
	root := testRoot()
	shared, operands := sharedFlags(root), map[string]string{}
	var commands strings.Builder
	eachCommand(root, func(cmd *cobra.Command) {
		if !cmd.Runnable() || cmd.Annotations[cli.AnnotationOnlySubcommands] != "" {
			return
		}
		usage := strings.TrimSuffix(strings.TrimPrefix(cmd.UseLine(), "ringbin "), " [flags]")
		fmt.Fprintf(&commands, "\n## `%s`\n\n%s%s", usage, helpAsMarkdown(t, cmp.Or(cmd.Long, cmd.Short+"."), operands), firstExample(cmd))
		if list := flagList(cmd.LocalNonPersistentFlags(), shared); list != "" && cmd.Name() != "serve" {
			commands.WriteString("\n" + list)
		}
	})
	var b strings.Builder
	b.WriteString("# Commands\n\nThis page is generated from the same text as `ringbin COMMAND --help`, which has more examples. The options of `ringbin serve` are on a [separate page](options.md).\n\n")
	b.WriteString("## Exit codes\n\n| code | meaning | what to do |\n|---|---|---|\n")
	for _, r := range exitcode.Table {
		fmt.Fprintf(&b, "| %d | %s | %s |\n", r.Code, tableCell(r.Meaning), tableCell(r.Next))
	}
	b.WriteString("\n## Options of all commands\n\n" + flagList(root.PersistentFlags(), nil))
	b.WriteString("\n## Options of commands that connect to a cluster\n\nEach command has only those that it needs, which its `--help` lists.\n\n" + flagList(shared, nil))
	b.WriteString("\n## Common operands\n\n")
	for _, p := range sharedParagraphs {
		if operands[p.subject] == "" {
			t.Errorf("no help text has a paragraph that begins with %q", p.start)
		}
		fmt.Fprintf(&b, "- %s: %s\n", p.subject, operands[p.subject])
	}
	return b.String() + commands.String()
}

func optionsPage(t *testing.T) string {
	t.Helper()
	serve, _, err := testRoot().Find([]string{"serve"})
	if err != nil {
		t.Fatal(err)
	}
	groups := map[string]*pflag.FlagSet{}
	var titles []string
	serve.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
		title := "Other"
		if named := f.Annotations[cli.AnnotationGroup]; named != nil {
			title = named[0]
		}
		if groups[title] == nil {
			groups[title] = pflag.NewFlagSet("", pflag.ContinueOnError)
			groups[title].SortFlags = false
			titles = append(titles, title)
		}
		groups[title].AddFlag(f)
	})
	slices.Sort(titles)
	var b strings.Builder
	b.WriteString("# Node options\n\nThis page is generated from the same text as `ringbin serve --help`. Each option can also be set as an environment variable (`RINGBIN_DATA_DIR` for `--data-dir`) or in the TOML file given with `--config`. Values that apply to the whole cluster are [settings](settings.md).\n")
	for _, title := range titles {
		if list := flagList(groups[title], nil); list != "" {
			fmt.Fprintf(&b, "\n## %s\n\n%s", title, list)
		}
	}
	return b.String()
}

func settingsPage(t *testing.T) string {
	t.Helper()
	var b strings.Builder
	b.WriteString("# Settings\n\nThis page is generated from the source. Settings apply to the whole cluster: `ringbin settings get` prints them, and `ringbin settings set NAME=VALUE` changes them on all nodes. The defaults are those of a new cluster; an upgraded cluster keeps its values.\n")
	rows := map[string]string{} // by the API that the settings belong to
	for _, s := range meta.DescribeSettings() {
		api, _, nested := strings.Cut(s.Name, ".")
		if !nested {
			api = ""
		}
		rows[api] += fmt.Sprintf("| `%s` | %s | %s | %s |\n", s.Name, tableCell(s.Text), tableCell(s.Range), tableCell(s.Default))
	}
	for _, part := range [][2]string{
		{"", "All APIs, and HashBin"},
		{"hashbin", "Compatibility with other HashBin services"},
		{"paste69", "Paste69"},
		{"jsonbin", "JSONBin"},
		{"pastewizard", "PasteWizard"},
		{"s3", "S3"},
	} {
		fmt.Fprintf(&b, "\n## %s\n\n| setting | meaning | values | default |\n|---|---|---|---|\n%s", part[1], rows[part[0]])
		delete(rows, part[0])
	}
	if len(rows) > 0 {
		t.Errorf("settings without a section: %v", rows)
	}
	return b.String()
}

var metricHelp = regexp.MustCompile(`(?m)^# HELP (ringbin_\w+) (.*)\n# TYPE \w+ (\w+)$`)

// metricsPage lists the metrics of a node that has served requests.
func metricsPage(t *testing.T) string {
	t.Helper()
	drive := t.TempDir()
	if _, err := offline.AddDrive(offline.AddDriveOptions{Path: drive, SameVolume: true}); err != nil {
		t.Fatal(err)
	}
	c := testcluster.Start(t, 1, testcluster.Options{Configure: func(_ int, c *node.Config) {
		c.Drives, c.DriveCheckEvery = []string{drive}, 50*time.Millisecond
	}})
	for deadline := time.Now().Add(testenv.Scale(scriptWait)); c.Node(0).Drives()[0].State != storage.DriveOK; time.Sleep(scriptPollEvery) {
		if time.Now().After(deadline) {
			t.Fatalf("the drive is not in service: %+v", c.Node(0).Drives())
		}
	}
	_, key := c.Account(1000)
	if _, _, err := c.Client(0, key).Put(bytes.Repeat([]byte("metrics "), 20), 30); err != nil {
		t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+c.Node(0).Addresses().Admin+"/metrics", http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	response, err := (&http.Client{Timeout: testenv.Scale(time.Minute)}).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	page, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("metrics: %d %v", response.StatusCode, err)
	}
	var b strings.Builder
	b.WriteString("# Metrics\n\nThis page is generated from the source. The admin port serves these Prometheus metrics at `/metrics`, together with those of the Go runtime (`go_`, `process_`) and of the Raft and gossip libraries. Unless a row names another type, metrics that end in `_total` are counters, and the others are gauges.\n\n| metric | meaning |\n|---|---|\n")
	for _, m := range metricHelp.FindAllSubmatch(page, -1) {
		name, meaning, kind := string(m[1]), tableCell(string(m[2])), string(m[3])
		implied := "gauge"
		if strings.HasSuffix(name, "_total") {
			implied = "counter"
		}
		if kind != implied {
			meaning += " Type: " + kind + "."
		}
		fmt.Fprintf(&b, "| `%s` | %s%s |\n", name, meaning, metricLabels(page, name))
	}
	return b.String()
}

var labelPair = regexp.MustCompile(`(\w+)="[^"]*"`)

// metricLabels returns a sentence with the label names of a metric's first series in a scrape, if it has any.
func metricLabels(scrape []byte, metric string) string {
	var names []string
	series := regexp.MustCompile(`(?m)^` + metric + `(_count)?\{.*`).Find(scrape)
	for _, m := range labelPair.FindAllSubmatch(series, -1) {
		names = append(names, "`"+string(m[1])+"`")
	}
	if len(names) == 0 {
		return ""
	}
	return " Labels: " + strings.Join(names, ", ") + "."
}

// source reads a file of the repository.
func source(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("..", "..", filepath.FromSlash(name)))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// addErrorCodes adds the error codes in an OpenAPI description to `codes`, by status.
func addErrorCodes(t *testing.T, codes map[string][]string, file string) {
	t.Helper()
	type ref struct {
		Ref string `yaml:"$ref"`
	}
	type media map[string]struct{ Schema ref }
	var doc struct {
		Paths      map[string]map[string]struct{ Responses map[string]ref }
		Components struct {
			Responses map[string]struct{ Content media }
			Schemas   map[string]struct {
				Properties struct{ Code struct{ Enum []string } }
			}
		}
	}
	if err := yaml.Unmarshal([]byte(source(t, file)), &doc); err != nil {
		t.Fatal(err)
	}
	for _, methods := range doc.Paths {
		for _, m := range methods {
			for status, response := range m.Responses {
				schema := doc.Components.Responses[path.Base(response.Ref)].Content["application/json"].Schema.Ref
				codes[status] = append(codes[status], doc.Components.Schemas[path.Base(schema)].Properties.Code.Enum...)
			}
		}
	}
}

// errorsPage lists the codes in error responses of HashBin and the admin API, with the statuses that their OpenAPI
// descriptions give them.
func errorsPage(t *testing.T) string {
	t.Helper()
	// By status. The descriptions have no methods that are not allowed, so they lack that code.
	codes := map[string][]string{"405": {"method_not_allowed"}}
	addErrorCodes(t, codes, "api/hashbin/openapi.yaml")
	addErrorCodes(t, codes, "api/admin/openapi.yaml")
	texts := hashbin.ErrorTexts()
	unlisted := maps.Clone(texts) // a code can have several statuses
	var b strings.Builder
	b.WriteString("# Error codes\n\nThis page is generated from the source. HashBin and the admin API return errors as a JSON object with a stable `code`, an `error` message that may change, and `details`. [Write a client](../use/clients.md#retries) explains what to retry, and has the other APIs' formats.\n\n| status | code | meaning |\n|---|---|---|\n")
	for _, status := range slices.Sorted(maps.Keys(codes)) {
		slices.Sort(codes[status])
		for _, code := range slices.Compact(codes[status]) {
			fmt.Fprintf(&b, "| %s | `%s` | %s |\n", status, code, tableCell(texts[code]))
			delete(unlisted, code)
		}
	}
	if len(unlisted) > 0 {
		t.Errorf("codes without a status in the OpenAPI description: %v", slices.Sorted(maps.Keys(unlisted)))
	}
	return b.String()
}
