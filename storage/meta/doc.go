// Package meta is the replicated metadata, as a state machine that Raft drives:
// S3 buckets and objects, accounts, keys, references, pastes, notes, short links and their
// counters, bins, the ledger, the settings, the list of members, and the ring, which assigns
// content to nodes.
//
// The HTTP APIs use this package's record types and constants, but never [FSM]: they read and
// change the state through the services of a node. Times in records are in Unix milliseconds.
//
// The state is a Pebble database. Each entry of the Raft log is an envelope of commands
// ([table.EncodeEntry], [EncodeCommand]). [FSM.ApplyBatch] applies a batch of entries in one database
// batch, which also contains the applied index. So after a crash the Raft log is
// replayed from exactly where the state ends. The batch is not synced, because the Raft
// log is the durable copy.
//
// Apply is a pure function of state, command and the times in its entry, see package clock.
// This package reads no clock, draws no random numbers, and does no I/O except to its
// database. It does not even know which node it runs on. Ids, hashes and requested
// times come in the command. Everything that depends on state, such as prices, expiry
// and limits, is computed here, with the same result on every node.
//
// A command that is not allowed is refused. A refusal is a result and not an
// error, and changes nothing. A command that cannot be read (an unknown type, a
// wrong checksum) halts this node. If the node skipped it, its state would differ
// from the others'.
//
// Members of different versions apply the same log. Before you add a command or a
// field, or change a default, or what Apply stores or decides, read [Level]. Each such
// change gets a level, and takes effect only when every member knows that level.
//
// No node works below [LevelFloor], but Apply keeps the rules of all levels, because stored logs need them. Unapplied
// entries, the archive of the Raft log, continuous backups and standbys can begin at any level, and must replay to the
// same state hash. That is the reason for each comparison with a level up to the floor, and for each requiredLevel method
// and minimum level that names one. The texts of refusals are stored, and so stay too. Records that were written at
// those levels are never rewritten, so the comment of a field says from which level on it is set.
package meta
