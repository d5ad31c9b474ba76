package highlight

import (
	"regexp"
	"strings"
	"testing"
)

func TestLanguage(t *testing.T) {
	t.Parallel()
	const goCode = "package main\n\nimport \"fmt\"\n\nfunc main() {\n\tx := 1\n\tfmt.Println(x)\n}\n"
	const prose = "The quick brown fox jumps over the lazy dog.\nIt was a dark night; the dog slept.\n\nNothing else happened.\n"
	for _, c := range []struct{ name, extension, mediaType, text, want string }{
		{"a.go", "go", "text/plain", "", "Go"},
		{"a.py", "py", "text/plain", "x", "Python"},
		{"a.rs", "rs", "text/plain", "fn main() {}", "Rust"},
		{"a.h", "h", "text/plain", "#include <vector>\nclass A { public: std::vector<int> b; };\n", "C++"},
		{"a.h", "h", "text/plain", "#include <stdio.h>\nint main(void);\n", "C"},
		{"a.ts", "ts", "text/plain", "const a: number = 1;\nexport default a;\n", "TypeScript"},
		{"a.md", "md", "text/markdown", "# a", "markdown"},
		{"Dockerfile", "txt", "text/plain", "FROM scratch\n", "Docker"},
		{"Makefile", "txt", "text/plain", "all:\n\ttrue\n", "Makefile"},
		{"a.go", "py", "text/plain", "", "Python"}, // the extension counts more than the name
		{"paste.txt", "txt", "application/json", `{"a":1}`, "JSON"},
		{"paste", "", "text/html", "<p>x", "HTML"},
		{"paste.txt", "txt", "text/plain", "#!/bin/sh\necho x\n", "Bash"},
		{"paste.txt", "txt", "text/plain", "#!/usr/bin/env python3\nx\n", "Python"},
		{"paste.txt", "txt", "text/plain", "#!/usr/bin/env -S A=b python3.11 -u\nx\n", "Python"},
		{"paste.txt", "txt", "text/plain", "#! /usr/bin/perl5.8 -w\nx\n", "Perl"},
		{"paste.txt", "txt", "text/plain", "#!\n", ""},
		{"paste.txt", "txt", "text/plain", "#!/usr/bin/env\n", ""},
		{"paste.txt", "txt", "text/plain", "// -*- tab: 4; mode: ruby; x: y -*-\n", "Ruby"},
		{"paste.txt", "txt", "text/plain", "# -*- ruby -*-\n", "Ruby"},
		{"paste.txt", "txt", "text/plain", "x\n# vim: set ft=python :\n", "Python"},
		{"paste.txt", "txt", "text/plain", "<?xml version=\"1.0\"?>\n<a/>\n", "XML"},
		{"paste.txt", "txt", "text/plain", goCode, "Go"},
		{"paste.txt", "txt", "text/plain", prose, ""},
		{"paste.txt", "txt", "text/plain", "def f(a):\n    return a\n", "Python"},
		{"paste.txt", "txt", "text/plain", "diff --git a/x b/x\n--- a/x\n+++ b/x\n@@ -1 +1 @@\n-a\n+b\n", "Diff"},
		{"paste.txt", "txt", "text/plain", "SELECT a,\n b FROM c;\n", "SQL"},
		{"paste.txt", "txt", "text/plain", "[{\"a\": 1}]", "JSON"},
		{"paste.txt", "txt", "text/plain", "use strict;\nuse Data::Dumper;\n", "Perl"},
		{"paste.txt", "txt", "text/plain", "if [ -f a ]; then\n  echo b\nfi\n", "Bash"},
		{"paste.txt", "txt", "text/plain", "using System;\nclass A {}\n", "C#"},
		{"paste.txt", "txt", "text/plain", "public class A {\n}\n", "Java"},
		{"paste.txt", "txt", "text/plain", "func twice(a: Int) -> Int {\n  2 * a\n}\n", "Swift"},
		{"paste.txt", "txt", "text/plain", "func (a *b) c() {\n}\n", "Go"},
		{"paste.txt", "txt", "text/plain", "fun main() {\n  println(1)\n}\n", "Kotlin"},
		{"paste.txt", "txt", "text/plain", "local a = 1\nprint(a)\n", "Lua"},
		{"paste.txt", "txt", "text/plain", "class A\n  def empty?\n    true\n  end\nend\n", "Ruby"},
		{"paste.txt", "txt", "text/plain", "int main(void)\n{\n\treturn 0;\n}\n", "C"},
		{"paste.txt", "txt", "text/plain", "interface A {\n  b: string;\n}\n", "TypeScript"},
		{"paste.txt", "txt", "text/plain", "a:hover, .b {\n  color: red;\n}\n", "CSS"},
		{"paste.txt", "txt", "text/plain", "[server]\nport = 1\n", "INI"},
		{"paste.txt", "txt", "text/plain", "Dear all,\n\nwe had fun there (see [1]).\nFrom: me; to: you;\n", ""},
		{"a.pl", "pl", "text/plain", "x", "Perl"},
		{"a.m", "m", "text/plain", "x", "Matlab"},
		{"a.m", "m", "text/plain", "#import <a.h>\n", "Objective-C"},
		{"a.pm", "pm", "text/plain", "use strict;\nclass A;\n", "Perl"},
		{"a.pm", "pm", "text/plain", "use v6;\nuse strict;\n", "Raku"},
		{"a.sql", "sql", "text/plain", "x", "SQL"},
		{"a.sql", "sql", "text/plain", "DECLARE @a int;\n", "Transact-SQL"},
		{"a.JSX", "JSX", "text/plain", "x", "JavaScript"},
		{"a.GO", "GO", "text/plain", "x", "Go"},
		{"a.xml.dist", "xml.dist", "text/plain", "x", "XML"},
		{"paste.txt", "txt", "text/plain", "#!/usr/bin/env node\nx\n", "JavaScript"},
		{"notes.log", "log", "text/plain", "2030-01-01 INFO started\n2030-01-01 INFO stopped\n2030-01-01 ok\n", ""},
		{"a.nosuchthing", "nosuchthing", "text/plain", prose, ""},
		{"a.[", "", "", "", ""},
	} {
		got := ""
		if lexer := chooseLexer(Hint{Filename: c.name, Extension: c.extension, MediaType: c.mediaType}, c.text); lexer != nil {
			got = lexer.Config().Name
		}
		if got != c.want {
			t.Errorf("%s (%q, %s): %q, want %q", c.name, c.extension, c.mediaType, got, c.want)
		}
	}
}

// A language that is named in the hint decides, whatever the text looks like.
func TestNamedLanguage(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"php": "PHP", "C++": "C++", "javascript": "JavaScript", "plaintext": "", "no-such": ""} {
		got := ""
		if lexer := chooseLexer(Hint{Language: name, Filename: "a.go"}, "package main\n"); lexer != nil {
			got = lexer.Config().Name
		}
		if got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

// TestTablesAreValid also fails if an upgrade of chroma renames a lexer.
func TestTablesAreValid(t *testing.T) {
	t.Parallel()
	checkLexer := func(name string) {
		if lexer := lexerByName(name); lexer == nil || lexer.Config().Name != name {
			t.Errorf("chroma has no lexer %q", name)
		}
	}
	owners := map[[2]string]string{}
	for _, l := range languages {
		checkLexer(l.lexer)
		for list, words := range map[string]string{"extension": l.extensions, "file name": l.filenames, "interpreter": l.interpreters, "mode": l.modes} {
			for word := range strings.FieldsSeq(words) {
				if other := owners[[2]string{list, word}]; other != "" {
					t.Errorf("the %s %s belongs to both %s and %s", list, word, other, l.lexer)
				}
				owners[[2]string{list, word}] = l.lexer
			}
		}
	}
	for extension, rules := range contentRules {
		for _, rule := range rules {
			if rule.lexer != "" {
				checkLexer(rule.lexer)
			}
			for _, pattern := range []string{rule.match, rule.also, rule.unless} {
				if _, err := regexp.Compile(pattern); err != nil {
					t.Errorf("%s: %v", extension, err)
				}
			}
		}
	}
}
