// Package postfix tests real ringbin processes against Debian's Postfix and Cyrus SASL, which refuse what a mock
// accepts. "make try-postfix" runs it as root, in a network that has only loopback.
package postfix
