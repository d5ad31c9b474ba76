package manual

import (
	"testing"

	"ringbin/testcluster/processes"
)

const standbyPage = "docs/operate/standby.md"

// TestStandbyOnMachines types the page with the packaged services, up to the old primary following the new one.
func TestStandbyOnMachines(t *testing.T) {
	needMachines(t, "openssl")
	all := startMachines(t, processes.Build(t), hosts[:2])
	for _, m := range all {
		m.must(`/usr/share/ringbin/setup.sh; cd /etc/ringbin
			printf '10.0.0.1 a.example\n10.0.0.2 b.example\n' >>/etc/hosts
			openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -noenc -subj /CN=x -addext subjectAltName=DNS:` + m.name + ` -keyout key.pem -out cert.pem
			chown ringbin: key.pem
			sed -i '/^http/d; s/^# \(http\|tls-\)/\1/' ringbin.toml`)
	}
	all[0].must("systemctl start ringbin; ringbin init")
	for _, b := range blocks(t, standbyPage) {
		for _, m := range all { // for scp
			m.must(`mkdir -p /srv/shared/from/` + m.name + `/etc && cp -r /etc/ringbin "$_"`)
		}
		if machineComment.MatchString(b.text) {
			typePage(t, standbyPage, all, func(text string) bool { return text == b.text })
		}
	}
	all[1].eventually("ringbin cluster status | grep 'standby a reaches'")
}
