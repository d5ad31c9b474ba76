package meta

import "slices"

// The values of the setting paste69.keys_mode.
const (
	KeysModeClosed = "closed"
	KeysModeMail   = "mail" // from Level8 on
	KeysModeLog    = "log"
	KeysModeOpen   = "open"
)

// keysModeOff exists only at Level7, whose logs contain it. It refuses requests and links, as [KeysModeClosed] does.
const keysModeOff = "off"

var keysModeChoices = []string{KeysModeClosed, KeysModeMail, KeysModeLog, KeysModeOpen}

// IsKeysMode reports whether an operator can set paste69.keys_mode to a value.
func IsKeysMode(mode string) bool { return slices.Contains(keysModeChoices, mode) }

// checkKeysMode accepts the values of all levels. Its text is frozen; operators see [Settings.InvalidSettingError].
func checkKeysMode(s *Settings) string {
	mode := s.Paste69.KeysMode
	return requirementIfViolated(IsKeysMode(mode) || mode == keysModeOff, "closed, log or open")
}

// isKeysModeOfOtherLevel reports whether a value of paste69.keys_mode exists only at other levels.
func isKeysModeOfOtherLevel(mode string, level Level) bool {
	switch mode {
	case keysModeOff:
		return level != Level7
	case KeysModeMail:
		return level < Level8
	}
	return false
}

// migrateKeysMode replaces the value that ends with Level7.
func (t *tx) migrateKeysMode() {
	if t.cache.settings.Paste69.KeysMode == keysModeOff {
		t.setSettings(Header{}, SetSettings{Patch: SettingsPatch{Paste69: &Paste69Patch{KeysMode: new(KeysModeClosed)}}})
	}
}
