package meta

import "reflect"

// commandType is the first byte of a command in the log. Types are only added. A number is
// never used for another command.
type commandType uint8

// specs describes every command that this program supports, indexed by the command's type byte.
var specs = index(
	define(1, (*tx).tick),
	define(2, (*tx).createAccount),
	define(3, (*tx).updateAccount),
	define(4, (*tx).deposit),
	define(5, (*tx).createKey),
	define(6, (*tx).revokeKey),
	define(7, (*tx).touchKeys),
	define(8, (*tx).commitUpload),
	define(9, (*tx).extend),
	define(10, (*tx).deleteReference),
	define(11, (*tx).blockContent),
	define(12, (*tx).sweep),
	define(13, (*tx).putNode),
	define(14, (*tx).removeNode),
	define(15, (*tx).setRing),
	define(16, (*tx).ringSynced),
	define(17, (*tx).abortRing),
	define(18, (*tx).setSettings),

	define(19, (*tx).partitionsSynced),
	define(20, (*tx).holdRing),
	define(21, (*tx).drainNode),
	define(22, (*tx).replaceNode),
	define(25, (*tx).condemn),
	define(26, (*tx).dropCondemned),
	define(30, (*tx).newEpoch),
	define(31, (*tx).raiseLevel),

	define(40, (*tx).createPaste),
	define(41, (*tx).deletePaste),
	define(42, (*tx).setPasteExpiry),
	define(43, (*tx).createLink),
	define(44, (*tx).deleteLink),
	define(45, (*tx).setLinkExpiry),
	define(46, (*tx).addCounts),
	define(47, (*tx).setSalt),
	define(48, (*tx).requestKey),
	define(49, (*tx).redeemToken),
	define(50, (*tx).openKey),

	define(60, (*tx).setMasterKey),
	define(61, (*tx).createAccessKey),
	define(62, (*tx).updateAccessKey),
	define(63, (*tx).deleteAccessKey),
	define(64, (*tx).createBin),
	define(65, (*tx).updateBin),
	define(66, (*tx).deleteBin),
	define(67, (*tx).setBinPrivacy),
	define(68, (*tx).renameBin),
	define(69, (*tx).clearVersions),
	define(70, (*tx).createCollection),
	define(71, (*tx).renameCollection),
	define(72, (*tx).deleteCollection),
	define(73, (*tx).attachSchema),
	define(74, (*tx).createSchemaDoc),
	define(75, (*tx).updateSchemaDoc),
	define(76, (*tx).reserveRequests),

	define(80, (*tx).createNote),
	define(81, (*tx).editNote),
	define(82, (*tx).deleteNote),
	define(83, (*tx).burnNote),
	define(84, (*tx).resealNote),
	define(85, (*tx).createToken),
	define(86, (*tx).updateToken),
	define(87, (*tx).revokeToken),
	define(88, (*tx).openSession),
	define(89, (*tx).closeSession),
	define(90, (*tx).renameKey).from(LevelBuckets),

	define(100, (*tx).blockTarget).from(LevelBuckets),
	define(101, (*tx).addReport).from(LevelBuckets),
	define(102, (*tx).dismissReports).from(LevelBuckets),

	define(110, (*tx).createBucket).from(LevelBuckets),
	define(111, (*tx).deleteBucket).from(LevelBuckets),
	define(112, (*tx).putObject).from(LevelBuckets),
	define(113, (*tx).copyObject).from(LevelBuckets),
	define(114, (*tx).deleteObjects).from(LevelBuckets),
	define(115, (*tx).beginUpload).from(LevelBuckets),
	define(116, (*tx).putPart).from(LevelBuckets),
	define(117, (*tx).dropParts).from(LevelBuckets),
	define(118, (*tx).completeUpload).from(LevelBuckets),
	define(119, (*tx).abortUpload).from(LevelBuckets),
	define(120, (*tx).createS3Key).from(LevelBuckets),
	define(121, (*tx).resealS3Key).from(LevelBuckets),
	define(122, (*tx).updateBucket).from(LevelBuckets),
	define(123, (*tx).expireObjects).from(LevelBuckets),
	define(124, (*tx).setBucketText).from(LevelDates),
	define(125, (*tx).updateObject).from(LevelDates),
	define(126, (*tx).updateLink).from(LevelDates),

	define(145, (*tx).setEventTarget).from(LevelDates),
	define(146, (*tx).removeEventTarget).from(LevelDates),
	define(147, (*tx).passEvents).from(LevelDates),

	define(150, (*tx).recordActivity).from(LevelDates),
	define(151, (*tx).observeCluster).from(LevelDates),

	define(175, (*tx).admitIdentity).from(LevelDates),
	define(176, (*tx).barIdentity).from(LevelDates),
)

// byCommand maps the Go type of each command to its spec.
var byCommand = func() map[reflect.Type]*spec {
	m := map[reflect.Type]*spec{}
	for _, s := range specs {
		if s != nil {
			m[s.command] = s
		}
	}
	return m
}()

func index(all ...*spec) (known [256]*spec) {
	for _, s := range all {
		if known[s.typ] != nil {
			panic("two commands have one type") // happens at package initialization, so any test catches it
		}
		known[s.typ] = s
	}
	return known
}

// specOf returns the spec of a command that this package defines, or nil.
func specOf(c Command) *spec { return byCommand[reflect.TypeOf(c)] }
