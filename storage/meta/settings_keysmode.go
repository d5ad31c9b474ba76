package meta

import "slices"

// KeysModeOff is the value of paste69.keys_mode that refuses key requests even with a mail server. From Level7 on.
const KeysModeOff = "off"

var keysModeChoices = []string{"closed", "log", "open", KeysModeOff}

// checkKeysMode omits "off" from its text, because the stored refusal is frozen. Operators see [InvalidSettingError].
func checkKeysMode(s *Settings) string {
	return requirementIfViolated(slices.Contains(keysModeChoices, s.Paste69.KeysMode), "closed, log or open")
}
