package main

// The last release. Programs that use its covered Go names must still compile.
const (
	releaseVersion = "1.4.0"
	releaseCommit  = "f1a9cef9"
)
