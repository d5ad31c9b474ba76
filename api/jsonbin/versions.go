package jsonbin

import "ringbin/storage/meta"

type versionCount struct {
	ID           string `json:"id"`
	VersionCount int64  `json:"versionCount"`
	Private      bool   `json:"private"`
}

// bothSpellings sends the same object under two names, since some clients read one name and some
// the other.
type bothSpellings struct {
	Metadata any    `json:"metadata"`
	MetaData any    `json:"metaData"`
	Message  string `json:"message,omitempty"`
}

type versionsGone struct {
	ID              string `json:"id"`
	VersionsDeleted int64  `json:"versionsDeleted"`
}

type onlyMessage struct {
	Message string `json:"message"`
}

func (c *call) countVersions() error {
	c.setCacheHeaders()
	id, err := c.parsePathID(invalidBinID)
	if err != nil {
		return err
	}
	b, err := c.s.Bins.Bin(c.r.Context(), id)
	if err != nil {
		return err
	}
	c.bin = b
	if err := c.authorizeOwnerRead(b); err != nil {
		return err
	}
	c.setETag(b)
	if c.respondIfNotModified() {
		return nil
	}
	count := versionCount{b.ID, b.Versions, b.Private}
	return c.respond(bothSpellings{Metadata: count, MetaData: count}, nil)
}

func (c *call) deleteVersions() error {
	b, err := c.findOwnBin()
	if err != nil {
		return err
	}
	keep := c.isHeaderTrue("X-Preserve-Latest")
	if c.header("X-Preserve-Latest") != "" && c.parseBoolHeader("X-Preserve-Latest") == nil {
		return badRequestError(unclearPreserve) // guessing at an invalid value could delete the latest version
	}

	var cleared meta.Cleared
	first, err := c.once(nil, func() (err error) {
		cleared, err = c.s.Bins.ClearVersions(c.r.Context(), c.caller, b.ID, keep, c.parseIfMatch())
		return err
	})
	if err != nil {
		return err
	}
	if first != nil {
		cleared = meta.Cleared{Bin: meta.Bin{Revision: first.Revision}, Versions: first.Version, Deleted: first.Deleted}
	}
	c.setETag(cleared.Bin)
	if cleared.Versions == 0 {
		return c.respond(onlyMessage{noVersions}, nil)
	}
	deleted := versionsGone{b.ID, cleared.Deleted}
	message := versionsDeleted
	if keep {
		message = versionsDeletedKept
	}
	return c.respond(bothSpellings{deleted, deleted, message}, nil)
}
