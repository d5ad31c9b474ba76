package main

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
)

// meaningOf returns a command line as the command's code sees it: its path, its visible flags and its operands.
func meaningOf(line string) (string, error) {
	cmd, err := parseLine(line)
	if err != nil {
		return "", err
	}
	words := []string{pathOf(cmd)}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if !f.Hidden {
			words = append(words, "--"+f.Name+"="+f.Value.String())
		}
	})
	return strings.Join(append(words, cmd.Flags().Args()...), " "), nil
}

func TestSpellingsMeanTheSame(t *testing.T) {
	t.Parallel()
	for typed, want := range map[string]string{
		"doctor --url http://a --url http://b":      "doctor --admin-url=[http://a,http://b]",
		"put f --expires 6mo":                       "put --days=180 f",
		"extend f --expires 90d":                    "extend --days=90 f",
		"paste --days 7":                            "paste --expires=7d",
		"shorten u --days 2w":                       "shorten --expires=14d u",
		"key create a@x --expires 1y":               "key create --account=a@x --days=365",
		"key create --expires never --api s3":       "key create --api=s3 --days=0",
		"key ls --account a@x":                      "key list a@x",
		"key rm k --account user_1":                 "key revoke user_1 k",
		"key import a@x f":                          "key import --account=a@x f",
		"key import a@x.zip":                        "key import a@x.zip",
		"account add a@x":                           "account create --email=a@x",
		"account invite --email a@x":                "account invite a@x",
		"account role admin --account a@x":          "account role a@x admin",
		"account rm --account a@x --cancel":         "account delete --undo=true a@x",
		"account export user_1 d":                   "account export --account=user_1 d",
		"bucket ls user_1":                          "bucket list --account=user_1",
		"bucket transfer --account a@x --bucket b":  "bucket transfer b a@x",
		"bucket info --bucket=-b":                   "bucket show -b",
		"group add g --account a@x --account b@x":   "group add g a@x b@x",
		"cluster drain --node n3":                   "cluster leave n3",
		"cluster handover --undo":                   "cluster handover --cancel=true",
		"cluster pause-move":                        "cluster abort-move",
		"drive list n2":                             "drive list --node=n2",
		"admin payment-token create --name billing": "admin payment-token create billing",
		"s3 target create n u --all":                "s3 target add --all-accounts=true n u",
	} {
		if got, err := meaningOf(typed); got != want {
			t.Errorf("%s means %q, want %q: %v", typed, got, want, err)
		}
	}
}

func TestUnclearSpellingsAreRefused(t *testing.T) {
	t.Parallel()
	for typed, want := range map[string]string{
		"doctor --url http://a --admin-url http://b":  "only one",
		"put f --days 30 --expires 60d":               "only one",
		"account disable a@x --undo=false --cancel":   "only one",
		"put f --expires 1h":                          `expires: "1h" is not a number of days`,
		"paste --days 0":                              "days: must be at least 1",
		"key create --expires never":                  "must expire",
		"key create a@x --account b@x":                "both as a flag and as the operand",
		"key create laptop":                           "takes no arguments",
		"key list a@x --account b@x":                  "both as a flag and as an operand",
		"key list --account=":                         "must not be empty",
		"key revoke --account a@x":                    "needs [ACCOUNT] ID",
		"group add g a@x --account b@x":               "both as a flag and as an operand",
		"account delete --account a@x --account b@x":  "given 2 times",
		"group rm g":                                  "unknown command",
		"bucket transfer a@x --bucket b --account bb": "both as a flag and as an operand",
	} {
		if got, err := meaningOf(typed); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s means %q, want an error with %q: %v", typed, got, want, err)
		}
	}
}

// TestSpellingsAreComplete keeps a new command from accepting only one form.
func TestSpellingsAreComplete(t *testing.T) {
	t.Parallel()
	pairs := map[string]string{"days": "expires", "expires": "days", "undo": "cancel", "cancel": "undo"}
	operands := map[string]string{"ACCOUNT": "account", "BUCKET": "bucket", "ID|NAME": "node", "NODE": "node"}
	found := 0
	eachCommand(testRoot(), func(cmd *cobra.Command) {
		s, listed := spellings[pathOf(cmd)]
		if listed {
			found++
			_ = cmd.ValidateArgs(nil) // panics if the command has no check to wrap
		}

		for flag, other := range pairs {
			if cmd.Flags().Lookup(flag) != nil && cmd.Flags().Lookup(other) == nil {
				t.Errorf("%s has --%s, but not --%s", cmd.CommandPath(), flag, other)
			}
		}
		for word := range strings.FieldsSeq(cmd.Use) {
			if flag := operands[strings.Trim(word, "[].")]; flag != "" && !slices.Contains(s.operands, flag) {
				t.Errorf("%s takes %s, but not --%s; list the command in spellings.go", cmd.CommandPath(), word, flag)
			}
		}
		account := cmd.Flags().Lookup("account")
		if account != nil && account.Value.Type() == "string" && s.leading == nil {
			t.Errorf("%s has --account, but no such operand", cmd.CommandPath())
		}
	})
	same(t, "entries that name a command", found, len(spellings))
}

func TestOwnFlagsComeFirst(t *testing.T) {
	t.Parallel()
	eachCommand(testRoot(), func(cmd *cobra.Command) {
		if cmd.Flags().Lookup("ca-file") == nil || cmd.Name() == "serve" {
			return
		}
		own, shared, _ := strings.Cut(flagUsages(cmd.LocalFlags(), 0), "\n "+cli.GroupConnection+"\n")
		for _, flag := range []string{"url", "ca-file", "timeout", "key-file", "admin-token-file"} {
			if strings.Contains(own, "\n      --"+flag+" ") {
				t.Errorf("%s lists --%s among its own flags", cmd.CommandPath(), flag)
			}
		}
		if strings.Contains(own+shared, " alias") {
			t.Errorf("%s shows a second spelling", cmd.CommandPath())
		}
	})
}

func useOtherSpellings(r userRig) {
	t := r.t
	operator := " " + r.operator
	r.says("account create cleo@example.com" + operator)
	r.says("key create cleo@example.com --name spelled --expires 2d" + operator)
	r.says("key list --account cleo@example.com"+operator, "spelled")
	r.says("account disable --account cleo@example.com"+operator, "disabled: true")
	r.says("account disable --account cleo@example.com --cancel"+operator, "disabled: false")
	r.says("key create cleo@example.com --api s3 --name s3 --access-key cleo" + operator)
	r.says("key policy --account cleo@example.com cleo"+operator, "no policy")
	r.says("cluster abort-move"+operator, "are held")
	r.says("cluster abort-move --undo"+operator, "go on")
	r.says("cluster drain --cancel"+operator, "stays")
	r.fails(exitcode.Usage, "--force or --wait", "cluster", "leave", "--undo", "--wait", r.operator)
	r.fails(exitcode.Usage, "different URLs", "login", r.base, "--url=http://127.0.0.1:1")

	t.Setenv("RINGBIN_ACCOUNT", "cleo@example.com")
	if out := r.ok("", "key", "list", "--all"); strings.Contains(out, "spelled") {
		t.Errorf("RINGBIN_ACCOUNT has selected another account: %s", out)
	}
	r.says("doctor --ready --url "+r.base, r.base+": ")

	for period, want := range map[string]time.Duration{"--expires=3d": 3 * day, "--days=7": 7 * day, "--expires=90min": 90 * time.Minute} {
		var info noteJSON
		link := r.ok("text", "paste", "--burn", period)
		if err := json.Unmarshal([]byte(r.ok("", "stat", link, "--output=json")), &info); err != nil {
			t.Fatal(err)
		}
		created, _ := time.Parse(time.DateTime, info.Created) // an error fails the comparison
		expires, _ := time.Parse(time.DateTime, cli.StringOr(info.Expires, ""))
		same(t, "lifetime with "+period, expires.Sub(created), want)
	}
}

func setBucketVersioning(r userRig) {
	r.says("bucket create plans")
	r.says("bucket versioning plans", "plans versioning: never enabled")
	r.fails(exitcode.Usage, "neither on nor off", "bucket", "versioning", "plans", "--set=")
	r.says("bucket versioning plans --set on", "plans versioning: enabled")
	r.says("bucket versioning plans --set off --as-operator "+r.operator, "plans versioning: suspended")

	r.says("account create dan@example.com " + r.operator)
	r.says("bucket share plans --write dan@example.com")
	member := r.ok("", "key", "create", "dan@example.com", "--name=cli", r.operator)
	r.fails(exitcode.NotFound, "another account", "bucket", "versioning", "plans", "--set=on", "--key="+member)
	r.says("bucket show plans", "suspended")
}

func noticeAnonymousPastes(r userRig) {
	for _, flag := range []string{"", "--private", "--burn", "--anonymous --output=json"} {
		r.remarks("paste wrong "+flag, "")
	}
	for _, flag := range []string{"", "--quiet", "--encrypt"} {
		r.remarks("paste wrong --anonymous "+flag, "only this link can delete it: "+r.base+"/delete/")
	}
	for _, flag := range []string{"--private", "--burn", "--password-file=password"} {
		r.fails(exitcode.Usage, "anonymous: cannot be combined", "paste", "wrong", "--anonymous", flag)
	}
}
