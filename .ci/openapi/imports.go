// Package openapi keeps the libraries of the generated clients in go.mod.
package openapi

import (
	_ "github.com/oapi-codegen/runtime"
	_ "github.com/oapi-codegen/runtime/types"
)
