package web

import (
	"net/http"
	"slices"
	"testing"
)

func TestSetContentPolicy(t *testing.T) {
	t.Parallel()
	plain, styled, page, media := plainPolicy, styledPolicy, pagePolicy, mediaPolicy
	for _, tt := range []struct {
		types    []string
		want     [4][]string // by Place
		viewable bool
	}{
		{[]string{"text/plain", "", "application/json", "text/xml", "audio/x+xml", "image/x+xml", "audio", "audio/wav text/html"}, [4][]string{plain, styled, plain, nil}, false},
		{[]string{"image/png", "IMAGE/JPEG; a=b"}, [4][]string{plain, styled, plain, nil}, true},
		{[]string{"text/html", " TEXT/Html ; charset=utf-8", "application/xhtml+xml"}, [4][]string{plain, styled, page, nil}, false},
		{[]string{"image/svg+xml", "Image/SVG+XML;charset=utf-8"}, [4][]string{styled, styled, page, nil}, false},
		{[]string{"application/pdf"}, [4][]string{styled, styled, styled, nil}, false},
		{[]string{"audio/wav", "Video/MP4", "video/webm;codecs=vp8,opus", `video/webm; codecs="vp8, vorbis"`, "application/ogg"}, [4][]string{media, media, media, nil}, true},
		{[]string{"audio/wav,text/html", "audio/wav; a=b, text/html", `audio/wav; a="\"", text/html`, "text/html,audio/wav", "image/png;,text/html"}, [4][]string{plain, styled, plain, plain}, false},
	} {
		for _, contentType := range tt.types {
			for at, want := range tt.want {
				h := http.Header{"Content-Type": {contentType}}
				SetContentPolicy(h, Place(at))
				if got := h["Content-Security-Policy"]; !slices.Equal(got, want) || IsImageOrMedia(h) != tt.viewable {
					t.Errorf("%q at place %d: policy %q, want %q; image or media: %t", contentType, at, got, want, IsImageOrMedia(h))
				}
			}
		}
	}
}
