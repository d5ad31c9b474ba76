// Package table keeps records in the tables of a Pebble database. It is the engine below the
// replicated metadata, and knows nothing of accounts, pastes or prices.
//
//   - A [Tx] is the state while a batch of log entries is applied. [Tx.RunWithRollback] runs a
//     command, and rolls back its writes if it fails.
//   - A [Reader] is any state that can be read. So the same read-only code serves log commands and
//     requests alike.
//   - A [Table] declares where records of one type are, and the rows by which they are found.
//   - A [DB] is the database with its directory, snapshots and hashes.
//
// A failed read or a refused command aborts the function that was passed to [Try]. So the rules of
// the metadata need no error handling.
package table
