//go:build !unix

package httpserver

// DescriptorLimit returns an assumed limit of open files and connections, on systems other than Unix.
func DescriptorLimit() int { return descriptorsMax }
