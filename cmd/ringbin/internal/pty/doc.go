// Package pty gives the tests of commands a terminal. It supports only Linux.
package pty
