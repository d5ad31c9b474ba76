package client

import (
	"io"
	"mime"
	"mime/multipart"
	"net/http"

	"ringbin/storage"
)

func isUnnamedUpload(r *http.Request) bool {
	isUpload := r.Method == http.MethodPost && r.URL.Path == "/api/content"
	return isUpload && r.Header.Get("X-Content-Hash") == "" && r.Header.Get("Content-Encoding") == ""
}

// serveUnnamedUpload hashes what the node reads, and records the upload under that CID. An upload of unknown content
// would excuse a double charge for any of the journal's.
func (j *Journal) serveUnnamedUpload(next http.Handler, w http.ResponseWriter, r *http.Request) {
	named := r.Clone(r.Context())
	read, written := io.Pipe()
	hashed := make(chan []storage.CID)
	go func() {
		cids := hashParts(named.Header.Get("Content-Type"), read)
		_, _ = io.Copy(io.Discard, read) // the node may read beyond the last part
		hashed <- cids
	}()

	defer func() {
		_ = written.Close()
		for _, cid := range <-hashed {
			named.Header.Set("X-Content-Hash", cid.String())
			j.recordOther(named)
		}
	}()

	watched := r.Clone(r.Context())
	watched.Body = struct {
		io.Reader
		io.Closer
	}{io.TeeReader(r.Body, written), r.Body}
	next.ServeHTTP(w, watched)
}

// hashParts returns the CID of each part of a form, or that of any other body.
func hashParts(contentType string, body io.Reader) (cids []storage.CID) {
	add := func(content io.Reader) {
		hasher := storage.NewHasher()
		_, _ = io.Copy(hasher, content) // the node refuses what is cut off
		if cid, err := hasher.CID(); err == nil {
			cids = append(cids, cid)
		}
	}

	mediaType, params, _ := mime.ParseMediaType(contentType)
	if mediaType != "multipart/form-data" {
		add(body)
		return cids
	}

	form := multipart.NewReader(body, params["boundary"])
	for {
		part, err := form.NextPart()
		if err != nil {
			return cids
		}
		add(part)
	}
}
