package manual

import (
	"testing"
)

const standbyPage = "docs/operate/standby.md"

// TestStandbyOnMachines types the page with the packaged services, up to the old primary following the new one.
func TestStandbyOnMachines(t *testing.T) {
	needMachines(t, "openssl")
	all := startInstalledMachines(t, hosts[:2])
	for _, m := range all {
		m.must(`cd /etc/ringbin
			openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -noenc -subj /CN=x -addext subjectAltName=DNS:` + m.name + ` -keyout key.pem -out cert.pem
			chown ringbin: key.pem
			sed -i '/^http/d; s/^# \(http\|tls-\)/\1/' ringbin.toml`)
	}
	all[0].must("systemctl start ringbin; ringbin init")
	typePagesWithCopies(t, all, standbyPage)
	all[1].eventually("ringbin cluster status | grep 'standby a reaches'")
}
