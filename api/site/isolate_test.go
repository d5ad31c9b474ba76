package site

import (
	"html/template"
	"strings"
	"testing"
)

func TestValuesAreIsolatedOnlyWhereElementsAreAllowed(t *testing.T) {
	t.Parallel()
	const page = `<title>{{.}}</title>{{$name := .}}<a{{if .}} title="{{.}}"{{end}}>{{with .}}{{$name}}{{end}}</a><textarea>{{.}}</textarea>{{.}}`
	sheet := template.Must(template.New("page").Funcs(templateFuncs()).Parse(page))
	isolateValues(sheet)

	for value, want := range map[string]string{
		"a<b":       `<title>a&lt;b</title><a title="a&lt;b">a&lt;b</a><textarea>a&lt;b</textarea>a&lt;b`,
		"א<b":       `<title>א&lt;b</title><a title="א&lt;b"><bdi>א&lt;b</bdi></a><textarea>א&lt;b</textarea><bdi>א&lt;b</bdi>`,
		"a\u202egp": `</textarea><bdi>a<span class="turn" title="U+202E"></span>gp</bdi>`,
	} {
		var got strings.Builder
		if err := sheet.Execute(&got, value); err != nil || !strings.HasSuffix(got.String(), want) {
			t.Errorf("%q gives %s, %v", value, got.String(), err)
		}
	}
}
