// A module of its own, so that its libraries do not decide which versions ringbin is built with.
module ringbin/rules

go 1.26.6

require (
	golang.org/x/exp v0.0.0-20261211212107-2c960c75c82f
	golang.org/x/tools v0.54.0
)
