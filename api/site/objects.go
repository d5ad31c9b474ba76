package site

import (
	"net/url"

	"ringbin/node"
)

// PublicObjectURL returns the URL at which anonymous clients read a public object or folder. It returns "" if the
// setting s3.confine_public_objects rules out the site's address, and this node knows no other.
func (s Site) PublicObjectURL(n *node.Service, bucket, key string) string {
	path := "/" + (&url.URL{Path: key}).EscapedPath()
	u, err := url.Parse(s.Base)
	switch domain := n.Config().S3Domain; {
	case err != nil:
		return ""
	case domain != "":
		host := bucket + "." + domain
		if port := u.Port(); port != "" {
			host += ":" + port
		}
		return u.Scheme + "://" + host + path
	case !n.Settings().S3.ConfinePublicObjects:
		return s.URL("/" + bucket + path)
	}
	if base := n.S3PortURL(s.Base); base != "" {
		return base + "/" + bucket + path
	}
	return ""
}
