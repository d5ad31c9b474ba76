package storage_test

import (
	"fmt"
	"io"
	"log"
	"strings"

	"ringbin/storage"
)

// The CID of short content contains the content itself.
func ExampleSumCID() {
	cid := storage.SumCID([]byte("Hello, world"))
	fmt.Println(cid)
	fmt.Println(cid.Size(), cid.Inline(), string(cid.Content()))
	// Output:
	// AAAAAAAMSGVsbG8sIHdvcmxk
	// 12 true Hello, world
}

// A Hasher computes the CID of a stream, such as a file that does not fit in memory.
func ExampleHasher() {
	h := storage.NewHasher()
	if _, err := io.Copy(h, strings.NewReader(strings.Repeat("a", 1000))); err != nil {
		log.Fatal(err)
	}
	cid, err := h.CID()
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(cid)
	fmt.Println(cid.Size(), cid.Inline())
	// Output:
	// AAAAAAPoZ7pVNaRuP4bb--2Mu68BJcdu1Un_iwueA-DIjPkPpjT6exK0fXe2lN5Iis6NmmWWfclt9ZlyfTKSqNnUR3Cclw
	// 1000 false
}
