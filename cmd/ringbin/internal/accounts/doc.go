// Package accounts has the commands for accounts and what they own or may access: account, group, balance, login, logout,
// key, bucket, explain and s3.
package accounts
