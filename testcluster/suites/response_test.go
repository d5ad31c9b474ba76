package suites

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringbin/testcluster/testenv"
)

// response holds what is compared of a response.
type response struct {
	status string              // with the error code, as in "404 NoSuchKey"
	values map[string][]string // by "header NAME", "element PATH" or "body"
}

// send sends a request and sets the variables that it captures. It reads the connection itself, because net/http
// changes the spelling of header names.
func (s *server) send(q request) (response, error) {
	r, err := s.buildRequest(q)
	if err != nil {
		return response{}, err
	}
	conn, err := net.Dial("tcp", r.URL.Host)
	if err != nil {
		return response{}, err
	}
	defer func() { _ = conn.Close() }()
	if err := conn.SetDeadline(time.Now().Add(testenv.Scale(time.Minute))); err != nil {
		return response{}, err
	}
	writeErr := r.Write(conn) // a server may respond without reading the whole body
	var raw bytes.Buffer
	resp, err := http.ReadResponse(bufio.NewReader(io.TeeReader(conn, &raw)), r)
	if err != nil {
		return response{}, cmp.Or(writeErr, err)
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return response{}, err
	}
	header, _, _ := strings.Cut(raw.String(), "\r\n\r\n")
	out := parseResponse(resp.StatusCode, header, body)
	for name, source := range q.captures {
		s.variables[name] = cmp.Or(resp.Header.Get(source), out.firstElement(source))
	}
	s.maskValues(out)
	return out, nil
}

func parseResponse(status int, header string, body []byte) response {
	out := response{status: strconv.Itoa(status), values: map[string][]string{}}
	if !out.addElements(body) && len(body) > 0 {
		out.values["body"] = []string{string(body)}
	}
	if code := out.values["element Error/Code"]; code != nil {
		out.status += " " + code[0]
	}
	for _, line := range strings.Split(header, "\r\n")[1:] {
		name, value, _ := strings.Cut(line, ": ")
		if name == "Content-Length" && len(body) > 0 {
			value = "*" // the body is compared instead
		}
		out.values["header "+name] = append(out.values["header "+name], value)
	}
	return out
}

// addElements adds the text of each element that has no children, and reports whether the body is XML. An empty
// element is left out, because clients treat it like a missing one.
func (r response) addElements(body []byte) bool {
	if !bytes.HasPrefix(body, []byte("<")) {
		return false
	}
	var path []string
	var text string
	for d := xml.NewDecoder(bytes.NewReader(body)); ; {
		token, err := d.Token()
		if err != nil {
			return errors.Is(err, io.EOF)
		}
		switch token := token.(type) {
		case xml.StartElement:
			if path, text = append(path, token.Name.Local), ""; len(path) == 1 {
				r.values["root element"] = []string{path[0]}
				path[0] = strings.ToUpper(path[0][:1]) + path[0][1:] // a difference in case is reported once, not for each child
			}
		case xml.CharData:
			text += string(token)
		case xml.EndElement:
			if name := "element " + strings.Join(path, "/"); strings.TrimSpace(text) != "" {
				r.values[name] = append(r.values[name], text)
			}
			path, text = path[:len(path)-1], ""
		}
	}
}

func (r response) firstElement(name string) string {
	for _, key := range slices.Sorted(maps.Keys(r.values)) {
		if strings.HasSuffix(key, "/"+name) {
			return r.values[key][0]
		}
	}
	return ""
}

var (
	// opaque matches the headers and elements whose values each server chooses freely.
	opaque = regexp.MustCompile(`(?i)[ /-](Date|Last-?Modified|CreationDate|Initiated|Request-?Id|Message|Error-Desc|ID|DisplayName|(Next)?ContinuationToken)$`)
	// generatedID matches those that hold a version or upload ID.
	generatedID = regexp.MustCompile(`(?i)(Version-?Id|UploadId)(Marker)?$`)
)

const valueBytesMax = 400 // a longer value is compared by its hash

// maskValues replaces the values that must differ between two servers. A captured value becomes the name of its
// variable, so that the comparison still shows whether both servers mean the same version or upload.
func (s *server) maskValues(r response) {
	for name, values := range r.values {
		for i, value := range values {
			for _, address := range s.addresses {
				value = strings.ReplaceAll(value, address, "HOST")
			}
			variable := s.variableWith(value)
			switch {
			case generatedID.MatchString(name):
				if value != "null" {
					value = cmp.Or(variable, "*")
				}
			case opaque.MatchString(name) && !strings.HasSuffix(name, "Rule/ID") && !strings.HasSuffix(name, "Until-Date"):
				value = "*"
			case len(value) > valueBytesMax:
				value = fmt.Sprintf("%d bytes with SHA-256 %.8x", len(value), sha256.Sum256([]byte(value)))
			}
			values[i] = value
		}
	}
}

func (s *server) variableWith(value string) string {
	for _, name := range slices.Sorted(maps.Keys(s.variables)) {
		if s.variables[name] == value {
			return "$" + name
		}
	}
	return ""
}

// compareResponses returns a line for each difference. If status or error code differ, it returns only that.
func compareResponses(minio, ringbin response) []string {
	if minio.status != ringbin.status {
		return []string{"status: " + minio.status + " / " + ringbin.status}
	}
	names := maps.Clone(minio.values)
	maps.Copy(names, ringbin.values)
	var differences []string
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if a, b := minio.values[name], ringbin.values[name]; !slices.Equal(a, b) {
			differences = append(differences, name+": "+formatValues(a)+" / "+formatValues(b))
		}
	}
	return differences
}

func formatValues(values []string) string {
	if values == nil {
		return "none"
	}
	return strings.ReplaceAll(strings.Join(values, ", "), "\n", `\n`)
}
