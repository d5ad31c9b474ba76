package main

import (
	"time"

	"ringbin/api/client"
	"ringbin/node/backup"
	"ringbin/node/health"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// The members of responses and of --output json that tests read or send. Scripts rely on these names.
type (
	contentJSON struct {
		CID      string    `json:"cid"`
		Size     int64     `json:"size"`
		Uploaded time.Time `json:"uploaded"`
		Expires  time.Time `json:"expires"`
		Filename string    `json:"filename,omitempty"`
	}
	diagnosisJSON struct {
		Findings []health.Finding `json:"findings"`
	}
	initJSON struct {
		Account   string `json:"account"`
		URL       string `json:"url"`
		Key       string `json:"key"`
		AccessKey string `json:"access_key"`
		Secret    string `json:"secret"`
	}
	lostJSON struct {
		meta.ContentUser

		Email  string         `json:"email,omitempty"`
		State  string         `json:"state"`
		CIDs   []storage.CID  `json:"cids"`
		Reason backup.Outcome `json:"reason,omitempty"`
	}
	noteJSON struct {
		Created string  `json:"created_at"`
		Expires *string `json:"expire_at"`
	}
	pasteJSON struct {
		URL    string `json:"url"`
		Delete string `json:"delete_url"`
	}
	policyJSON struct {
		Policy *string `json:"policy"`
	}
	uploadJSON struct {
		Filename string `json:"filename,omitempty"`
		CID      string `json:"cid"`
	}
)

// Thresholds of the commands for files, which tests cross.
const (
	daysPerMonth        = 30                // the unit of an upload's retention
	serialTransferBytes = 1 << 20           // a file of this size exceeds the first window, and so is transferred alone
	continueBytes       = client.ExpectFrom // an upload of this size waits for "100 Continue"
	namesInPlan         = 20                // the question of undo shows this many names for each verb
)
