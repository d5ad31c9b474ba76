// Package suites compares ringbin's S3 API with other implementations. "make suites" calls run.sh, which starts the
// servers in an isolated network namespace and then runs the public test suites, the real clients in the folder
// clients, the imports from real servers in the folder imports, and this package's differential test.
package suites
