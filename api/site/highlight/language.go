package highlight

import (
	"regexp"

	"github.com/alecthomas/chroma/v2"
	"github.com/alecthomas/chroma/v2/lexers"
)

// languageHeadBytes is how much of a text is used to detect its language.
const languageHeadBytes = 16 << 10

// signatures are patterns that occur in one language and hardly in any other. The first match
// wins. A text without a match stays plain, because coloured prose is worse than plain code.
var signatures = []struct {
	pattern  *regexp.Regexp
	language string
}{
	{regexp.MustCompile(`^(?:.*\n)?.*xml version=`), "XML"},
	{regexp.MustCompile(`^<\?php`), "PHP"},
	{regexp.MustCompile(`(?i)^<!doctype html|^<html`), "HTML"},
	{regexp.MustCompile(`(?m)^diff --git |^--- .*\n\+\+\+ .*\n@@ `), "Diff"},
	{regexp.MustCompile(`(?m)^package \w+$`), "Go"},
	{regexp.MustCompile(`(?m)^package [\w.]+;$`), "Java"},
	{regexp.MustCompile(`(?m)^#include [<"]`), "C++"},
	{regexp.MustCompile(`(?m)^use (?:strict|warnings);`), "Perl"},
	{regexp.MustCompile(`(?m)^(?:pub )?fn \w+.*[{>]|^use \w+::`), "Rust"},
	{regexp.MustCompile(`(?m)^(?:async )?def \w+\(.*\).*:$|^from [\w.]+ import `), "Python"},
	{regexp.MustCompile(`(?m)^export \w+=|^(?:fi|done|esac)$`), "Shell"},
	{regexp.MustCompile(`(?m)^(?:export |import .* from ['"])|^(?:const|let) \w+ = |=> \{$`), "JavaScript"},
	{regexp.MustCompile(`(?i)^\s*(?:select\s[^;]*\sfrom|create table|insert into|update \w+ set)\s`), "SQL"},
	{regexp.MustCompile(`^\s*[\[{]\s*(?:"(?:[^"\\]|\\.)*"\s*:|\{\s*")`), "JSON"},
	{regexp.MustCompile(`(?m)^using System\b.*;$|^namespace [\w.]+;?$`), "C#"},
	{regexp.MustCompile(`(?m)^\s*public (?:static |final |abstract )*(?:class|interface|enum|void) \w+`), "Java"},
	{regexp.MustCompile(`(?m)^import (?:Foundation|SwiftUI|UIKit)$|^\s*func \w+\(.*\) -> `), "Swift"},
	{regexp.MustCompile(`(?m)^func .*\{$`), "Go"},
	{regexp.MustCompile(`(?m)^\s*(?:\w+ )?fun \w+\(.*[{=]`), "Kotlin"},
	{regexp.MustCompile(`(?m)^\s*local (?:function )?\w+(?: = |\()`), "Lua"},
	{regexp.MustCompile(`(?m)^require ['"]|^\s*def \w+[?!]?(?:\(.*\))?$`), "Ruby"},
	{regexp.MustCompile(`(?m)^(?:static )?(?:int|void|char|double|struct \w+) \*?\w+\(.*\)\s*\{`), "C"},
	{regexp.MustCompile(`(?m)^(?:interface|type) \w+ (?:= )?\{$`), "TypeScript"},
	{regexp.MustCompile(`(?m)^[.#@:\w][^;{}\n]*\{\n?\s*[\w-]+: ?[^\s;{}][^;{}\n]*;`), "CSS"},
	{regexp.MustCompile(`(?m)^\[[\w. -]+\]\n[\w.-]+ ?= ?`), "INI"},
}

// Hint is what is known about a text besides its bytes. All fields are
// optional.
type Hint struct {
	Language  string // if set, the next three fields are ignored; without a lexer for it the text is plain
	Filename  string
	Extension string // without its dot
	MediaType string

	// Source is the unique name of the paste or object that has the text. Later views of it are then faster.
	Source string
}

// chooseLexer returns the lexer for a text, or nil for plain text. It decides by the first of these
// that is known: the language in hint, the name and extension, the media type, the content.
func chooseLexer(hint Hint, text string) chroma.Lexer {
	if hint.Language != "" {
		return lexerByName(hint.Language)
	}
	head := []byte(text[:min(len(text), languageHeadBytes)])
	for _, find := range []func() chroma.Lexer{
		func() chroma.Lexer { return lexerByFilename(hint.Filename) },
		func() chroma.Lexer { return lexerByExtension(hint.Extension, head) },
		func() chroma.Lexer { return lexerByMediaType(hint.MediaType) },
		func() chroma.Lexer { return lexerByContent(head) },
	} {
		if lexer := find(); lexer != nil {
			return lexer
		}
	}
	return nil
}

// lexerByName returns the lexer of a language, or nil if the language is plain text or has none.
func lexerByName(name string) chroma.Lexer {
	if name == "" {
		return nil
	}
	if lexer := lexers.Get(name); lexer != nil && lexer != lexers.Fallback && lexer.Config().Name != "plaintext" {
		return lexer
	}
	return nil
}

func lexerByMediaType(mediaType string) chroma.Lexer {
	if mediaType == "" || mediaType == "text/plain" || mediaType == "application/octet-stream" {
		return nil
	}
	return lexers.MatchMimeType(mediaType)
}

// lexerByContent returns the lexer for content without a known name or type. It first looks for a
// shebang or an editor's modeline.
func lexerByContent(head []byte) chroma.Lexer {
	for _, strategy := range []func([]byte) chroma.Lexer{lexerByShebang, lexerByModeline} {
		if lexer := strategy(head); lexer != nil {
			return lexer
		}
	}
	for _, signature := range signatures {
		if signature.pattern.Match(head) {
			return lexerByName(signature.language)
		}
	}
	return nil
}
