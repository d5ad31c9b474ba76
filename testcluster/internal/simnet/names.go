package simnet

import (
	"context"
	"fmt"
	"net"
)

// IP returns the IP address of a machine. It is a loopback address, because nodes
// serve without TLS on loopback only.
func IP(machine int) string { return fmt.Sprintf("127.0.%d.1", machine+1) }

// HostName returns the host name of a machine.
func HostName(machine int) string { return fmt.Sprintf("n%d.sim", machine) }

// machineByHostName returns the number of the machine whose host name is name.
func machineByHostName(name string) (machine int, ok bool) {
	_, err := fmt.Sscanf(name, "n%d.sim", &machine)
	return machine, err == nil && HostName(machine) == name
}

// LookupHost resolves the host names of simulated machines. A node uses it instead of DNS if its
// network has this method.
func (*Host) LookupHost(_ context.Context, name string) ([]string, error) {
	machine, ok := machineByHostName(name)
	if !ok {
		return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
	}
	return []string{IP(machine)}, nil
}
