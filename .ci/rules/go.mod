// A module of its own, so that its libraries do not decide which versions ringbin is built with.
module ringbin/rules

go 1.26.6

require golang.org/x/tools v0.54.0
