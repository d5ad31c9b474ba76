package webhook

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"ringbin/storage/meta"
)

// Limits of one delivery.
const (
	eventTimeout = 10 * time.Second
	responseMax  = 64 << 10 // bytes of a response that are read, so that the connection can be used again
)

// lostHeader is the header with the number of events that were dropped because their webhook was down for too long.
const lostHeader = "X-Ringbin-Lost"

// newClient returns a client that follows no redirects: only the operator chooses where events go.
func newClient(dial func(ctx context.Context, network, addr string) (net.Conn, error)) *http.Client {
	return &http.Client{
		Transport:     &http.Transport{DialContext: dial, TLSHandshakeTimeout: eventTimeout, IdleConnTimeout: eventPauseMax, MaxIdleConnsPerHost: 2},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// postEvent posts an event. It returns an error unless the webhook accepts it with a status of 2xx. Errors do not contain the
// URL, which may have secrets.
func postEvent(ctx context.Context, client *http.Client, to, token string, e meta.Event, lost int64) error {
	ctx, cancel := context.WithTimeout(ctx, eventTimeout)
	defer cancel()
	body, err := json.Marshal(eventMessage(e))
	if err != nil {
		return fmt.Errorf("event: %w", err)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, to, bytes.NewReader(body))
	if err != nil {
		return errors.New("the URL of the target is not valid")
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "ringbin")
	if token != "" {
		r.Header.Set("Authorization", authorizationHeader(token))
	}
	if lost > 0 {
		r.Header.Set(lostHeader, strconv.FormatInt(lost, 10))
	}
	response, err := client.Do(r)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err
	}
	if err != nil {
		return fmt.Errorf("post: %w", err)
	}
	_, _ = io.CopyN(io.Discard, response.Body, responseMax) // only the status counts
	_ = response.Body.Close()
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("the target responded with status %d", response.StatusCode)
	}
	return nil
}

// authorizationHeader returns the Authorization header for a token. A token that contains a space, such
// as "Basic ...", is used unchanged.
func authorizationHeader(token string) string {
	if strings.Contains(token, " ") {
		return token
	}
	return "Bearer " + token
}

// changeNames maps each kind of change to its S3 event name.
var changeNames = map[meta.EventChange]string{
	meta.EventPut: "s3:ObjectCreated:Put", meta.EventCopy: "s3:ObjectCreated:Copy", meta.EventComplete: "s3:ObjectCreated:CompleteMultipartUpload",
	meta.EventDelete: "s3:ObjectRemoved:Delete", meta.EventMarker: "s3:ObjectRemoved:DeleteMarkerCreated",
}

// userMetadata returns an object's metadata under the names that MinIO uses, such as X-Amz-Meta-Order.
func userMetadata(e meta.Event) map[string]string {
	all := map[string]string{}
	if e.ContentType != "" {
		all["content-type"] = e.ContentType
	}
	for name, value := range e.Meta {
		all[http.CanonicalHeaderKey("x-amz-meta-"+name)] = value
	}
	return all
}

// eventMessage returns the message about an event, in the form that MinIO's webhooks have.
func eventMessage(e meta.Event) any {
	type principal struct {
		ID string `json:"principalId"`
	}
	type bucket struct {
		Name  string    `json:"name"`
		Owner principal `json:"ownerIdentity"`
		ARN   string    `json:"arn"`
	}
	type object struct {
		Key         string            `json:"key"` // encoded as in a query
		Size        int64             `json:"size,omitempty"`
		ETag        string            `json:"eTag,omitempty"`
		ContentType string            `json:"contentType,omitempty"`
		Metadata    map[string]string `json:"userMetadata,omitempty"`
		Version     string            `json:"versionId,omitempty"`
		Sequencer   string            `json:"sequencer"` // increases with each event, also when compared as a string
	}
	type entity struct {
		Schema        string `json:"s3SchemaVersion"`
		Configuration string `json:"configurationId"`
		Bucket        bucket `json:"bucket"`
		Object        object `json:"object"`
	}
	type record struct {
		Version  string            `json:"eventVersion"`
		Source   string            `json:"eventSource"`
		Region   string            `json:"awsRegion"`
		Time     string            `json:"eventTime"`
		Name     string            `json:"eventName"`
		User     principal         `json:"userIdentity"`
		Request  map[string]string `json:"requestParameters"`
		Response map[string]string `json:"responseElements"`
		S3       entity            `json:"s3"`
	}
	name, owner, writer := changeNames[e.Change], principal{e.Account}, principal{cmp.Or(e.Guest, e.Account)}
	return struct {
		EventName string
		Key       string
		Records   []record
	}{
		EventName: name, Key: e.Bucket + "/" + e.Key,
		Records: []record{{
			Version: "2.0", Source: "minio:s3", Region: "ringbin", Time: time.UnixMilli(e.Date).UTC().Format("2006-01-02T15:04:05.000Z"), Name: name,
			User: writer, Request: map[string]string{"principalId": writer.ID}, Response: map[string]string{},
			S3: entity{
				Schema: "1.0", Configuration: "Config", Bucket: bucket{Name: e.Bucket, Owner: owner, ARN: "arn:aws:s3:::" + e.Bucket},
				Object: object{
					Key: url.QueryEscape(e.Key), Size: e.Size, ETag: e.ETag, ContentType: e.ContentType, Version: e.Version,
					Metadata: userMetadata(e), Sequencer: e.Sequencer(),
				},
			},
		}},
	}
}
