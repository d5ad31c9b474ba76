package optionfile

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"
)

// variable matches a path up to the end of its first element with $NAME, ${NAME}, $(NAME) or %NAME%.
var variable = regexp.MustCompile(`^.*?(\$[A-Za-z_{(]|%[A-Za-z_]{3,}%)[^/]*`)

// InvalidPathReason returns "" if a path means what it appears to mean, and otherwise describes valid paths. It rejects
// what only a shell would interpret: ~, environment variables, quotes and surrounding white space. Taken
// literally, such a path would put data in an unexpected place that depends on the working directory.
//
// These paths are not expanded, because earlier versions took them literally: a node would no longer find its data.
// For the same reason a path that exists is accepted. So is any path that begins with ./.
func InvalidPathReason(path string) (want string) {
	const literal = ". For a file or directory of that name, begin the path with ./"
	slashed := filepath.ToSlash(path)
	switch {
	case strings.HasPrefix(slashed, "./") || exists(path):
		return ""
	case path != strings.TrimFunc(path, unicode.IsSpace):
		return "a path that does not begin or end with white space" + literal
	case strings.IndexAny(path, `"'`) == 0:
		return "a path without quotes around it" + literal
	case strings.IndexAny(path, "~$%") == 0:
		return "a full path, because ~ and environment variables are not expanded" + literal
	}
	if parent := variable.FindString(slashed); parent != "" && !exists(parent) {
		return "a path without environment variables, because they are not expanded. If the name is meant literally, create it first"
	}
	return ""
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
