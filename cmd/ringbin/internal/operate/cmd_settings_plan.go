package operate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/service/operations"
	"ringbin/storage/meta"
)

// The settings whose change the node plans first.
const (
	codingSetting     = "erasure_coding"
	encryptionSetting = "s3.encryption"
	graceSetting      = "deletion_grace_seconds"
	copiesSetting     = "copies"
)

var plannedSettings = []string{codingSetting, encryptionSetting, graceSetting, copiesSetting}

// confirmPlan prints what a patch of the settings does to the content. If the plan has warnings, it needs `yes` or a
// confirmation in a terminal.
func confirmPlan(cmd *cobra.Command, c *client.Client, patch map[string]any, yes bool) error {
	isPatched := func(name string) bool {
		_, found := lookupSetting(patch, name)
		return found
	}
	if !slices.ContainsFunc(plannedSettings, isPatched) {
		return nil
	}

	plan, err := fetchPlan(cmd.Context(), c, patch)
	if err != nil {
		return err
	}

	lines, risky := describePlan(plan, isInteractive(cmd))
	asks := len(risky) > 0 && !yes
	wantsNotices := !cli.IsFlagTrue(cmd, "quiet") && !cli.WantsJSON(cmd)
	if asks || wantsNotices {
		w := cmd.ErrOrStderr()
		for _, line := range lines {
			_, _ = fmt.Fprintln(w, cli.SanitizeForTerminal(line))
		}
	}

	names := strings.Join(risky, " and ")
	switch {
	case !asks:
		return nil
	case !isInteractive(cmd):
		return exitcode.Usagef("no setting was changed, because this change of %s needs confirmation: use --yes to continue", names)
	}
	if err := cli.Confirm(cmd, false, "Change "+names+"?", "no setting was changed"); err != nil {
		return err
	}
	if plan.Grace == nil {
		return nil
	}

	present, err := fetchPlan(cmd.Context(), c, patch) // the question may have waited for hours
	if err != nil {
		return err
	}
	if present.Grace != nil && present.Grace.Exceeds(plan.Grace.GraceLoss) {
		return errors.New("no setting was changed, because more would become final than was shown: repeat the command to see the new figures")
	}
	return nil
}

func fetchPlan(ctx context.Context, c *client.Client, patch map[string]any) (plan operations.SettingsPlan, err error) {
	if err := c.Call(ctx, http.MethodPost, "/api/admin/settings/plan", patch, &plan); err != nil {
		return plan, err
	}
	if _, setsGrace := lookupSetting(patch, graceSetting); setsGrace && plan.Grace == nil {
		plan.Grace, err = planGraceWithoutFigures(ctx, c, patch)
	}
	return plan, err
}

// describePlan returns the sentences of a plan, and the settings whose change needs confirmation. A script needs none
// for a shorter grace period that makes nothing final, or for fewer replicas of nothing, as when it sets up a cluster.
func describePlan(plan operations.SettingsPlan, isTerminal bool) (lines, risky []string) {
	if plan.Encryption != nil {
		lines = plan.Encryption.Summary
	}

	if coding := plan.ErasureCoding; coding != nil {
		lines = slices.Concat(lines, coding.Summary, coding.Warnings)
		if len(coding.Warnings) > 0 {
			risky = append(risky, codingSetting)
		}
	}

	if plan.Grace != nil {
		lines = slices.Concat(lines, plan.Grace.Warnings)
		if isTerminal || plan.Grace.GraceLoss != (meta.GraceLoss{}) {
			risky = append(risky, graceSetting)
		}
	}

	if plan.Copies != nil {
		lines = slices.Concat(lines, plan.Copies.Warnings)
		if isTerminal || plan.Copies.Contents > 0 {
			risky = append(risky, copiesSetting)
		}
	}
	return lines, risky
}

// planGraceWithoutFigures returns a plan if a patch shortens the grace period, and otherwise nil. During a rolling
// upgrade, a node of the previous release returns none.
func planGraceWithoutFigures(ctx context.Context, c *client.Client, patch map[string]any) (*operations.GracePlan, error) {
	var present, wanted struct {
		Seconds int64 `json:"deletion_grace_seconds"`
	}

	text, err := json.Marshal(patch)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &wanted); err != nil {
		return nil, err
	}

	if err := c.Call(ctx, http.MethodGet, "/api/admin/settings", nil, &present); err != nil {
		return nil, err
	}
	if wanted.Seconds >= present.Seconds {
		return nil, nil
	}

	warning := fmt.Sprintf("Whatever was deleted, overwritten or taken down more than %d seconds ago becomes final. This node is too old to count it.", wanted.Seconds)
	return &operations.GracePlan{GraceLoss: meta.GraceLoss{Incomplete: true}, Warnings: []string{warning}}, nil
}

// confirmResetPlan is like confirmPlan for a reset of the named settings.
func confirmResetPlan(cmd *cobra.Command, c *client.Client, names []string, yes bool) error {
	if !slices.ContainsFunc(plannedSettings, func(name string) bool { return slices.Contains(names, name) }) {
		return nil
	}

	defaults := map[string]any{}
	if err := c.Call(cmd.Context(), http.MethodGet, "/api/admin/settings/defaults", nil, &defaults); err != nil {
		return fmt.Errorf("read the default settings: %w", err)
	}

	patch := map[string]any{}
	for _, name := range names {
		value, known := lookupSetting(defaults, name)
		if !known { // the reset reports it
			continue
		}
		if err := setNested(patch, name, value); err != nil {
			return err
		}
	}

	return confirmPlan(cmd, c, patch, yes)
}
