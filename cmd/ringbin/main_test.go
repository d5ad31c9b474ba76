package main

import "context"

// run runs a command in the test's process, without a watchdog.
func run(s streams, args []string) int { return execute(context.Background(), s, args) }
