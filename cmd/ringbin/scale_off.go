//go:build !soak

package main

import "ringbin/node"

// scaleDown changes nothing here. It takes effect only in a program built with the tag "soak".
func scaleDown(*node.Config) error { return nil }
