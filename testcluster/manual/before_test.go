package manual

// before has, for some pages, what its readers have done or seen already. It is written as pages are:
// the output gives things the ids that they have on the page.
var before = map[string]string{
	"docs/operate/security.md": `
    $ OLD=$(ringbin key create --account $ACCOUNT --name laptop)
    $ ringbin key create --name ci --key "$OLD"
`,
	clientsPage: `
    $ curl -sS -X POST -H "X-Master-Key: $KEY" -H 'X-Collection-Name: scores' http://127.0.0.1:8080/v3/c
    {"record":"01a224d25f32662779422400", ...}
    $ COLLECTION=01a224d25f32662779422400
`,
	"docs/operate/takedowns.md": `
    $ curl -sS -H "Authorization: Bearer $P69" -d url=https://evil.example/login http://127.0.0.1:8080/u
    {"success":true,"data":{"id":"fp7CSh", ...}, ...}
    $ curl -sS -H "Authorization: Bearer $P69" -d url=https://bank.example/ http://127.0.0.1:8080/u
    {"success":true,"data":{"id":"kq4Rw9", ...}, ...}
    $ curl -sS -o report.html -d link=/u/kq4Rw9 --data-urlencode "reason=asks for my bank's password" http://127.0.0.1:8080/report
`,

	// There is a store with a certificate that all machines trust. The placeholders of the page are its key.
	"docs/operate/backup.md": `
    # on your computer
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -noenc -subj /CN=s3.example \
        -addext subjectAltName=DNS:s3.example -keyout store.key -out /srv/shared/store.pem
    ringbin serve --data-dir store --http 0.0.0.0:443 --tls-cert /srv/shared/store.pem --tls-key store.key \
        --free-floor-bytes=-1 --ballast-bytes=0 >store.log 2>&1 &
    until curl -fs http://127.0.0.1:8083/readyz; do sleep 1; done
    store() { ringbin "$@" --url http://127.0.0.1:8083 --cluster-secret-file store/cluster.secret; }
    echo SECRET-ACCESS-KEY >store.secret
    store key create --account $(store account create --email store@example.com --name Store) \
        --api s3 --name backup --access-key ACCESS-KEY-ID --secret-file store.secret

The founders find it.

    # on each machine
    echo 10.0.0.9 s3.example >>/etc/hosts
    mkdir -p /etc/ssl/certs && cp /srv/shared/store.pem /etc/ssl/certs/

So does the machine that restores.

    # on d.example
    echo 10.0.0.9 s3.example >>/etc/hosts
    mkdir -p /etc/ssl/certs && cp /srv/shared/store.pem /etc/ssl/certs/
`,

	// Two machines are known to the others, and one has died.
	"docs/operate/membership.md": `
    # on each machine
    printf '10.0.0.5 e.example\n10.0.0.6 f.example\n' >>/etc/hosts
    sed -i 's/10.0.0.3 }/10.0.0.3, 10.0.0.5, 10.0.0.6 }/' /etc/ringbin/firewall.nft
    nft -f /etc/ringbin/firewall.nft

One dies.

    # on c.example
    systemctl stop ringbin
`,

	"docs/operate/troubleshooting.md": `
    # on b.example
    systemctl stop ringbin

Another one, too.

    # on f.example
    systemctl stop ringbin
`,
}
