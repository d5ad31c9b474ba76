package s3

import (
	"encoding/xml"
	"net/http"
	"strconv"
	"strings"
	"time"

	"ringbin/node/service/objects"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Headers about the lock of a version.
const (
	lockModeHeader   = "X-Amz-Object-Lock-Mode"
	lockUntilHeader  = "X-Amz-Object-Lock-Retain-Until-Date"
	lockHoldHeader   = "X-Amz-Object-Lock-Legal-Hold"
	governanceHeader = "X-Amz-Bypass-Governance-Retention"
	bucketHeader     = "X-Amz-Bucket-Object-Lock-Enabled"
)

// lockModes has S3's names of the modes.
var lockModes = map[string]meta.LockMode{"GOVERNANCE": meta.LockGovernance, "COMPLIANCE": meta.LockCompliance}

func lockModeName(m meta.LockMode) string {
	for name, mode := range lockModes {
		if mode == m {
			return name
		}
	}
	return ""
}

func isHoldOn(status string) bool { return status == "ON" }

func legalHoldStatus(on bool) string {
	if on {
		return "ON"
	}
	return "OFF"
}

// bypassesGovernance reports whether a request asks to override a lock in governance mode.
func bypassesGovernance(h http.Header) bool {
	return strings.EqualFold(h.Get(governanceHeader), "true")
}

// parseRetention parses a lock mode and its retain-until date. If both are empty, there is no retention.
func parseRetention(mode, until string) (l meta.ObjectLock, err error) {
	if mode == "" && until == "" {
		return l, nil
	}
	var known bool
	if l.Mode, known = lockModes[mode]; !known {
		return l, invalidArgumentError("object lock mode", "must be GOVERNANCE or COMPLIANCE, with a date")
	}
	at, err := time.Parse(time.RFC3339, until)
	if err != nil {
		return l, invalidArgumentError("retain-until-date", "must be a time such as 2027-01-31T00:00:00Z, with a mode")
	}
	l.Until = at.UnixMilli()
	return l, nil
}

// parseLockHeaders returns the lock that the headers of a write ask for.
func parseLockHeaders(h http.Header) (meta.ObjectLock, error) {
	l, err := parseRetention(h.Get(lockModeHeader), h.Get(lockUntilHeader))
	if hold := h.Get(lockHoldHeader); err == nil && hold != "" {
		if l.Hold = isHoldOn(hold); !l.Hold && hold != "OFF" {
			err = invalidArgumentError(strings.ToLower(lockHoldHeader), "must be ON or OFF")
		}
	}
	return l, err
}

// setLockHeaders sets the headers that describe the lock of an object version.
func setLockHeaders(h http.Header, l meta.ObjectLock) {
	if l.Mode != meta.LockNone {
		h.Set(lockModeHeader, lockModeName(l.Mode))
		h.Set(lockUntilHeader, formatTime(l.Until))
	}
	if l.Hold {
		h.Set(lockHoldHeader, legalHoldStatus(true))
	}
}

// bucketLock is a bucket's object lock configuration. PUT and GET use the same XML.
type bucketLock struct {
	XMLName   xml.Name  `xml:"ObjectLockConfiguration"`
	Namespace string    `xml:"xmlns,attr,omitempty"`
	Enabled   string    `xml:"ObjectLockEnabled"`
	Rule      *lockRule `xml:",omitempty"`
}

type lockRule struct {
	Default struct {
		Mode  string
		Days  *string
		Years *string
	} `xml:"DefaultRetention"`
}

// yearDays converts a retention period that is given in years to days.
const yearDays = 365

func (c *call) getObjectLockConfig() error {
	b, err := c.bucketSettings()
	if err != nil {
		return err
	}
	if !b.Lock.On {
		return notConfiguredError("ObjectLockConfigurationNotFoundError")
	}
	return c.respond(newBucketLock(b.Lock))
}

func newBucketLock(l meta.BucketLock) bucketLock {
	out := bucketLock{Namespace: namespace, Enabled: enabled}
	if l.Mode != meta.LockNone {
		out.Rule = &lockRule{}
		out.Rule.Default.Mode = lockModeName(l.Mode)
		if years := l.Days / yearDays; l.Days%yearDays == 0 && !l.InDays {
			out.Rule.Default.Years = new(strconv.FormatInt(years, 10))
		} else {
			out.Rule.Default.Days = new(strconv.FormatInt(l.Days, 10))
		}
	}
	return out
}

func (c *call) putObjectLockConfig() error {
	var in bucketLock
	if err := c.readXML(&in, true); err != nil {
		return err
	}
	l, err := in.toRecord()
	if err == nil {
		err = c.s.Objects.SetLock(c.r.Context(), c.caller, c.bucket, l)
	}
	if err != nil {
		return err
	}
	return c.respondEmpty(http.StatusOK)
}

func (in bucketLock) toRecord() (l meta.BucketLock, err error) {
	if in.Enabled != enabled {
		return l, malformedXMLError("ObjectLockEnabled must be Enabled: object lock can't be turned off")
	}
	if in.Rule == nil {
		return l, nil
	}
	d := in.Rule.Default
	var ok bool
	if l.Mode, ok = lockModes[d.Mode]; !ok {
		return l, malformedXMLError("Mode must be GOVERNANCE or COMPLIANCE")
	}
	text, times := d.Days, int64(1)
	if text == nil {
		text, times = d.Years, yearDays
	}
	if text == nil || d.Days != nil && d.Years != nil {
		return l, malformedXMLError("DefaultRetention must have either Days or Years")
	}
	n, err := strconv.ParseInt(strings.TrimSpace(*text), 10, 32)
	if err != nil {
		return l, malformedXMLError("Days and Years must be numbers")
	}
	if n < 1 {
		return l, codedError(errcode.RetentionDays)
	}
	l.Days, l.InDays = n*times, d.Days != nil && n%yearDays == 0
	return l, nil
}

// versionRetention is the mode and end date of a version's lock. PUT and GET use the same XML.
type versionRetention struct {
	XMLName   xml.Name `xml:"Retention"`
	Namespace string   `xml:"xmlns,attr,omitempty"`
	Mode      string   `xml:",omitempty"`
	Until     string   `xml:"RetainUntilDate,omitempty"`
}

// objectLock returns the lock of the version that a request names. It returns an error if object lock is off
// for the bucket.
func (c *call) objectLock() (meta.ObjectLock, error) {
	o, err := c.s.Objects.Object(c.r.Context(), c.caller, c.objectName())
	if err != nil {
		return meta.ObjectLock{}, err
	}
	if !o.Lockable {
		return meta.ObjectLock{}, codedError(errcode.NoObjectLock)
	}
	return o.Properties.Lock, nil
}

func (c *call) getRetention() error {
	l, err := c.objectLock()
	if err != nil {
		return err
	}
	if l.Mode == meta.LockNone {
		return notConfiguredError("NoSuchObjectLockConfiguration")
	}
	return c.respond(versionRetention{Namespace: namespace, Mode: lockModeName(l.Mode), Until: formatTime(l.Until)})
}

func (c *call) putRetention() error {
	var in versionRetention
	if err := c.readXML(&in, true); err != nil {
		return err
	}
	l, err := parseRetention(in.Mode, in.Until)
	if err != nil {
		return malformedXMLError("Mode must be GOVERNANCE or COMPLIANCE, with a RetainUntilDate such as 2027-01-31T00:00:00Z")
	}
	return c.updateProperties(objects.Change{Retention: &l, Bypass: bypassesGovernance(c.r.Header)})
}

// updateProperties changes the lock, tags or ACL of the object version that a request names.
func (c *call) updateProperties(change objects.Change) error {
	condition, err := parsePrecondition(c.r.Header)
	if err != nil {
		return err
	}
	change.Import, change.Match = condition.Import, condition.Match()
	version, err := c.s.Objects.Update(c.r.Context(), c.caller, c.objectName(), change)
	if err != nil {
		return err
	}
	c.setVersionHeader(version)
	if c.r.Method == del {
		return c.respondEmpty(http.StatusNoContent)
	}
	return c.respondEmpty(http.StatusOK)
}

// legalHold is the XML of an S3 legal hold, which protects an object version from deletion until the hold is
// lifted. PUT and GET use the same XML.
type legalHold struct {
	XMLName   xml.Name `xml:"LegalHold"`
	Namespace string   `xml:"xmlns,attr,omitempty"`
	Status    string   `xml:",omitempty"`
}

func (c *call) getLegalHold() error {
	l, err := c.objectLock()
	if err != nil {
		return err
	}
	return c.respond(legalHold{Namespace: namespace, Status: legalHoldStatus(l.Hold)})
}

func (c *call) putLegalHold() error {
	var in legalHold
	if err := c.readXML(&in, true); err != nil {
		return err
	}
	if in.Status != "ON" && in.Status != "OFF" {
		return malformedXMLError("Status must be ON or OFF")
	}
	return c.updateProperties(objects.Change{Hold: new(isHoldOn(in.Status))})
}
