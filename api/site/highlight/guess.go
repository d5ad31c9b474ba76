package highlight

// GuessLanguage returns the language of a text. It uses hint and the first bytes of the text. The result
// is a valid Hint.Language, or "" for plain text.
func GuessLanguage(hint Hint, text []byte) string {
	lexer := chooseLexer(hint, string(text[:min(len(text), languageHeadBytes)]))
	if lexer == nil {
		return ""
	}
	if aliases := lexer.Config().Aliases; len(aliases) > 0 {
		return aliases[0]
	}
	return lexer.Config().Name
}
