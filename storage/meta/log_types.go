package meta

import "reflect"

// commandType is the first byte of a command in the log. Types are only added. A number is
// never used for another command.
type commandType uint8

// specs describes every command that this program supports, indexed by the command's type byte. A refusal stores
// the command's name in the hashed state, so the name never changes, even if the Go type is renamed.
//
// An anonymous caller may send only the commands that declare allowAnonymous.
var specs = indexSpecsByType(
	defineCommand(1, "Tick", (*tx).tick),
	defineCommand(2, "CreateAccount", (*tx).createAccount),
	defineCommand(3, "UpdateAccount", (*tx).updateAccount),
	defineCommand(4, "Deposit", (*tx).deposit),
	defineCommand(5, "CreateKey", (*tx).createKey),
	defineCommand(6, "RevokeKey", (*tx).revokeKey),
	defineCommand(7, "TouchKeys", (*tx).touchKeys),
	defineCommand(8, "CommitUpload", (*tx).commitUpload),
	defineCommand(9, "Extend", (*tx).extend),
	defineCommand(10, "DeleteReference", (*tx).deleteReference),
	defineCommand(11, "BlockContent", (*tx).blockContent),
	defineCommand(12, "Sweep", (*tx).sweep),
	defineCommand(13, "PutNode", (*tx).putNode),
	defineCommand(14, "RemoveNode", (*tx).removeNode),
	defineCommand(15, "SetRing", (*tx).setRing),
	defineCommand(16, "RingSynced", (*tx).recordRingSynced),
	defineCommand(17, "AbortRing", (*tx).abortRing),
	defineCommand(18, "SetSettings", (*tx).setSettings),

	defineCommand(19, "PartitionsSynced", (*tx).recordPartitionsSynced),
	defineCommand(20, "HoldRing", (*tx).holdRing),
	defineCommand(21, "DrainNode", (*tx).drainNode),
	defineCommand(22, "ReplaceNode", (*tx).replaceNode),
	defineCommand(25, "Condemn", (*tx).condemn),
	defineCommand(26, "DropCondemned", (*tx).dropCondemned),
	defineCommand(27, "CondemnEarly", (*tx).condemnEarly).withMinLevel(Level5),
	defineCommand(28, "SetForm", (*tx).setForm).withMinLevel(Level5),
	defineCommand(30, "NewEpoch", (*tx).newEpoch),
	defineCommand(31, "RaiseLevel", (*tx).raiseLevel),
	defineCommand(32, "FenceEpoch", (*tx).fenceEpoch).withMinLevel(Level4),
	defineCommand(33, "InitCluster", (*tx).initCluster).withMinLevel(Level5),

	defineCommand(40, "CreatePaste", (*tx).createPaste).allowAnonymous(),
	defineCommand(41, "DeletePaste", (*tx).deletePaste).allowAnonymous(),
	defineCommand(42, "SetPasteExpiry", (*tx).setPasteExpiry).allowAnonymous(),
	defineCommand(43, "CreateLink", (*tx).createLink),
	defineCommand(44, "DeleteLink", (*tx).deleteLink).allowAnonymous(),
	defineCommand(45, "SetLinkExpiry", (*tx).setLinkExpiry).allowAnonymous(),
	defineCommand(46, "AddCounts", (*tx).addCounts),
	defineCommand(47, "SetSalt", (*tx).setSalt),
	defineCommand(48, "RequestKey", (*tx).requestKey).allowAnonymous(),
	defineCommand(49, "RedeemToken", (*tx).redeemToken).allowAnonymous(),
	defineCommand(50, "OpenKey", (*tx).openKey).allowAnonymous(),
	defineCommand(51, "RequestLogin", (*tx).requestLogin).withMinLevel(Level7).allowAnonymous(),
	defineCommand(52, "RedeemLogin", (*tx).redeemLogin).withMinLevel(Level7).allowAnonymous(),

	defineCommand(60, "SetMasterKey", (*tx).setMasterKey),
	defineCommand(61, "CreateAccessKey", (*tx).createAccessKey),
	defineCommand(62, "UpdateAccessKey", (*tx).updateAccessKey),
	defineCommand(63, "DeleteAccessKey", (*tx).deleteAccessKey),
	defineCommand(64, "CreateBin", (*tx).createBin),
	defineCommand(65, "UpdateBin", (*tx).updateBin).allowAnonymous(),
	defineCommand(66, "DeleteBin", (*tx).deleteBin),
	defineCommand(67, "SetBinPrivacy", (*tx).setBinPrivacy),
	defineCommand(68, "RenameBin", (*tx).renameBin),
	defineCommand(69, "ClearVersions", (*tx).clearVersions),
	defineCommand(70, "CreateCollection", (*tx).createCollection),
	defineCommand(71, "RenameCollection", (*tx).renameCollection),
	defineCommand(72, "DeleteCollection", (*tx).deleteCollection),
	defineCommand(73, "AttachSchema", (*tx).attachSchema),
	defineCommand(74, "CreateSchemaDoc", (*tx).createSchemaDoc),
	defineCommand(75, "UpdateSchemaDoc", (*tx).updateSchemaDoc),
	defineCommand(76, "ReserveRequests", (*tx).reserveRequests),

	defineCommand(80, "CreateNote", (*tx).createNote),
	defineCommand(81, "EditNote", (*tx).editNote),
	defineCommand(82, "DeleteNote", (*tx).deleteNote),
	defineCommand(83, "BurnNote", (*tx).burnNote).allowAnonymous(),
	defineCommand(84, "ResealNote", (*tx).resealNote),
	defineCommand(85, "CreateToken", (*tx).createToken),
	defineCommand(86, "UpdateToken", (*tx).updateToken),
	defineCommand(87, "RevokeToken", (*tx).revokeToken),
	defineCommand(88, "OpenSession", (*tx).openSession),
	defineCommand(89, "CloseSession", (*tx).closeSession).allowAnonymous(),
	defineCommand(90, "RenameKey", (*tx).renameKey).withMinLevel(Level2),

	defineCommand(100, "BlockTarget", (*tx).blockDestination).withMinLevel(Level2),
	defineCommand(101, "AddReport", (*tx).addReport).withMinLevel(Level2).allowAnonymous(),
	defineCommand(102, "DismissReports", (*tx).dismissReports).withMinLevel(Level2),

	defineCommand(110, "CreateBucket", (*tx).createBucket).withMinLevel(Level2),
	defineCommand(111, "DeleteBucket", (*tx).deleteBucket).withMinLevel(Level2),
	defineCommand(112, "PutObject", (*tx).putObject).withMinLevel(Level2),
	defineCommand(113, "CopyObject", (*tx).copyObject).withMinLevel(Level2),
	defineCommand(114, "DeleteObjects", (*tx).deleteObjects).withMinLevel(Level2),
	defineCommand(115, "BeginUpload", (*tx).beginUpload).withMinLevel(Level2),
	defineCommand(116, "PutPart", (*tx).putPart).withMinLevel(Level2),
	defineCommand(117, "DropParts", (*tx).dropParts).withMinLevel(Level2),
	defineCommand(118, "CompleteUpload", (*tx).completeUpload).withMinLevel(Level2),
	defineCommand(119, "AbortUpload", (*tx).abortUpload).withMinLevel(Level2),
	defineCommand(120, "CreateS3Key", (*tx).createS3Key).withMinLevel(Level2),
	defineCommand(121, "ResealS3Key", (*tx).resealS3Key).withMinLevel(Level2),
	defineCommand(122, "UpdateBucket", (*tx).updateBucket).withMinLevel(Level2),
	defineCommand(123, "ExpireObjects", (*tx).expireObjects).withMinLevel(Level2),
	defineCommand(124, "SetBucketText", (*tx).setBucketText).withMinLevel(Level3),
	defineCommand(125, "UpdateObject", (*tx).updateObject).withMinLevel(Level3),
	defineCommand(126, "UpdateLink", (*tx).updateLink).withMinLevel(Level3).allowAnonymous(),
	defineCommand(127, "GrantScopes", (*tx).grantScopes).withMinLevel(Level5),
	defineCommand(128, "RecordScopeRefusal", (*tx).recordScopeRefusal).withMinLevel(Level5),
	defineCommand(129, "SetBucketQuota", (*tx).setBucketQuota).withMinLevel(Level5),
	defineCommand(130, "SetKeyPolicy", (*tx).setKeyPolicy).withMinLevel(Level6),

	defineCommand(145, "SetEventTarget", (*tx).setWebhook).withMinLevel(Level3),
	defineCommand(146, "RemoveEventTarget", (*tx).removeWebhook).withMinLevel(Level3),
	defineCommand(147, "PassEvents", (*tx).passEvents).withMinLevel(Level3),
	defineCommand(148, "ResumeEvents", (*tx).resumeEvents).withMinLevel(Level4),
	defineCommand(149, "PutMasterKey", (*tx).putMasterKey).withMinLevel(Level5),

	defineCommand(150, "RecordActivity", (*tx).recordActivity).withMinLevel(Level3),
	defineCommand(151, "ObserveCluster", (*tx).observeCluster).withMinLevel(Level3),

	defineCommand(160, "DeleteAccount", (*tx).deleteAccount).withMinLevel(Level5),
	defineCommand(161, "RestoreAccount", (*tx).restoreAccount).withMinLevel(Level5),

	defineCommand(175, "AdmitIdentity", (*tx).admitIdentity).withMinLevel(Level3).allowAnonymous(),
	defineCommand(176, "BarIdentity", (*tx).barIdentity).withMinLevel(Level3),

	defineCommand(180, "CreateGroup", (*tx).createGroup).withMinLevel(Level6),
	defineCommand(181, "ChangeGroup", (*tx).changeGroup).withMinLevel(Level6),
	defineCommand(182, "DeleteGroup", (*tx).deleteGroup).withMinLevel(Level6),
	defineCommand(183, "SetMembers", (*tx).setMembers).withMinLevel(Level6),
	defineCommand(184, "TransferBucket", (*tx).transferBucket).withMinLevel(Level6),
	defineCommand(185, "ImportS3Key", (*tx).importS3Key).withMinLevel(Level6),
	defineCommand(186, "RotateImportedKey", (*tx).rotateImportedKey).withMinLevel(Level7),

	defineCommand(190, "ReportFollower", (*tx).reportFollower).withMinLevel(Level6),
	defineCommand(191, "RemoveFollower", (*tx).removeFollower).withMinLevel(Level6),
	defineCommand(192, "BeginHandover", (*tx).beginHandover).withMinLevel(Level6),
	defineCommand(193, "CancelHandover", (*tx).cancelHandover).withMinLevel(Level6),
	defineCommand(194, "CompleteHandover", (*tx).completeHandover).withMinLevel(Level6),

	defineCommand(200, "ReverseDeposit", (*tx).reverseDeposit).withMinLevel(Level7),
	defineCommand(201, "CreatePaymentToken", (*tx).createPaymentToken).withMinLevel(Level7),
	defineCommand(202, "RevokePaymentToken", (*tx).revokePaymentToken).withMinLevel(Level7),

	defineCommand(205, "SetRenewal", (*tx).setRenewal).withMinLevel(Level7),
	defineCommand(206, "RenewDue", (*tx).renewDue).withMinLevel(Level7),
	defineCommand(207, "RetryRenewal", (*tx).retryRenewal).withMinLevel(Level7),
	defineCommand(248, "KeepLostUpload", (*tx).keepLostUpload).withMinLevel(Level8),

	defineCommand(210, "SetDigest", (*tx).setDigest).withMinLevel(Level7),

	defineCommand(220, "RestoreObject", (*tx).restoreObject).withMinLevel(Level7),
	defineCommand(221, "RestorePart", (*tx).restorePart).withMinLevel(Level7),
	defineCommand(222, "RestoreBucket", (*tx).restoreBucket).withMinLevel(Level7),
	defineCommand(223, "RestoreItem", (*tx).restoreItem).withMinLevel(Level7),
	defineCommand(224, "RestoreBinVersion", (*tx).restoreBinVersion).withMinLevel(Level7),
	defineCommand(225, "ForgetDisplaced", (*tx).forgetDisplaced).withMinLevel(Level7),
	defineCommand(226, "SetBucketUndo", (*tx).setBucketUndo).withMinLevel(Level7),
	defineCommand(234, "MoveObjects", (*tx).moveObjects).withMinLevel(Level8),
	defineCommand(242, "ProtectUpload", (*tx).protectUpload).withMinLevel(Level8),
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

func indexSpecsByType(all ...*spec) (known [256]*spec) {
	for _, s := range all {
		if known[s.typ] != nil {
			panic("two commands have one type") // happens at package initialization, so any test catches it
		}
		known[s.typ] = s
	}
	return known
}

// commandSpec returns the spec of a command that this package defines, or nil.
func commandSpec(c Command) *spec { return byCommand[reflect.TypeOf(c)] }
