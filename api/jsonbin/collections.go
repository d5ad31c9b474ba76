package jsonbin

import (
	"strconv"
	"strings"

	"ringbin/node/service/bins"
	"ringbin/storage"
	"ringbin/storage/meta"
)

type collectionMade struct {
	Record   string `json:"record"`
	Metadata struct {
		CreatedAt string `json:"createdAt"`
		Name      string `json:"name"`
	} `json:"metadata"`
}

func renderNewCollection(l meta.Collection) (m collectionMade) {
	m.Record, m.Metadata.CreatedAt, m.Metadata.Name = l.ID, formatTime(l.Created), l.Name
	return m
}

type collectionItem struct {
	Record         string   `json:"record"`
	CollectionMeta onlyName `json:"collectionMeta"`
	SchemaDocID    string   `json:"schemaDocId,omitempty"`
	CreatedAt      string   `json:"createdAt"`
}

type binItem struct {
	SnippetMeta struct {
		Name string `json:"name,omitempty"`
	} `json:"snippetMeta"`
	Private   bool   `json:"private"`
	Record    string `json:"record"`
	CreatedAt string `json:"createdAt"`
}

// parseCollectionName reads the name of a collection.
func (c *call) parseCollectionName() (string, error) {
	name, sent := c.nameFromHeader("X-Collection-Name")
	if !sent {
		return "", badRequestError(needCollectionName)
	}
	return name, c.checkName(name, blankCollectionName, "Collection")
}

func (c *call) createCollection() error {
	if err := c.requireMasterKey(); err != nil {
		return err
	}
	name, err := c.parseCollectionName()
	if err != nil {
		return err
	}

	var l meta.Collection
	first, err := c.once(nil, func() (err error) {
		l, err = c.s.Bins.CreateCollection(c.r.Context(), c.caller, name)
		return err
	})
	if first != nil {
		l = meta.Collection{ID: first.BinID(), Name: name, Created: first.Created}
	}
	return c.respond(renderNewCollection(l), err)
}

func (c *call) listCollections() error {
	if err := c.requireMasterKey(); err != nil {
		return err
	}
	all, err := c.s.Bins.Collections(c.r.Context(), c.caller)
	items := make([]collectionItem, len(all))
	for i, l := range all {
		items[i] = collectionItem{l.ID, onlyName{l.Name}, l.SchemaDoc, formatTime(l.Created)}
	}
	return c.respond(items, err)
}

// findOwnCollection returns the collection whose id is in the URL path. The request must carry the owner's master key.
func (c *call) findOwnCollection() (meta.Collection, error) {
	return findOwnedByPathID(c, invalidCollectionID, c.s.Bins.Collection)
}

func (c *call) readCollection() error {
	l, err := c.findOwnCollection()
	return c.respond(renderNewCollection(l), err)
}

func (c *call) deleteCollection() error {
	l, err := c.findOwnCollection()
	if err != nil {
		return err
	}
	l, err = c.s.Bins.DeleteCollection(c.r.Context(), c.caller, l.ID)
	return c.respond(gone{idAndName{l.ID, l.Name}, collectionDeleted}, err)
}

func (c *call) renameCollection() error {
	l, err := c.findOwnCollection()
	if err != nil {
		return err
	}
	name, err := c.parseCollectionName()
	if err != nil {
		return err
	}
	_, err = c.once(nil, func() error {
		_, err := c.s.Bins.RenameCollection(c.r.Context(), c.caller, l.ID, name)
		return err
	})
	return c.respond(changed{l.ID, onlyName{name}}, err)
}

// uncategorized is the special collection id in URL paths that selects the bins that are in no collection.
const uncategorized = "uncategorized"

func (c *call) listBins() error {
	if c.params.ByName("id") == uncategorized {
		if err := c.requireMasterKey(); err != nil {
			return err
		}
		return c.respondWithBins("")
	}
	l, err := c.findOwnCollection()
	if err != nil {
		return err
	}
	return c.respondWithBins(l.ID)
}

// pageDigits is the largest number of digits in a page number.
const pageDigits = 6

// respondWithBins responds with a page of the bins in a collection. If collection is "", it lists the bins
// that are in no collection. The last segment of the path is a page number, or the id of the last
// bin on the previous page.
func (c *call) respondWithBins(collection string) error {
	list := bins.CollectionBins{Collection: collection, Ascending: c.header("X-Sort-Order") == "ascending"}
	switch last := c.params.ByName("last"); {
	case last == "":
	case isID(last):
		list.After = last
	default:
		page, err := strconv.Atoi(last)
		if err != nil || page < 1 || len(last) > pageDigits || strings.Trim(last, "0123456789") != "" {
			return badRequestError(invalidBinID)
		}
		list.Page = page
	}
	page, err := c.s.Bins.BinsOfCollection(c.r.Context(), c.caller, list)
	if storage.KindOf(err) == storage.KindInvalid {
		return badRequestError(invalidBinID) // the id in the path is not a valid cursor for this list
	}
	items := make([]binItem, len(page))
	for i, b := range page {
		items[i] = binItem{Private: b.Private, Record: b.ID, CreatedAt: formatTime(b.Created)}
		items[i].SnippetMeta.Name = b.Name
	}
	return c.respond(items, err)
}
