// Package serve has the commands that run and set up nodes: serve, init, config, dev, standby and healthcheck. It also
// has the entry point with which the image takes MinIO's place.
package serve
