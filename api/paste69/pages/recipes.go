package pages

import (
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"strings"

	"ringbin/api/site"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// recipes holds the generators of config files for upload tools such as ShareX. The map's keys are the file
// names that the docs page offers for download.
var recipes = map[string]func(Docs) string{
	"ringbin.sxcu": shareXUploader, "ringbin-links.sxcu": shareXShortener, "flameshot.sh": flameshotScript,
}

// ServeToolConfig answers GET /docs/:name with the named config file or script for an upload tool, such as ShareX.
func ServeToolConfig(w http.ResponseWriter, s Docs, name string) error {
	write, found := recipes[name]
	if !found {
		return &storage.Error{Op: "pages.ServeToolConfig", Kind: storage.KindNotFound, Code: errcode.NotFound, Text: "Not found"}
	}
	text := write(s)
	h := w.Header()
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Content-Disposition", `attachment; filename="`+name+`"`)
	h.Set("Cache-Control", site.CacheCheck)
	h.Set("Content-Length", strconv.Itoa(len(text)))
	_, _ = io.WriteString(w, text) // on an error the client is gone
	return nil
}

// shareXConfig is a custom uploader of ShareX (.sxcu), with its members in the order
// in which ShareX writes them.
type shareXConfig struct {
	Version         string
	Name            string
	DestinationType string
	RequestMethod   string
	RequestURL      string
	Headers         map[string]string
	Body            string
	Arguments       map[string]string `json:",omitempty"`
	FileFormName    string            `json:",omitempty"`
	URL             string
	DeletionURL     string
	ErrorMessage    string
}

func newShareXConfig(kind string) shareXConfig {
	return shareXConfig{
		Version:         "15.0.0",
		Name:            siteName,
		DestinationType: kind,
		RequestMethod:   http.MethodPost,
		Headers:         map[string]string{"Accept": "application/json", "Authorization": "Bearer YOUR_PASTE69_KEY"},
		URL:             "{json:url}",
		DeletionURL:     "{json:delete_url}",
		ErrorMessage:    "{json:error}",
	}
}

// shareXUploader returns the ShareX config for uploading images, text and files. The config takes
// URLs from the top level of the JSON response, because those are absolute, as ShareX requires. It
// has a placeholder for the API key only if uploads need one, because the server rejects the placeholder itself.
func shareXUploader(s Docs) string {
	c := newShareXConfig("ImageUploader, TextUploader, FileUploader")
	if s.Anonymous {
		delete(c.Headers, "Authorization")
	}
	c.RequestURL, c.Body, c.FileFormName = s.URL("/p"), "MultipartFormData", "file"
	return indentJSON(c)
}

// shareXShortener returns the ShareX config for shortening URLs. Users have to fill in their API key.
func shareXShortener(s Docs) string {
	c := newShareXConfig("URLShortener")
	c.Name += " links"
	c.RequestURL, c.Body, c.Arguments = s.URL("/u"), "FormURLEncoded", map[string]string{"url": "{input}"}
	return indentJSON(c)
}

func indentJSON(c shareXConfig) string {
	var b strings.Builder
	out := json.NewEncoder(&b)
	out.SetEscapeHTML(false)
	out.SetIndent("", "  ")
	if err := out.Encode(c); err != nil {
		panic(err) // strings and maps of strings always encode
	}
	return b.String()
}

// flameshotScript returns a shell script that takes a screenshot, uploads it and copies the link to the clipboard.
func flameshotScript(s Docs) string {
	return strings.ReplaceAll(flameshotText, "SERVER", "'"+strings.ReplaceAll(s.Base, "'", `'\''`)+"'")
}

const flameshotText = `#!/bin/sh
# Uploads a screenshot and copies its link. Requires flameshot, curl, jq, and xclip or wl-copy.
set -eu
server=SERVER
key=${RINGBIN_PASTE_KEY:-}
case ${RINGBIN_KEY:-} in p69_*) key=${key:-$RINGBIN_KEY} ;; esac # only if it is a Paste69 key

shot=$(mktemp)
trap 'rm -f "$shot"' EXIT
flameshot gui --raw >"$shot"
head -c 4 "$shot" | grep -q PNG || exit 0 # cancelled

link=$(curl -sS ${key:+-H "Authorization: Bearer $key"} \
  -F "file=@$shot;filename=screenshot.png" "$server/p" |
  jq -er 'if .success then .url else error(.error) end')

if [ -n "${WAYLAND_DISPLAY:-}" ]; then
  printf %s "$link" | wl-copy
else
  printf %s "$link" | xclip -selection clipboard
fi
printf '%s\n' "$link"
`
