package operate

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node"
	"ringbin/node/health"
	"ringbin/storage/meta"
)

// addUpgradeFindings adds the changelog's required actions to the findings of a node that runs an earlier release. An
// upgraded node gets none of them, and is not sent the admin token.
func addUpgradeFindings(ctx context.Context, c *client.Client, operator *cli.ClientOptions, findings []health.Finding) []health.Finding {
	ctx, cancel := context.WithTimeout(ctx, examineWithin)
	defer cancel()

	levels, isKnown := fetchLevels(ctx, c)
	if !isKnown || levels.ofNode >= meta.LevelNewest {
		return findings
	}

	for i := range findings {
		adviseFormerReason(&findings[i])
	}
	if levels.ofCluster < meta.LevelFloor {
		floor := meta.LevelFloor.Release()
		findings = append(findings, upgradeFinding("upgrade_needs_stop", "at least one member runs a release before "+floor, health.Advice{
			Meaning: "This version cannot run beside it, so a rolling upgrade would cause an outage.",
			Do:      "Stop all nodes before you start this version on any, or first upgrade the cluster to " + floor + ", one node at a time.",
		}))
	}

	settings, err := fetchSettings(ctx, c, operator)
	if err != nil {
		findings = append(findings, upgradeFinding("upgrade_unchecked", cli.ErrorLine(err), health.Advice{
			Meaning: "The node runs an earlier release, and its settings were not checked for the upgrade.",
			Do:      "Repeat the command with the node's --config or its --cluster-secret-file.",
		}))
	} else {
		findings = append(findings, diagnoseSettings(settings)...)
	}

	health.SortFindings(findings)
	return findings
}

// nodeLevels are the highest cluster levels that a node's release supports, and that all members do.
type nodeLevels struct{ ofNode, ofCluster meta.Level }

// fetchLevels reads a node's metrics, because only they tell the levels without the admin token. So isKnown is false for
// a public port.
func fetchLevels(ctx context.Context, c *client.Client) (levels nodeLevels, isKnown bool) {
	resp, err := c.Probe(ctx, http.MethodGet, "/metrics")
	if err != nil {
		return levels, false
	}
	defer func() { _ = resp.Body.Close() }() // it was only read
	if resp.StatusCode != http.StatusOK {
		return levels, false
	}

	for lines := bufio.NewScanner(io.LimitReader(resp.Body, cli.ResponseMax)); lines.Scan(); {
		_, _ = fmt.Sscanf(lines.Text(), "ringbin_cluster_level %d", &levels.ofCluster) // it fails for other lines
		if _, err := fmt.Sscanf(lines.Text(), "ringbin_known_level %d", &levels.ofNode); err == nil {
			isKnown = true
		}
	}
	return levels, isKnown
}

// adviseFormerReason gives advice to the reasons that only earlier releases report.
func adviseFormerReason(f *health.Finding) {
	switch f.Code {
	case "secret_ignored":
		f.Meaning = "The node's data depends on " + node.PackagedSecretFile + ", but another secret is configured. This version refuses to start that way."
		f.Do = "Before the upgrade, set cluster-secret-file to that path, or to a copy that the user ringbin can read."
	case "digest_failed":
		f.Advice = health.AdviceFor(health.CodeMailFailed)
	}
}

// upgradedSettings are the settings that the upgrade changes, or whose effect it changes.
type upgradedSettings struct {
	Undo                bool  `json:"undo"`
	FreeQuotaBytes      int64 `json:"free_quota_bytes"`
	AnonymousDailyBytes int64 `json:"anonymous_daily_bytes"`
	UnlimitedOK         bool  `json:"unlimited_ok"`
	Paste69             struct {
		KeysMode string `json:"keys_mode"`
	} `json:"paste69"`
}

func fetchSettings(ctx context.Context, c *client.Client, operator *cli.ClientOptions) (s upgradedSettings, err error) {
	if c.Key, err = operator.OperatorToken(); err != nil {
		return s, err
	}
	err = c.Call(ctx, http.MethodGet, "/api/admin/settings", nil, &s)
	return s, err
}

func diagnoseSettings(s upgradedSettings) (findings []health.Finding) {
	if mode := s.Paste69.KeysMode; mode == meta.KeysModeOpen || mode == meta.KeysModeLog {
		findings = append(findings, upgradeFinding("upgrade_keys_mode", "paste69.keys_mode is "+mode, health.Advice{
			Meaning: "After the upgrade, a node with a mail server no longer mails a link in this mode, so visitors do not confirm their address.",
			Do: `If the nodes have smtp-host, run "ringbin settings set paste69.keys_mode=closed" now, and set it to mail after the upgrade. ` +
				"Without a mail server, nothing changes.",
		}))
	}
	if !s.Undo {
		findings = append(findings, upgradeFinding("upgrade_undo", "undo is off", health.Advice{
			Meaning: "The upgrade turns undo on, unless you have turned it off yourself. Users can then revert deletions during the grace period.",
			Do:      `To keep deletions final, run "ringbin settings set undo=false" after the upgrade.`,
		}))
	}
	if lacksQuotas := s.FreeQuotaBytes == 0 && s.AnonymousDailyBytes == 0; lacksQuotas && !s.UnlimitedOK {
		findings = append(findings, upgradeFinding("upgrade_quotas", "the cluster has no default quotas", health.Advice{
			Meaning: "The upgrade sets the quotas and concurrency limits of a new cluster, with room above what is already stored.",
			Do:      `To keep running without them, run "ringbin settings set unlimited_ok=true" before the upgrade.`,
		}))
	}
	return findings
}

func upgradeFinding(code, text string, advice health.Advice) health.Finding {
	return health.Finding{Code: code, Severity: health.SeverityWarning, Text: text, Advice: advice}
}
