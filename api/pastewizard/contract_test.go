package pastewizard_test

import (
	"testing"

	"ringbin/api/pastewizard"
)

func TestDocument(t *testing.T) {
	t.Parallel()
	dialect.CheckOpenAPI(t, "ErrorForbidden.password_required", "ErrorForbidden.code", "ErrorLimited.limit_per_minute")
}

func TestRoutesAndDocumentAgree(t *testing.T) {
	t.Parallel()
	dialect.CheckRoutes(t, pastewizard.Routes())
}
