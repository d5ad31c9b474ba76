package node

import (
	"net"
	"net/url"
	"slices"
	"strings"
)

// SiteURL returns the address at which users most likely reach this node's web pages. It is meant for messages to the
// operator that do not come from a request to the public port.
func (s *Service) SiteURL() string {
	cfg := s.n.cfg
	// A proxy that serves pastes below a path prefix does not forward the other pages.
	if base, err := url.Parse(strings.TrimRight(cfg.PasteBaseURL, "/")); err == nil && base.Host != "" && base.Path == "" {
		return base.String()
	}
	own := s.n.addresses.Advertised().HTTP
	if s.n.certs == nil {
		return "http://" + strings.TrimSuffix(own, ":80")
	}
	host, port, _ := net.SplitHostPort(own) // it is the address of a listener
	if pair, err := s.n.certs.Get(nil); err == nil && pair.Leaf.VerifyHostname(host) != nil {
		names := pair.Leaf.DNSNames
		if i := slices.IndexFunc(names, func(name string) bool { return !strings.HasPrefix(name, "*") }); i >= 0 {
			host = names[i]
		}
	}
	return "https://" + strings.TrimSuffix(net.JoinHostPort(host, port), ":443")
}

// linkSiteURL returns the address for login links, or "" if only a request could tell it.
func (s *Service) linkSiteURL() string {
	if base := s.n.cfg.PasteBaseURL; base != "" {
		return base
	}
	if base := s.Settings().PasteWizard.BaseURL; base != "" {
		return base
	}
	if s.n.cfg.BehindTLS {
		return ""
	}
	return s.SiteURL()
}
