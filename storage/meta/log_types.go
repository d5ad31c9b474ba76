package meta

import "reflect"

// commandType is the first byte of a command in the log. Types are only added. A number is
// never used for another command.
type commandType uint8

// specs describes every command that this program supports, indexed by the command's type byte. A refusal stores
// the command's name in the hashed state, so the name never changes, even if the Go type is renamed.
var specs = index(
	define(1, "Tick", (*tx).tick),
	define(2, "CreateAccount", (*tx).createAccount),
	define(3, "UpdateAccount", (*tx).updateAccount),
	define(4, "Deposit", (*tx).deposit),
	define(5, "CreateKey", (*tx).createKey),
	define(6, "RevokeKey", (*tx).revokeKey),
	define(7, "TouchKeys", (*tx).touchKeys),
	define(8, "CommitUpload", (*tx).commitUpload),
	define(9, "Extend", (*tx).extend),
	define(10, "DeleteReference", (*tx).deleteReference),
	define(11, "BlockContent", (*tx).blockContent),
	define(12, "Sweep", (*tx).sweep),
	define(13, "PutNode", (*tx).putNode),
	define(14, "RemoveNode", (*tx).removeNode),
	define(15, "SetRing", (*tx).setRing),
	define(16, "RingSynced", (*tx).recordRingSynced),
	define(17, "AbortRing", (*tx).abortRing),
	define(18, "SetSettings", (*tx).setSettings),

	define(19, "PartitionsSynced", (*tx).recordPartitionsSynced),
	define(20, "HoldRing", (*tx).holdRing),
	define(21, "DrainNode", (*tx).drainNode),
	define(22, "ReplaceNode", (*tx).replaceNode),
	define(25, "Condemn", (*tx).condemn),
	define(26, "DropCondemned", (*tx).dropCondemned),
	define(30, "NewEpoch", (*tx).newEpoch),
	define(31, "RaiseLevel", (*tx).raiseLevel),
	define(32, "FenceEpoch", (*tx).fenceEpoch).fromLevel(Level4),

	define(40, "CreatePaste", (*tx).createPaste),
	define(41, "DeletePaste", (*tx).deletePaste),
	define(42, "SetPasteExpiry", (*tx).setPasteExpiry),
	define(43, "CreateLink", (*tx).createLink),
	define(44, "DeleteLink", (*tx).deleteLink),
	define(45, "SetLinkExpiry", (*tx).setLinkExpiry),
	define(46, "AddCounts", (*tx).addCounts),
	define(47, "SetSalt", (*tx).setSalt),
	define(48, "RequestKey", (*tx).requestKey),
	define(49, "RedeemToken", (*tx).redeemToken),
	define(50, "OpenKey", (*tx).openKey),

	define(60, "SetMasterKey", (*tx).setMasterKey),
	define(61, "CreateAccessKey", (*tx).createAccessKey),
	define(62, "UpdateAccessKey", (*tx).updateAccessKey),
	define(63, "DeleteAccessKey", (*tx).deleteAccessKey),
	define(64, "CreateBin", (*tx).createBin),
	define(65, "UpdateBin", (*tx).updateBin),
	define(66, "DeleteBin", (*tx).deleteBin),
	define(67, "SetBinPrivacy", (*tx).setBinPrivacy),
	define(68, "RenameBin", (*tx).renameBin),
	define(69, "ClearVersions", (*tx).clearVersions),
	define(70, "CreateCollection", (*tx).createCollection),
	define(71, "RenameCollection", (*tx).renameCollection),
	define(72, "DeleteCollection", (*tx).deleteCollection),
	define(73, "AttachSchema", (*tx).attachSchema),
	define(74, "CreateSchemaDoc", (*tx).createSchemaDoc),
	define(75, "UpdateSchemaDoc", (*tx).updateSchemaDoc),
	define(76, "ReserveRequests", (*tx).reserveRequests),

	define(80, "CreateNote", (*tx).createNote),
	define(81, "EditNote", (*tx).editNote),
	define(82, "DeleteNote", (*tx).deleteNote),
	define(83, "BurnNote", (*tx).burnNote),
	define(84, "ResealNote", (*tx).resealNote),
	define(85, "CreateToken", (*tx).createToken),
	define(86, "UpdateToken", (*tx).updateToken),
	define(87, "RevokeToken", (*tx).revokeToken),
	define(88, "OpenSession", (*tx).openSession),
	define(89, "CloseSession", (*tx).closeSession),
	define(90, "RenameKey", (*tx).renameKey).fromLevel(Level2),

	define(100, "BlockTarget", (*tx).blockDestination).fromLevel(Level2),
	define(101, "AddReport", (*tx).addReport).fromLevel(Level2),
	define(102, "DismissReports", (*tx).dismissReports).fromLevel(Level2),

	define(110, "CreateBucket", (*tx).createBucket).fromLevel(Level2),
	define(111, "DeleteBucket", (*tx).deleteBucket).fromLevel(Level2),
	define(112, "PutObject", (*tx).putObject).fromLevel(Level2),
	define(113, "CopyObject", (*tx).copyObject).fromLevel(Level2),
	define(114, "DeleteObjects", (*tx).deleteObjects).fromLevel(Level2),
	define(115, "BeginUpload", (*tx).beginUpload).fromLevel(Level2),
	define(116, "PutPart", (*tx).putPart).fromLevel(Level2),
	define(117, "DropParts", (*tx).dropParts).fromLevel(Level2),
	define(118, "CompleteUpload", (*tx).completeUpload).fromLevel(Level2),
	define(119, "AbortUpload", (*tx).abortUpload).fromLevel(Level2),
	define(120, "CreateS3Key", (*tx).createS3Key).fromLevel(Level2),
	define(121, "ResealS3Key", (*tx).resealS3Key).fromLevel(Level2),
	define(122, "UpdateBucket", (*tx).updateBucket).fromLevel(Level2),
	define(123, "ExpireObjects", (*tx).expireObjects).fromLevel(Level2),
	define(124, "SetBucketText", (*tx).setBucketText).fromLevel(Level3),
	define(125, "UpdateObject", (*tx).updateObject).fromLevel(Level3),
	define(126, "UpdateLink", (*tx).updateLink).fromLevel(Level3),

	define(145, "SetEventTarget", (*tx).setWebhook).fromLevel(Level3),
	define(146, "RemoveEventTarget", (*tx).removeWebhook).fromLevel(Level3),
	define(147, "PassEvents", (*tx).passEvents).fromLevel(Level3),
	define(148, "ResumeEvents", (*tx).resumeEvents).fromLevel(Level4),

	define(150, "RecordActivity", (*tx).recordActivity).fromLevel(Level3),
	define(151, "ObserveCluster", (*tx).observeCluster).fromLevel(Level3),

	define(175, "AdmitIdentity", (*tx).admitIdentity).fromLevel(Level3),
	define(176, "BarIdentity", (*tx).barIdentity).fromLevel(Level3),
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
