package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/service/accounts"
	"ringbin/storage/quantity"
)

// This file lets each command accept the forms that its neighbors teach. The help shows only a command's own spelling,
// and the command's code sees only that, because the others are translated before it runs. They work only on the
// command line, so a variable such as RINGBIN_URL affects no further commands.

// verbAliases are the other names of a subcommand.
var verbAliases = map[string][]string{
	"create": {"add"}, "add": {"create"}, "list": {"ls"}, "show": {"info"},
	"remove": {"rm", "delete"}, "delete": {"rm", "remove"}, "rm": {"remove", "delete"}, "revoke": {"rm", "remove", "delete"},
}

// spelling lists the other forms that one command accepts.
type spelling struct {
	names []string    // other names of the command
	flags []flagAlias // other names of its flags

	// operands has the flag that can replace each operand, or "" if there is none.
	operands []string
	// repeats is true if the last operand is a list.
	repeats bool

	// leading is the flag whose value can be an additional first operand.
	leading *leadingOperand
}

// flagAlias is another name of the flag `target`.
type flagAlias struct {
	name, target string
	convert      func(cmd *cobra.Command, value string) (string, error) // nil: the values are the same
}

// leadingOperand is an operand that stands for a flag. Other stray operands remain errors, which come with a hint.
type leadingOperand struct {
	flag    string
	before  int // number of operands that the command takes otherwise
	matches func(operand string) bool
}

var (
	expiresAsDays = flagAlias{name: "expires", target: "days"}
	daysAsExpires = flagAlias{name: "days", target: "expires", convert: daysToPeriod}
	cancelAsUndo  = flagAlias{name: "cancel", target: "undo"}

	accountOperand = []string{"account"}
	bucketOperand  = []string{"bucket"}
	nodeOperand    = []string{"node"}
)

// spellings has an entry for each command that accepts other forms, by the command's path.
var spellings = map[string]spelling{
	"put":     {flags: []flagAlias{expiresAsDays}},
	"extend":  {flags: []flagAlias{expiresAsDays}},
	"paste":   {flags: []flagAlias{daysAsExpires}},
	"shorten": {flags: []flagAlias{daysAsExpires}},
	"doctor":  {flags: []flagAlias{{name: "url", target: "admin-url"}}},

	"account access":  {operands: accountOperand},
	"account create":  {flags: []flagAlias{{name: "account", target: "email"}}, leading: &leadingOperand{flag: "email", matches: looksLikeAccount}},
	"account delete":  {operands: accountOperand, flags: []flagAlias{cancelAsUndo}},
	"account deposit": {operands: accountOperand},
	"account disable": {operands: accountOperand, flags: []flagAlias{cancelAsUndo}},
	"account export":  {leading: &leadingOperand{flag: "account", before: 1, matches: looksLikeAccount}},
	"account invite":  {operands: accountOperand, flags: []flagAlias{{name: "email", target: "account"}}},
	"account quota":   {operands: accountOperand},
	"account reverse": {operands: accountOperand},
	"account role":    {operands: []string{"account", ""}},
	"account show":    {operands: accountOperand},

	"admin payment-token create": {operands: []string{"name"}},
	"admin payment-token revoke": {operands: []string{"name"}},
	"admin rm":                   {flags: []flagAlias{cancelAsUndo}},

	"bucket create":     {operands: bucketOperand},
	"bucket import":     {operands: bucketOperand, repeats: true},
	"bucket leave":      {operands: bucketOperand},
	"bucket list":       {flags: []flagAlias{{name: "all-accounts", target: "all"}}, leading: &leadingOperand{flag: "account", matches: looksLikeAccount}},
	"bucket policy":     {operands: bucketOperand},
	"bucket quota":      {operands: bucketOperand},
	"bucket remove":     {operands: bucketOperand},
	"bucket share":      {operands: bucketOperand},
	"bucket show":       {operands: bucketOperand},
	"bucket transfer":   {operands: []string{"bucket", "account"}},
	"bucket versioning": {operands: bucketOperand},

	"cluster abort-leave": {operands: nodeOperand, repeats: true},
	"cluster abort-move":  {flags: []flagAlias{cancelAsUndo}, names: []string{"pause-move"}},
	"cluster handover":    {flags: []flagAlias{{name: "undo", target: "cancel"}}},
	"cluster leave":       {operands: nodeOperand, repeats: true, flags: []flagAlias{cancelAsUndo}, names: []string{"drain"}},
	"cluster remove":      {operands: nodeOperand},

	"dev start":  {operands: nodeOperand, repeats: true},
	"dev stop":   {operands: nodeOperand, repeats: true},
	"drive list": {leading: &leadingOperand{flag: "node", matches: looksLikeMember}},

	"group add":    {operands: []string{"", "account"}, repeats: true},
	"group remove": {operands: []string{"", "account"}, repeats: true},

	"key create": {flags: []flagAlias{{name: "expires", target: "days", convert: keyPeriodToDays}}, leading: &leadingOperand{flag: "account", matches: looksLikeAccount}},
	"key grant":  {operands: []string{"account", ""}},
	"key import": {leading: &leadingOperand{flag: "account", before: 1, matches: looksLikeAccount}},
	"key list":   {operands: accountOperand},
	"key policy": {operands: []string{"account", ""}},
	"key revoke": {operands: []string{"account", ""}},
	"key rotate": {operands: []string{"account", ""}},

	"s3 target add": {flags: []flagAlias{{name: "all", target: "all-accounts"}}},
}

func looksLikeAccount(operand string) bool {
	isEmail := strings.Contains(operand, "@") && !strings.Contains(operand, "://")
	return isEmail || strings.HasPrefix(operand, "user_")
}

func looksLikeMember(operand string) bool {
	return operand != "" && !strings.Contains(operand, "/") && !isAddress(operand) && !strings.HasSuffix(operand, ".toml")
}

func daysToPeriod(_ *cobra.Command, value string) (string, error) {
	days, err := quantity.ParseDays(value)
	if err != nil {
		return "", err
	}
	if days < 1 {
		return "", fmt.Errorf("must be at least 1, not %d", days)
	}
	return fmt.Sprintf("%dd", days), nil
}

// keyPeriodToDays translates "never", which --days 0 means for all keys but full-access ones.
func keyPeriodToDays(cmd *cobra.Command, value string) (string, error) {
	if !cli.IsNever(value) {
		return value, nil
	}
	if cli.FlagText(cmd, "api") == accounts.APIHashBin {
		return "", errors.New("a full-access key must expire: give a period such as 1y, or another kind of key with --api")
	}
	return "0", nil
}

// addSpellings makes the subcommands of a command accept their other forms. `path` is its path with a final space, and
// empty for the root. It must wrap the commands last, so that all other wrappers see the translation.
func addSpellings(parent *cobra.Command, path string) {
	for _, cmd := range parent.Commands() {
		if parent.HasParent() { // the root's commands have [synonyms], because "delete" alone does not say what
			addVerbAliases(cmd)
		}
		if s, ok := spellings[path+cmd.Name()]; ok {
			s.addTo(cmd)
		}
		addSpellings(cmd, path+cmd.Name()+" ")
	}
}

// addVerbAliases adds none if the verbs mean different things, as "group remove" and "group delete" do.
func addVerbAliases(cmd *cobra.Command) {
	aliases := verbAliases[cmd.Name()]
	isTaken := func(sibling *cobra.Command) bool { return slices.Contains(aliases, sibling.Name()) }
	if !slices.ContainsFunc(cmd.Parent().Commands(), isTaken) {
		cmd.Aliases = append(cmd.Aliases, aliases...)
	}
}

func (s spelling) addTo(cmd *cobra.Command) {
	cmd.Aliases = append(cmd.Aliases, s.names...)
	for _, name := range s.operands {
		if name != "" {
			addRecordingFlag(cmd, name, "")
		}
	}
	for _, alias := range s.flags {
		addRecordingFlag(cmd, alias.name, cmd.Flags().Lookup(alias.target).NoOptDefVal)
	}

	check, run := cmd.Args, cmd.RunE
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		operands, err := s.translate(cmd, args)
		if err != nil {
			return exitcode.Attach(exitcode.Usage, err)
		}
		// Cobra passes its own copy of the operands to RunE, so the flag set carries the translated ones.
		if err := cmd.Flags().Parse(append([]string{"--"}, operands...)); err != nil {
			return err
		}
		return check(cmd, operands)
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return run(cmd, cmd.Flags().Args()) }
}

// recordedValues is the value of a flag that only stands for another flag or for an operand.
type recordedValues struct{ typed []string }

// String implements pflag.Value. It is empty, so that code for all commands does not take the flag for their option.
func (*recordedValues) String() string { return "" }

// Type implements pflag.Value.
func (*recordedValues) Type() string { return "alias" }

// Set implements pflag.Value. An empty value, as from an unset variable, must not select a default.
func (r *recordedValues) Set(text string) error {
	if text == "" {
		return errors.New("must not be empty")
	}
	r.typed = append(r.typed, text)
	return nil
}

// addRecordingFlag adds a hidden flag with [recordedValues]. Unless `implied` is empty, the flag needs no value.
func addRecordingFlag(cmd *cobra.Command, name, implied string) {
	f := cmd.Flags().VarPF(&recordedValues{}, name, "", "")
	f.Hidden, f.NoOptDefVal = true, implied
	cli.IgnoreEnvironment(cmd.Flags(), name)
	cli.CompleteFlag(cmd, name, cobra.NoFileCompletions)
}

// recorded returns the values of a flag that [addRecordingFlag] has added.
func recorded(cmd *cobra.Command, name string) []string {
	if f := cmd.Flags().Lookup(name); f != nil {
		if r, ok := f.Value.(*recordedValues); ok {
			return r.typed
		}
	}
	return nil
}

// translate sets the command's own flags from the other forms, and returns its operands.
func (s spelling) translate(cmd *cobra.Command, args []string) ([]string, error) {
	for _, alias := range s.flags {
		if err := alias.apply(cmd); err != nil {
			return nil, err
		}
	}
	if s.leading != nil {
		return s.leading.apply(cmd, args)
	}
	return s.insertOperands(cmd, args)
}

func (a flagAlias) apply(cmd *cobra.Command) error {
	values := recorded(cmd, a.name)
	if len(values) > 0 && cmd.Flags().Changed(a.target) {
		return fmt.Errorf("%s: is another name for --%s, so give only one of them", a.name, a.target)
	}

	for _, value := range values {
		if err := a.set(cmd, value); err != nil {
			return fmt.Errorf("%s: %s", a.name, cli.RootCauseMessage(err)) // pflag's wrapper names the flag that was not typed
		}
	}
	return nil
}

func (a flagAlias) set(cmd *cobra.Command, value string) (err error) {
	if a.convert != nil {
		if value, err = a.convert(cmd, value); err != nil {
			return err
		}
	}
	return cmd.Flags().Set(a.target, value)
}

func (l leadingOperand) apply(cmd *cobra.Command, args []string) ([]string, error) {
	if len(args) != l.before+1 || !l.matches(args[0]) {
		return args, nil
	}
	if cmd.Flags().Changed(l.flag) {
		return nil, fmt.Errorf("%s: is given both as a flag and as the operand %q, so remove one of them", l.flag, args[0])
	}
	return args[1:], cmd.Flags().Set(l.flag, args[0])
}

// insertOperands puts the values of flags in the places of the operands that they replace. The other operands must fill
// exactly the remaining places, or an account could be taken for the ID of a key.
func (s spelling) insertOperands(cmd *cobra.Command, args []string) ([]string, error) {
	given := slices.DeleteFunc(slices.Clone(s.operands), func(name string) bool { return len(recorded(cmd, name)) == 0 })
	if len(given) == 0 {
		return args, nil
	}

	_, usage, _ := strings.Cut(cmd.Use, " ")
	switch remaining := len(s.operands) - len(given); {
	case len(args) > remaining:
		return nil, fmt.Errorf("%s: is given both as a flag and as an operand, so remove one of them: %s takes %s", given[0], cmd.Name(), usage)
	case len(args) < remaining:
		return nil, fmt.Errorf("%s needs %s, and --%s replaces only one of them", cmd.Name(), usage, given[0])
	}

	var operands []string
	for _, name := range s.operands {
		values := recorded(cmd, name)
		if len(values) > 1 && !s.repeats {
			return nil, fmt.Errorf("%s: is given %d times, but %s takes one", name, len(values), cmd.Name())
		}
		if len(values) == 0 {
			values, args = args[:1], args[1:]
		}
		operands = append(operands, values...)
	}
	return operands, nil
}
