// Package files has the commands with which users store and fetch content: put, get, ls, stat, extend, rm, undo, cid,
// paste and shorten.
package files
