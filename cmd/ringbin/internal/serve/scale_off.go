//go:build !soak

package serve

import "ringbin/node"

// scaleDownForSoak changes nothing here. It takes effect only in a program built with the tag "soak".
func scaleDownForSoak(*node.Config) error { return nil }
