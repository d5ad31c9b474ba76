package jsonbin_test

import (
	"testing"

	"ringbin/api/jsonbin"
)

func TestDocument(t *testing.T) {
	t.Parallel()
	dialect.CheckOpenAPI(t,
		"BinCreatedMeta.name", "BinCreatedMeta.collectionId", "BinUpdatedMeta.version", "CollectionItem.schemaDocId", "Snippet.name",
		"XLCreatedMeta.name", "BinRead.records", "Permissions.collectionId")
}

func TestRoutesAndDocumentAgree(t *testing.T) {
	t.Parallel()
	dialect.CheckRoutes(t, jsonbin.Routes())
}
