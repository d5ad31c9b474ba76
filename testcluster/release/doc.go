// Package release tests this version against released versions. Its tests open data that a released
// program wrote, and upgrade clusters of the last release and of one below the floor.
//
// The data is in testdata, one folder per release. A folder also has the dialogues that created the
// data (fill*, source and source-late) and the dialogues that check the data as clients see it (all others).
// Since 1.2.0, its subfolder cluster has the same for three nodes with coded content.
// Since 1.3.0, sites has a primary with its standby and continuous backups, and transfer has a node with an
// archived log and an unfinished transfer of a bucket.
// The subfolder killed has three nodes that were killed under load. Every release has it.
// Package dialogue describes their format. "make fixtures RELEASE=..." writes the data.
// A file is never changed after the version that wrote it is released.
package release
