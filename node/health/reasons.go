package health

import (
	"fmt"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/internal/disk"
	"ringbin/node/shell"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// certificateWarning is how long before a certificate expires the health report warns about it.
// Tools that renew certificates automatically do so earlier.
const certificateWarning = 14 * 24 * time.Hour

// CertificateReasons returns health reasons for the TLS certificates of public ports. It reports
// those that have expired or expire soon, and those that could not be reloaded.
func CertificateReasons(statuses map[storage.NodeID]peer.Status, now time.Time) []Reason {
	var expiring, unread []string
	for _, st := range statuses {
		if st.CertificateExpires == 0 {
			continue
		}
		file := st.CertificateFile
		expires, verb := time.UnixMilli(st.CertificateExpires), "ends at"
		if !expires.After(now) {
			verb = "expired at"
		}
		until := expires.UTC().Format(time.RFC3339)
		if expires.Sub(now) < certificateWarning {
			expiring = append(expiring, fmt.Sprintf("%s: %s %s %s", st.Name, file, verb, until))
		}
		if st.CertificateFault != "" {
			unread = append(unread, fmt.Sprintf("%s: %s can't be used (%s), and the old certificate is valid until %s", st.Name, file, st.CertificateFault, until))
		}
	}
	var reasons []Reason
	for _, r := range []struct {
		code  string
		named []string
	}{{CodeCertificate, expiring}, {CodeCertFiles, unread}} {
		if len(r.named) > 0 {
			slices.Sort(r.named)
			reasons = append(reasons, Reason{Code: r.code, Count: int64(len(r.named)), Text: strings.Join(r.named, "; ")})
		}
	}
	return reasons
}

// AbuseReportReasons returns a health reason if any content that was reported for abuse awaits the operator's decision.
func AbuseReportReasons(open int64) []Reason {
	switch open {
	case 0:
		return nil
	case 1:
		return []Reason{{Code: CodeReports, Count: 1, Text: "1 reported item is waiting for your decision"}}
	}
	return []Reason{{Code: CodeReports, Count: open, Text: fmt.Sprintf("%d reported items are waiting for your decision", open)}}
}

// backupWithin is how old the last backup may be before health warns about it.
const backupWithin = 7 * 24 * time.Hour

// BackupReasons returns a health reason if the cluster has no recent backup. `last` is the zero value if it has none.
// `since` is when the cluster began to record its backups, or 0. All times are in Unix milliseconds.
func BackupReasons(since int64, last meta.Backup, now int64) []Reason {
	age := time.Duration(now-max(since, last.Date)) * time.Millisecond
	if since == 0 || age < backupWithin {
		return nil
	}
	days := int64(age / (24 * time.Hour))
	text := fmt.Sprintf("the last backup was finished %d days ago", days)
	if last.Target != "" {
		text += ", in " + last.Target
	}
	if last.Date == 0 {
		text = fmt.Sprintf("no backup has been recorded in %d days", days)
	}
	return []Reason{{Code: CodeBackup, Count: days, Text: text}}
}

// SmallestVolume returns the size of the smallest volume among the nodes that store content, or 0 if none is
// known. A node's drives count as one volume. The default quotas depend on it.
func SmallestVolume(statuses map[storage.NodeID]peer.Status) int64 {
	volume := int64(0)
	for _, st := range statuses {
		if total := st.ContentSpace(0).Total; !st.NoContent && total > 0 && (volume == 0 || total < volume) {
			volume = total
		}
	}
	return volume
}

// CountMissingLimits returns how many of the recommended quotas and request limits are not set. It also returns a
// message with the shell command that sets them to the defaults of a new cluster.
func CountMissingLimits(s meta.Settings, statuses map[storage.NodeID]peer.Status) (missing int64, text string) {
	if s.UnlimitedOK {
		return 0, ""
	}
	advised := meta.NewClusterSettings(SmallestVolume(statuses))
	anonymous := s.Paste69.Enabled && s.Paste69.AnonymousUploads
	var set strings.Builder
	for _, l := range []struct {
		name         string
		now, advised int64
		needed       bool
	}{
		{"anonymous_quota_bytes", s.AnonymousQuotaBytes, advised.AnonymousQuotaBytes, anonymous},
		{"anonymous_daily_bytes", s.AnonymousDailyBytes, advised.AnonymousDailyBytes, anonymous},
		{"free_quota_bytes", s.FreeQuotaBytes, advised.FreeQuotaBytes, s.QuotaBytes == 0},
		{"concurrent_requests_key", s.ConcurrentKey, advised.ConcurrentKey, true},
		{"concurrent_requests_ip", s.ConcurrentIP, advised.ConcurrentIP, true},
		{"rate_limit_ip_per_minute", s.RateIPPerMinute, advised.RateIPPerMinute, true},
	} {
		if l.now == 0 && l.needed {
			missing++
			fmt.Fprintf(&set, " %s=%d", l.name, l.advised)
		}
	}
	return missing, "some default limits of new clusters are not set: ringbin settings set" + set.String()
}

// LoopbackNetworks are the proxies that a node with the option behind-tls trusts by default. Any other network may
// have clients, which could choose their own address.
var LoopbackNetworks = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}

// forwarderKept is how long the health report warns about an untrusted proxy after that proxy's last request.
const forwarderKept = 10 * time.Minute

// Forwarder is a host that sent X-Forwarded-For and is no trusted proxy.
type Forwarder struct {
	Addr netip.Addr
	At   time.Time
}

// UntrustedProxyReasons returns a health reason if an untrusted proxy has recently forwarded a request.
// The argument `trusts` lists the proxies that the node trusts.
func UntrustedProxyReasons(f *Forwarder, trusts []netip.Prefix, now time.Time) []Reason {
	if f == nil || now.Sub(f.At) > forwarderKept {
		return nil
	}
	var trusted []string
	if !slices.Equal(trusts, LoopbackNetworks) {
		for _, p := range trusts {
			trusted = append(trusted, p.String())
		}
	}
	trusted = append(trusted, netip.PrefixFrom(f.Addr, f.Addr.BitLen()).String())
	return []Reason{{Code: CodeProxy, Count: 1, Text: fmt.Sprintf(
		"%s sends X-Forwarded-For but is not a trusted proxy, so all its clients share one address and one rate limit; if it is your proxy: --trusted-proxies %s",
		f.Addr, strings.Join(trusted, ","))}}
}

// othersRead is the permission bit with which any user can read a file.
const othersRead = 0o004

// OpenSecret is a file with a secret that every user of this machine can read.
type OpenSecret struct {
	File string
	Mend string // the shell command that removes their read permission
}

// WorldReadableSecrets returns those of the given secret files that every user can read. The
// files may be mounted read-only, so a node only reports them and does not change their
// modes.
func WorldReadableSecrets(files ...string) []OpenSecret {
	if runtime.GOOS == "windows" {
		return nil // permission bits mean nothing there
	}
	slices.Sort(files)
	var open []OpenSecret
	for _, file := range slices.Compact(files) {
		if st, err := os.Stat(file); file != "" && err == nil && st.Mode().Perm()&othersRead != 0 {
			open = append(open, OpenSecret{file, chmodCommand(file, st)})
		}
	}
	return open
}

// chmodCommand returns the shell command after which only this process's user can read a
// file. If another user owns the file, the command also changes the owner.
func chmodCommand(file string, st os.FileInfo) string {
	command, uid := "chmod 600 "+shell.Quote(file), os.Getuid()
	if owner, known := disk.FileOwner(st); known && owner != uid && uid != 0 {
		return fmt.Sprintf("chown %d %s && %s", uid, shell.Quote(file), command)
	}
	return command
}

// ExposedSecretReasons returns a health reason if other users can read any secret files.
func ExposedSecretReasons(open []OpenSecret) []Reason {
	if len(open) == 0 {
		return nil
	}
	commands := make([]string, len(open))
	for i, s := range open {
		commands[i] = s.Mend
	}
	return []Reason{{
		Code: CodeSecretOpen, Count: int64(len(open)),
		Text: "every user of this machine can read secrets of this node; run: " + strings.Join(commands, " && "),
	}}
}
