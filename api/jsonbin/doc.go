// Package jsonbin is the JSONBin v3 API: bins with versions, collections, schema
// docs and access keys under /v3. A handler reads credentials and parameters, calls
// package node, and renders the result.
//
// A client gets back each token of a record exactly as it was written. Records are therefore never
// decoded: package rawjson works on the JSON text, and the packages jsonpath and schema build on it.
package jsonbin
