package meta

import (
	"reflect"

	"ringbin/storage/audited"
)

// commandType is the first byte of a command in the log. Types are only added. A number is
// never used for another command.
type commandType uint8

// specs describes every command that this program supports, indexed by the command's type byte. A refusal stores
// the command's name in the hashed state, so the name never changes, even if the Go type is renamed.
//
// A row has the type byte, the name, the function that applies the command, the lowest cluster [Level] at which it may
// be proposed, its [rules], and its [targets] in the audit log. The command's type stands beside that function.
var specs = indexSpecsByType(
	defineCommand(1, "Tick", (*tx).tick, LevelReleased,
		rules{withdraws: no, duringHandover: yes, anonymous: no, beforeFloor: true, housekeeping: true, whenIdle: true},
		notAudited),
	defineCommand(2, "CreateAccount", (*tx).createAccount, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(_ CreateAccount, r Result) targets {
			return itemTarget(audited.Create, audited.Account, valueOrZero[Account](r).ID)
		}),
	defineCommand(3, "UpdateAccount", (*tx).updateAccount, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no, logsEdits: true},
		func(c UpdateAccount, _ Result) targets { return itemTarget(audited.Update, audited.Account, c.ID) }),
	defineCommand(4, "Deposit", (*tx).deposit, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no, ownEvent: true},
		func(c Deposit, _ Result) targets { return itemTarget(audited.Update, audited.Account, c.Account) }),
	defineCommand(5, "CreateKey", (*tx).createKey, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(_ CreateKey, r Result) targets { return returnedKeyTarget(audited.Create, r) }),
	defineCommand(6, "RevokeKey", (*tx).revokeKey, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(_ RevokeKey, r Result) targets { return returnedKeyTarget(audited.Revoke, r) }),
	defineCommand(7, "TouchKeys", (*tx).touchKeys, LevelReleased,
		rules{withdraws: no, duringHandover: yes, anonymous: no, housekeeping: true},
		notAudited),
	defineCommand(8, "CommitUpload", (*tx).commitUpload, LevelReleased,
		rules{withdraws: yes, duringHandover: no, anonymous: no},
		func(c CommitUpload, _ Result) targets {
			return itemTarget(audited.Create, audited.Content, c.CID.String())
		}),
	defineCommand(9, "Extend", (*tx).extend, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c Extend, _ Result) targets { return itemTarget(audited.Update, audited.Content, c.CID.String()) }),
	defineCommand(10, "DeleteReference", (*tx).deleteReference, LevelReleased,
		rules{withdraws: yes, duringHandover: no, anonymous: no},
		func(c DeleteReference, _ Result) targets {
			return itemTarget(audited.Delete, audited.Content, c.CID.String())
		}),
	defineCommand(11, "BlockContent", (*tx).blockContent, LevelReleased,
		rules{withdraws: yes, duringHandover: no, anonymous: no, ownEvent: true},
		func(c BlockContent, _ Result) targets {
			return itemTarget(audited.Update, audited.Content, c.CID.String())
		}),
	defineCommand(12, "Sweep", (*tx).sweep, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no, housekeeping: true},
		notAudited),
	defineCommand(13, "PutNode", (*tx).putNode, LevelReleased,
		rules{withdraws: no, duringHandover: yes, anonymous: no, beforeFloor: true, housekeeping: true},
		notAudited),
	defineCommand(14, "RemoveNode", (*tx).removeNode, LevelReleased,
		rules{withdraws: no, duringHandover: yes, anonymous: no},
		notAudited),
	defineCommand(15, "SetRing", (*tx).setRing, LevelReleased,
		rules{withdraws: no, duringHandover: yes, anonymous: no},
		notAudited),
	defineCommand(16, "RingSynced", (*tx).recordRingSynced, LevelReleased,
		rules{withdraws: no, duringHandover: yes, anonymous: no},
		notAudited),
	defineCommand(17, "AbortRing", (*tx).abortRing, LevelReleased,
		rules{withdraws: no, duringHandover: yes, anonymous: no},
		notAudited),
	defineCommand(18, "SetSettings", (*tx).setSettings, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no, ownEvent: true},
		SetSettings.auditTargets),

	defineCommand(19, "PartitionsSynced", (*tx).recordPartitionsSynced, LevelReleased,
		rules{withdraws: no, duringHandover: yes, anonymous: no},
		notAudited),
	defineCommand(20, "HoldRing", (*tx).holdRing, LevelReleased,
		rules{withdraws: no, duringHandover: yes, anonymous: no},
		notAudited),
	defineCommand(21, "DrainNode", (*tx).drainNode, LevelReleased,
		rules{withdraws: no, duringHandover: yes, anonymous: no, logsEdits: true},
		func(c DrainNode, _ Result) targets { return itemTarget(audited.Update, audited.Member, string(c.ID)) }),
	defineCommand(22, "ReplaceNode", (*tx).replaceNode, LevelReleased,
		rules{withdraws: no, duringHandover: yes, anonymous: no},
		notAudited),
	defineCommand(25, "Condemn", (*tx).condemn, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no, housekeeping: true},
		notAudited),
	defineCommand(26, "DropCondemned", (*tx).dropCondemned, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no, housekeeping: true},
		notAudited),
	defineCommand(27, "CondemnEarly", (*tx).condemnEarly, Level5,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),
	defineCommand(28, "SetForm", (*tx).setForm, Level5,
		rules{withdraws: no, duringHandover: yes, anonymous: no, housekeeping: true},
		notAudited),
	defineCommand(30, "NewEpoch", (*tx).newEpoch, LevelReleased,
		rules{withdraws: no, duringHandover: yes, anonymous: no},
		notAudited),
	defineCommand(31, "RaiseLevel", (*tx).raiseLevel, LevelReleased,
		rules{withdraws: no, duringHandover: yes, anonymous: no, beforeFloor: true},
		notAudited),
	defineCommand(32, "FenceEpoch", (*tx).fenceEpoch, Level4,
		rules{withdraws: no, duringHandover: yes, anonymous: no},
		notAudited),
	defineCommand(33, "InitCluster", (*tx).initCluster, Level5,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c InitCluster, _ Result) targets {
			return itemTarget(audited.Create, audited.Account, c.Account.ID)
		}),

	defineCommand(40, "CreatePaste", (*tx).createPaste, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: yes},
		func(_ CreatePaste, r Result) targets {
			return itemTarget(audited.Create, audited.Paste, valueOrZero[Paste](r).ID)
		}),
	defineCommand(41, "DeletePaste", (*tx).deletePaste, LevelReleased,
		rules{withdraws: yes, duringHandover: no, anonymous: yes},
		func(c DeletePaste, _ Result) targets { return itemTarget(audited.Delete, audited.Paste, c.ID) }),
	defineCommand(42, "SetPasteExpiry", (*tx).setPasteExpiry, LevelReleased,
		rules{withdraws: yes, duringHandover: no, anonymous: yes},
		func(c SetPasteExpiry, _ Result) targets { return itemTarget(audited.Update, audited.Paste, c.ID) }),
	defineCommand(43, "CreateLink", (*tx).createLink, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(_ CreateLink, r Result) targets {
			return itemTarget(audited.Create, audited.Link, valueOrZero[Link](r).ID)
		}),
	defineCommand(44, "DeleteLink", (*tx).deleteLink, LevelReleased,
		rules{withdraws: yes, duringHandover: no, anonymous: yes},
		func(c DeleteLink, _ Result) targets { return itemTarget(audited.Delete, audited.Link, c.ID) }),
	defineCommand(45, "SetLinkExpiry", (*tx).setLinkExpiry, LevelReleased,
		rules{withdraws: yes, duringHandover: no, anonymous: yes},
		func(c SetLinkExpiry, _ Result) targets { return itemTarget(audited.Update, audited.Link, c.ID) }),
	defineCommand(46, "AddCounts", (*tx).addCounts, LevelReleased,
		rules{withdraws: no, duringHandover: yes, anonymous: no, housekeeping: true},
		notAudited),
	defineCommand(47, "SetSalt", (*tx).setSalt, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),
	defineCommand(48, "RequestKey", (*tx).requestKey, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: yes},
		notAudited),
	defineCommand(49, "RedeemToken", (*tx).redeemToken, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: yes},
		func(_ RedeemToken, r Result) targets {
			return itemTarget(audited.Create, audited.Key, valueOrZero[Redeemed](r).Key.ID)
		}),
	defineCommand(50, "OpenKey", (*tx).openKey, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: yes},
		func(_ OpenKey, r Result) targets { return returnedKeyTarget(audited.Create, r) }),
	defineCommand(51, "RequestLogin", (*tx).requestLogin, Level7,
		rules{withdraws: no, duringHandover: no, anonymous: yes},
		func(c RequestLogin, _ Result) targets { return itemTarget(audited.Update, audited.Account, c.Account) }),
	defineCommand(52, "RedeemLogin", (*tx).redeemLogin, Level7,
		rules{withdraws: no, duringHandover: no, anonymous: yes},
		func(_ RedeemLogin, r Result) targets { return openedLoginTarget(r) }),
	defineCommand(53, "SettleLink", (*tx).settleLink, Level8,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),

	defineCommand(60, "SetMasterKey", (*tx).setMasterKey, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(_ SetMasterKey, r Result) targets { return returnedKeyTarget(audited.Create, r) }),
	defineCommand(61, "CreateAccessKey", (*tx).createAccessKey, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(_ CreateAccessKey, r Result) targets { return returnedKeyTarget(audited.Create, r) }),
	defineCommand(62, "UpdateAccessKey", (*tx).updateAccessKey, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(_ UpdateAccessKey, r Result) targets { return returnedKeyTarget(audited.Update, r) }),
	defineCommand(63, "DeleteAccessKey", (*tx).deleteAccessKey, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(_ DeleteAccessKey, r Result) targets { return returnedKeyTarget(audited.Revoke, r) }),
	defineCommand(64, "CreateBin", (*tx).createBin, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(_ CreateBin, r Result) targets {
			return itemTarget(audited.Create, audited.Bin, valueOrZero[Bin](r).ID)
		}),
	defineCommand(65, "UpdateBin", (*tx).updateBin, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: yes},
		func(c UpdateBin, _ Result) targets { return itemTarget(audited.Write, audited.Bin, c.ID) }),
	defineCommand(66, "DeleteBin", (*tx).deleteBin, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c DeleteBin, _ Result) targets { return itemTarget(audited.Delete, audited.Bin, c.ID) }),
	defineCommand(67, "SetBinPrivacy", (*tx).setBinPrivacy, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c SetBinPrivacy, _ Result) targets { return itemTarget(audited.Update, audited.Bin, c.ID) }),
	defineCommand(68, "RenameBin", (*tx).renameBin, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c RenameBin, _ Result) targets { return itemTarget(audited.Update, audited.Bin, c.ID) }),
	defineCommand(69, "ClearVersions", (*tx).clearVersions, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c ClearVersions, _ Result) targets { return itemTarget(audited.Update, audited.Bin, c.ID) }),
	defineCommand(70, "CreateCollection", (*tx).createCollection, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(_ CreateCollection, r Result) targets {
			return itemTarget(audited.Create, audited.Collection, valueOrZero[Collection](r).ID)
		}),
	defineCommand(71, "RenameCollection", (*tx).renameCollection, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c RenameCollection, _ Result) targets {
			return itemTarget(audited.Update, audited.Collection, c.ID)
		}),
	defineCommand(72, "DeleteCollection", (*tx).deleteCollection, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c DeleteCollection, _ Result) targets {
			return itemTarget(audited.Delete, audited.Collection, c.ID)
		}),
	defineCommand(73, "AttachSchema", (*tx).attachSchema, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c AttachSchema, _ Result) targets {
			return itemTarget(audited.Update, audited.Collection, c.Collection)
		}),
	defineCommand(74, "CreateSchemaDoc", (*tx).createSchemaDoc, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(_ CreateSchemaDoc, r Result) targets {
			return itemTarget(audited.Create, audited.Schema, valueOrZero[SchemaDoc](r).ID)
		}),
	defineCommand(75, "UpdateSchemaDoc", (*tx).updateSchemaDoc, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c UpdateSchemaDoc, _ Result) targets { return itemTarget(audited.Update, audited.Schema, c.ID) }),
	defineCommand(76, "ReserveRequests", (*tx).reserveRequests, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),

	defineCommand(80, "CreateNote", (*tx).createNote, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(_ CreateNote, r Result) targets {
			return itemTarget(audited.Create, audited.Note, valueOrZero[Note](r).Hash)
		}),
	defineCommand(81, "EditNote", (*tx).editNote, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c EditNote, _ Result) targets { return itemTarget(audited.Update, audited.Note, c.Hash) }),
	defineCommand(82, "DeleteNote", (*tx).deleteNote, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c DeleteNote, _ Result) targets { return itemTarget(audited.Delete, audited.Note, c.Hash) }),
	defineCommand(83, "BurnNote", (*tx).burnNote, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: yes},
		notAudited),
	defineCommand(84, "ResealNote", (*tx).resealNote, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),
	defineCommand(85, "CreateToken", (*tx).createToken, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no, administrative: true},
		func(_ CreateToken, r Result) targets { return returnedKeyTarget(audited.Create, r) }),
	defineCommand(86, "UpdateToken", (*tx).updateToken, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no, logsEdits: true, administrative: true},
		func(_ UpdateToken, r Result) targets { return returnedKeyTarget(audited.Update, r) }),
	defineCommand(87, "RevokeToken", (*tx).revokeToken, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no, administrative: true},
		func(_ RevokeToken, r Result) targets { return returnedKeyTarget(audited.Revoke, r) }),
	defineCommand(88, "OpenSession", (*tx).openSession, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(_ OpenSession, r Result) targets { return openedLoginTarget(r) }),
	defineCommand(89, "CloseSession", (*tx).closeSession, LevelReleased,
		rules{withdraws: no, duringHandover: no, anonymous: yes},
		func(c CloseSession, _ Result) targets {
			return itemTarget(audited.Revoke, audited.Login, Session{Hash: c.Hash}.ID())
		}),
	defineCommand(90, "RenameKey", (*tx).renameKey, Level2,
		rules{withdraws: no, duringHandover: no, anonymous: no, logsEdits: true},
		func(c RenameKey, _ Result) targets { return itemTarget(audited.Update, audited.Key, c.ID) }),

	defineCommand(100, "BlockTarget", (*tx).blockDestination, Level2,
		rules{withdraws: yes, duringHandover: no, anonymous: no, ownEvent: true},
		notAudited),
	defineCommand(101, "AddReport", (*tx).addReport, Level2,
		rules{withdraws: yes, duringHandover: no, anonymous: yes},
		notAudited),
	defineCommand(102, "DismissReports", (*tx).dismissReports, Level2,
		rules{withdraws: yes, duringHandover: no, anonymous: no, ownEvent: true},
		notAudited),

	defineCommand(110, "CreateBucket", (*tx).createBucket, Level2,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c CreateBucket, _ Result) targets {
			return bucketTarget(audited.Create, c.Name).publishedIf(c.Public)
		}),
	defineCommand(111, "DeleteBucket", (*tx).deleteBucket, Level2,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c DeleteBucket, _ Result) targets { return bucketTarget(audited.Delete, c.Name) }),
	defineCommand(112, "PutObject", (*tx).putObject, Level2,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		PutObject.auditTargets),
	defineCommand(113, "CopyObject", (*tx).copyObject, Level2,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		CopyObject.auditTargets),
	defineCommand(114, "DeleteObjects", (*tx).deleteObjects, Level2,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		DeleteObjects.auditTargets),
	defineCommand(115, "BeginUpload", (*tx).beginUpload, Level2,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),
	defineCommand(116, "PutPart", (*tx).putPart, Level2,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),
	defineCommand(117, "DropParts", (*tx).dropParts, Level2,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),
	defineCommand(118, "CompleteUpload", (*tx).completeUpload, Level2,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),
	defineCommand(119, "AbortUpload", (*tx).abortUpload, Level2,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),
	defineCommand(120, "CreateS3Key", (*tx).createS3Key, Level2,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(_ CreateS3Key, r Result) targets { return returnedKeyTarget(audited.Create, r) }),
	defineCommand(121, "ResealS3Key", (*tx).resealS3Key, Level2,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),
	defineCommand(122, "UpdateBucket", (*tx).updateBucket, Level2,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		UpdateBucket.auditTargets),
	defineCommand(123, "ExpireObjects", (*tx).expireObjects, Level2,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),
	defineCommand(124, "SetBucketText", (*tx).setBucketText, Level3,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		SetBucketText.auditTargets),
	defineCommand(125, "UpdateObject", (*tx).updateObject, Level3,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		UpdateObject.auditTargets),
	defineCommand(126, "UpdateLink", (*tx).updateLink, Level3,
		rules{withdraws: yes, duringHandover: no, anonymous: yes},
		func(c UpdateLink, _ Result) targets { return itemTarget(audited.Update, audited.Link, c.ID) }),
	defineCommand(127, "GrantScopes", (*tx).grantScopes, Level5,
		rules{withdraws: no, duringHandover: no, anonymous: no, logsEdits: true},
		func(_ GrantScopes, r Result) targets { return returnedKeyTarget(audited.Update, r) }),
	defineCommand(128, "RecordScopeRefusal", (*tx).recordScopeRefusal, Level5,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),
	defineCommand(129, "SetBucketQuota", (*tx).setBucketQuota, Level5,
		rules{withdraws: no, duringHandover: no, anonymous: no, logsEdits: true},
		func(c SetBucketQuota, _ Result) targets {
			return bucketTarget(audited.Update, c.Name).withSetting("quota")
		}),
	defineCommand(130, "SetKeyPolicy", (*tx).setKeyPolicy, Level6,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c SetKeyPolicy, _ Result) targets {
			return itemTarget(audited.Update, audited.Key, c.ID).withSetting(TextPolicy)
		}),

	defineCommand(145, "SetEventTarget", (*tx).setWebhook, Level3,
		rules{withdraws: no, duringHandover: no, anonymous: no, logsEdits: true},
		func(c SetWebhook, _ Result) targets { return itemTarget(audited.Update, audited.Webhook, c.Name) }),
	defineCommand(146, "RemoveEventTarget", (*tx).removeWebhook, Level3,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c RemoveWebhook, _ Result) targets { return itemTarget(audited.Delete, audited.Webhook, c.Name) }),
	defineCommand(147, "PassEvents", (*tx).passEvents, Level3,
		rules{withdraws: no, duringHandover: yes, anonymous: no},
		notAudited),
	defineCommand(148, "ResumeEvents", (*tx).resumeEvents, Level4,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),
	defineCommand(149, "PutMasterKey", (*tx).putMasterKey, Level5,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),

	defineCommand(150, "RecordActivity", (*tx).recordActivity, Level3,
		rules{withdraws: no, duringHandover: yes, anonymous: no, housekeeping: true, ownEvent: true, administrative: true},
		notAudited),
	defineCommand(151, "ObserveCluster", (*tx).observeCluster, Level3,
		rules{withdraws: no, duringHandover: yes, anonymous: no, housekeeping: true},
		notAudited),

	defineCommand(160, "DeleteAccount", (*tx).deleteAccount, Level5,
		rules{withdraws: no, duringHandover: no, anonymous: no, ownEvent: true},
		func(c DeleteAccount, _ Result) targets { return itemTarget(audited.Delete, audited.Account, c.ID) }),
	defineCommand(161, "RestoreAccount", (*tx).restoreAccount, Level5,
		rules{withdraws: no, duringHandover: no, anonymous: no, ownEvent: true},
		func(c RestoreAccount, _ Result) targets { return itemTarget(audited.Update, audited.Account, c.ID) }),

	defineCommand(175, "AdmitIdentity", (*tx).admitIdentity, Level3,
		rules{withdraws: no, duringHandover: no, anonymous: yes},
		func(_ AdmitIdentity, r Result) targets { return returnedKeyTarget(audited.Update, r) }),
	defineCommand(176, "BarIdentity", (*tx).barIdentity, Level3,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),

	defineCommand(180, "CreateGroup", (*tx).createGroup, Level6,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c CreateGroup, _ Result) targets { return itemTarget(audited.Create, audited.Group, c.Group.Name) }),
	defineCommand(181, "ChangeGroup", (*tx).changeGroup, Level6,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		ChangeGroup.auditTargets),
	defineCommand(182, "DeleteGroup", (*tx).deleteGroup, Level6,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c DeleteGroup, _ Result) targets { return itemTarget(audited.Delete, audited.Group, c.Name) }),
	defineCommand(183, "SetMembers", (*tx).setMembers, Level6,
		rules{withdraws: no, duringHandover: no, anonymous: no, logsEdits: true},
		SetMembers.auditTargets),
	defineCommand(184, "TransferBucket", (*tx).transferBucket, Level6,
		rules{withdraws: no, duringHandover: no, anonymous: no, logsEdits: true},
		TransferBucket.auditTargets),
	defineCommand(185, "ImportS3Key", (*tx).importS3Key, Level6,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c ImportS3Key, _ Result) targets { return itemTarget(audited.Update, audited.Key, c.Key.ID) }),
	defineCommand(186, "RotateImportedKey", (*tx).rotateImportedKey, Level7,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c RotateImportedKey, _ Result) targets { return itemTarget(audited.Update, audited.Key, c.ID) }),

	defineCommand(190, "ReportFollower", (*tx).reportFollower, Level6,
		rules{withdraws: no, duringHandover: yes, anonymous: no, housekeeping: true, whenIdle: true},
		notAudited),
	defineCommand(191, "RemoveFollower", (*tx).removeFollower, Level6,
		rules{withdraws: no, duringHandover: yes, anonymous: no},
		func(c RemoveFollower, _ Result) targets { return itemTarget(audited.Delete, audited.Follower, c.Name) }),
	defineCommand(192, "BeginHandover", (*tx).beginHandover, Level6,
		rules{withdraws: no, duringHandover: yes, anonymous: no},
		func(c BeginHandover, _ Result) targets { return itemTarget(audited.Create, audited.Handover, c.Name) }),
	defineCommand(193, "CancelHandover", (*tx).cancelHandover, Level6,
		rules{withdraws: no, duringHandover: yes, anonymous: no},
		func(CancelHandover, Result) targets { return itemTarget(audited.Delete, audited.Handover, "") }),
	defineCommand(194, "CompleteHandover", (*tx).completeHandover, Level6,
		rules{withdraws: no, duringHandover: yes, anonymous: no},
		func(c CompleteHandover, _ Result) targets {
			return itemTarget(audited.Update, audited.Handover, c.Successor)
		}),

	defineCommand(200, "ReverseDeposit", (*tx).reverseDeposit, Level7,
		rules{withdraws: no, duringHandover: no, anonymous: no, ownEvent: true},
		func(c ReverseDeposit, _ Result) targets {
			return itemTarget(audited.Update, audited.Account, c.Account)
		}),
	defineCommand(201, "CreatePaymentToken", (*tx).createPaymentToken, Level7,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c CreatePaymentToken, _ Result) targets {
			return itemTarget(audited.Create, audited.Key, audited.PaymentToken(c.Name))
		}),
	defineCommand(202, "RevokePaymentToken", (*tx).revokePaymentToken, Level7,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c RevokePaymentToken, _ Result) targets {
			return itemTarget(audited.Revoke, audited.Key, audited.PaymentToken(c.Name))
		}),

	defineCommand(205, "SetRenewal", (*tx).setRenewal, Level7,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c SetRenewal, _ Result) targets {
			return itemTarget(audited.Update, audited.Content, c.CID.String())
		}),
	defineCommand(206, "RenewDue", (*tx).renewDue, Level7,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),
	defineCommand(207, "RetryRenewal", (*tx).retryRenewal, Level7,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),
	defineCommand(248, "KeepLostUpload", (*tx).keepLostUpload, Level8,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c KeepLostUpload, _ Result) targets {
			return itemTarget(audited.Update, audited.Content, c.CID.String())
		}),

	defineCommand(212, "BeginResumable", (*tx).beginResumable, Level8,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),
	defineCommand(213, "AppendPiece", (*tx).appendPiece, Level8,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),
	defineCommand(214, "AbortResumable", (*tx).abortResumable, Level8,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),

	defineCommand(210, "SetDigest", (*tx).setDigest, Level7,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),

	defineCommand(220, "RestoreObject", (*tx).restoreObject, Level7,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		RestoreObject.auditTargets),
	defineCommand(221, "RestorePart", (*tx).restorePart, Level7,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),
	defineCommand(222, "RestoreBucket", (*tx).restoreBucket, Level7,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c RestoreBucket, _ Result) targets { return bucketTarget(audited.Create, c.Name) }),
	defineCommand(223, "RestoreItem", (*tx).restoreItem, Level7,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		RestoreItem.auditTargets),
	defineCommand(224, "RestoreBinVersion", (*tx).restoreBinVersion, Level7,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),
	defineCommand(225, "ForgetDisplaced", (*tx).forgetDisplaced, Level7,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		ForgetDisplaced.auditTargets),
	defineCommand(226, "SetBucketUndo", (*tx).setBucketUndo, Level7,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		func(c SetBucketUndo, _ Result) targets {
			return bucketTarget(audited.Update, c.Name).withSetting("undo")
		}),
	defineCommand(234, "MoveObjects", (*tx).moveObjects, Level8,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		MoveObjects.auditTargets),
	defineCommand(242, "ProtectUpload", (*tx).protectUpload, Level8,
		rules{withdraws: no, duringHandover: no, anonymous: no},
		notAudited),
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
