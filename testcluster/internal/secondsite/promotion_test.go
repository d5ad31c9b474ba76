package secondsite_test

import (
	"context"
	"testing"

	"ringbin/cluster"
	"ringbin/node/feed"
	nodehealth "ringbin/node/health"
	"ringbin/node/service/accounts"
	"ringbin/node/standby"
)

func TestSimPromotionNeedsOnlySecretsInUse(t *testing.T) {
	simulateStandby(t, 1, 0, func(c *standbyRig) {
		old, next := string(c.Config(0).Secret), numberedSecret(2, cluster.NewSecret())
		rehearsalWith := func(secret string) standby.PromoteOptions {
			trust, err := cluster.ParseTrust([]byte(secret))
			c.must(err)
			return standby.PromoteOptions{DryRun: true, Trust: trust}
		}
		restartWith := func(secrets ...string) {
			c.Stop(0)
			c.Reconfigure(0, setSecrets(secrets))
			c.Restart(0)
			c.WaitReady()
		}

		restartWith(next, old)
		c.awaitReason(nodehealth.CodeSecretRetired)
		c.follow()
		if p, err := c.promote(rehearsalWith(next)); err != nil || p.LostSecret {
			c.t.Errorf("a retired secret is demanded: %+v, %v", p, err)
		}

		// A handover refuses the commands that would encrypt the S3 key with the third secret.
		_, err := c.Node(0).Service().Operations.BeginHandover(c.t.Context(), accounts.Caller{Operator: true}, "b", true)
		c.must(err)
		third := numberedSecret(3, cluster.NewSecret())
		restartWith(third, next, old)
		c.follow()
		c.wantRefusal("still in use", rehearsalWith(third))
		c.wantRefusal("still in use", rehearsalWith(third+"\n"+numberedSecret(2, cluster.NewSecret())))
		_, err = c.promote(rehearsalWith(third + "\n" + next))
		c.must(err)
		c.must(c.Node(0).Service().Operations.CancelHandover(c.t.Context(), accounts.Caller{Operator: true}, false))
	})
}

// misdirectedSource makes reports look like those for another cluster.
type misdirectedSource struct{ standby.Source }

func (s misdirectedSource) Report(ctx context.Context, p feed.Progress) error {
	p.Cluster += p.Cluster // so a report without an id is still accepted
	return s.Source.Report(ctx, p)
}

func TestSimReportNamesItsCluster(t *testing.T) {
	simulateStandby(t, 1, 0, func(c *standbyRig) {
		c.site.Options.Source = misdirectedSource{c.site.Source()}
		c.must(c.site.Start())
		c.wantProblem("another cluster")
		if all := c.Status(0).Followers; len(all) > 0 {
			c.t.Errorf("the cluster lists %+v", all)
		}
	})
}
