package main

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"ringbin/api/s3"
	"ringbin/cmd/internal/bench"
)

// The manual describes the settings in this file.

// newS3 returns random credentials, in the only form that Garage accepts, for servers at the addresses.
func newS3(addrs ...string) bench.S3 {
	s := bench.S3{Region: s3.Region, AccessKey: "GK" + randomHex(12), Secret: randomHex(32)}
	for _, a := range addrs {
		s.URLs = append(s.URLs, "http://"+a)
	}
	return s
}

func randomHex(bytes int) string {
	b := make([]byte, bytes)
	_, _ = rand.Read(b) // never fails
	return hex.EncodeToString(b)
}

// isolatedHost is a second address of the loopback device in isolate.sh. In a container, MinIO refuses peers at 127.0.0.1.
const isolatedHost = "192.0.2.1"

// startMinIO starts one server, or a cluster with one drive for each.
func startMinIO(ctx context.Context, s *bench.Servers, o *bench.Options) error {
	addrs, err := bench.FreeAddresses(ctx, o.Nodes)
	if err != nil {
		return err
	}
	if o.Nodes > 1 {
		for i := range addrs {
			addrs[i] = strings.Replace(addrs[i], "127.0.0.1", isolatedHost, 1)
		}
	}

	o.S3 = newS3(addrs...)
	env := []string{
		"MINIO_ROOT_USER=" + o.S3.AccessKey, "MINIO_ROOT_PASSWORD=" + o.S3.Secret,
		"MINIO_UPDATE=off", "MINIO_CALLHOME_ENABLE=off", "MINIO_BROWSER=off",
	}

	drives := []string{nodeDir(s, 0)}
	if o.Nodes > 1 {
		drives = nil
		for i, url := range o.S3.URLs {
			drives = append(drives, url+nodeDir(s, i))
		}
	}

	for i, addr := range addrs {
		args := append([]string{o.Program, "server", "--address", addr}, drives...)
		if err := s.Start(ctx, "minio "+strconv.Itoa(i+1), env, args...); err != nil {
			return err
		}
	}
	return s.WaitFor(ctx, "MinIO", bench.Responds(o.S3.URLs[0]+"/minio/health/cluster"))
}

// weedServer is the HTTP and the gRPC address of a SeaweedFS server.
type weedServer []string

func port(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }

// String returns the address in the form that other SeaweedFS servers take.
func (w weedServer) String() string { return w[0] + "." + port(w[1]) }

func startSeaweedFS(ctx context.Context, s *bench.Servers, o *bench.Options) error {
	addrs, err := bench.FreeAddresses(ctx, 2*(o.Nodes+3))
	if err != nil {
		return err
	}
	server := func(i int) weedServer { return addrs[2*i : 2*i+2] }
	master := server(o.Nodes)
	filer := server(o.Nodes + 1)
	gateway := server(o.Nodes + 2)
	o.S3 = newS3(gateway[0])

	// start starts the server NAME or NAME-NUMBER. In flags, DIR stands for its directory on a node.
	start := func(name string, node int, at weedServer, flags ...string) error {
		dir := filepath.Join(nodeDir(s, node), name)
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}

		role, _, _ := strings.Cut(name, "-")
		args := []string{o.Program, role, "-ip.bind=127.0.0.1", "-port=" + port(at[0]), "-port.grpc=" + port(at[1])}
		for _, f := range flags {
			args = append(args, strings.Replace(f, "=DIR", "="+dir, 1))
		}
		env := []string{"AWS_ACCESS_KEY_ID=" + o.S3.AccessKey, "AWS_SECRET_ACCESS_KEY=" + o.S3.Secret}
		return s.Start(ctx, name, env, args...)
	}

	const ip = "-ip=127.0.0.1"
	// A single master elects itself after its election timeout.
	if err := start("master", 0, master, ip, "-mdir=DIR", "-telemetry=false", "-volumeSizeLimitMB=1024", "-electionTimeout=1s"); err != nil {
		return err
	}

	for i := range o.Nodes {
		if err := start("volume-"+strconv.Itoa(i+1), i, server(i), ip, "-dir=DIR", "-mserver="+master.String(), "-max=100", "-minFreeSpace=0"); err != nil {
			return err
		}
	}
	if err := s.WaitFor(ctx, "the volume servers", bench.Responds("http://"+master[0]+"/dir/assign?replication=002")); err != nil {
		return err
	}

	err = start("filer", 0, filer, ip, "-defaultStoreDir=DIR", "-localSocket=DIR/socket", "-master="+master.String(), "-defaultReplicaPlacement=002")
	if err != nil {
		return err
	}
	err = s.WaitFor(ctx, "the filer", func(ctx context.Context) error {
		out, err := command(ctx, bench.Environment(s.Dir), "fs.configure -locationPrefix=/buckets/ -replication=002 -fsync -apply\n",
			o.Program, "shell", "-master="+master.String(), "-filer="+filer.String())
		if err != nil {
			return err
		}
		if !strings.Contains(out, `"fsync"`) {
			return fmt.Errorf("fs.configure did not turn on fsync: %s", out)
		}
		return nil
	})
	if err != nil {
		return err
	}

	return start("s3", 0, gateway, "-localSocket=DIR/socket", "-filer="+filer.String(), "-port.iceberg=0")
}

const garageConfig = `metadata_dir = %q
data_dir = %q
db_engine = "lmdb"
replication_factor = 3
metadata_fsync = true
data_fsync = true
rpc_bind_addr = %q
rpc_public_addr = %[3]q
rpc_secret = %q
[s3_api]
s3_region = %q
api_bind_addr = %q
`

func startGarage(ctx context.Context, s *bench.Servers, o *bench.Options) error {
	addrs, err := bench.FreeAddresses(ctx, 2*o.Nodes)
	if err != nil {
		return err
	}
	o.S3 = newS3(addrs[:o.Nodes]...)

	secret := randomHex(32)
	envs := make([][]string, o.Nodes)
	for i := range envs {
		name := "n" + strconv.Itoa(i+1)
		dir := nodeDir(s, i)
		config := fmt.Sprintf(garageConfig, dir+"/meta", dir+"/data", addrs[o.Nodes+i], secret, o.S3.Region, addrs[i])
		if err := os.WriteFile(dir+".toml", []byte(config), 0o600); err != nil {
			return err
		}

		envs[i] = []string{"GARAGE_CONFIG_FILE=" + dir + ".toml", "RUST_LOG=warn"}
		if err := s.Start(ctx, name, envs[i], o.Program, "server"); err != nil {
			return err
		}
	}

	// call repeats a command on a node until it succeeds, because the nodes start and connect in the background.
	call := func(node int, args ...string) (out string, err error) {
		err = s.WaitFor(ctx, "garage "+args[0], func(ctx context.Context) (err error) {
			env := append(bench.Environment(s.Dir), envs[node]...)
			out, err = command(ctx, env, "", append([]string{o.Program}, args...)...)
			return err
		})
		return out, err
	}

	var steps [][]string
	var peers []string // quoted
	for i := range envs {
		address, err := call(i, "node", "id", "--quiet")
		if err != nil {
			return err
		}
		if i > 0 {
			steps = append(steps, []string{"node", "connect", address})
		}
		peers = append(peers, strconv.Quote(address))
		id, _, _ := strings.Cut(address, "@")
		steps = append(steps, []string{"layout", "assign", "--zone", "z" + strconv.Itoa(i), "--capacity", "100G", id})
	}
	steps = append(steps,
		[]string{"layout", "apply", "--version", "1"},
		[]string{"key", "import", "--yes", o.S3.AccessKey, o.S3.Secret},
		[]string{"key", "allow", "--create-bucket", o.S3.AccessKey},
	)

	for _, step := range steps {
		if _, err := call(0, step...); err != nil {
			return err
		}
	}
	return saveGaragePeers(s, peers)
}

// saveGaragePeers lets the nodes find each other after a restart. They save their peers only once a minute.
func saveGaragePeers(s *bench.Servers, quoted []string) error {
	line := "bootstrap_peers = [" + strings.Join(quoted, ", ") + "]\n"
	for i := range quoted {
		file := nodeDir(s, i) + ".toml"
		config, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		if err := os.WriteFile(file, append([]byte(line), config...), 0o600); err != nil {
			return err
		}
	}
	return nil
}
