package meta

import (
	"reflect"
	"slices"
	"testing"
)

// TestWhichCommandsAllowAnonymous covers every command. A name belongs in the list only if its service checks that a
// stranger may send it.
func TestWhichCommandsAllowAnonymous(t *testing.T) {
	t.Parallel()
	allowed := []storedOp{
		"CreatePaste", "DeletePaste", "SetPasteExpiry", "DeleteLink", "SetLinkExpiry", "UpdateLink", "UpdateBin", "BurnNote", "AddReport",
		"RequestKey", "RedeemToken", "OpenKey", "RequestLogin", "RedeemLogin", "AdmitIdentity", "CloseSession",
	}
	for typ, s := range byCommand {
		c := Command(reflect.Zero(typ).Interface())
		if s.name == "UpdateBin" {
			c = UpdateBin{Keyless: true}
		}
		equal(t, string(s.name), AllowsAnonymous(c), slices.Contains(allowed, s.name))
	}
}

func TestPrivilegedFormsNeedCredentials(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]Command{
		"an account's paste":    CreatePaste{Account: "ann"},
		"an imported paste":     CreatePaste{Imported: true},
		"an invitation":         RequestLogin{Account: "ann"},
		"an owner's update":     UpdateBin{},
		"a master key's update": UpdateBin{Keyless: true, Master: true},
		"an unknown command":    struct{}{},
	} {
		equal(t, name, AllowsAnonymous(c), false)
	}
}
