package paste69

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/mileusna/useragent"

	"ringbin/api/web/naming"
)

// Limits on the request headers that are read to count a click on a short link.
const (
	userAgentMax = 1 << 10 // bytes of the User-Agent that are parsed
	hostMax      = 253
)

// otherBrowser is the name in click statistics for any browser that is not in the map `families`.
// The set of names must stay fixed, because each short link stores a counter per name and day.
const otherBrowser = "Other"

var families = map[string]string{
	useragent.Chrome: "Chrome", useragent.Firefox: "Firefox",
	useragent.Safari: "Safari", useragent.Edge: "Edge",
	useragent.Opera: "Opera", useragent.OperaMini: "Opera", useragent.OperaTouch: "Opera",
	useragent.SamsungBrowser: "Samsung Internet", useragent.Vivaldi: "Vivaldi",
	useragent.InternetExplorer: "Internet Explorer",
	"curl":                     "curl", "Wget": "Wget",
	useragent.Bingbot: "Bot",
}

// referrerAndBrowser returns the referrer's host, or "" if there is none, and the browser's family.
func referrerAndBrowser(r *http.Request) (referrer, browser string) {
	return referrerHost(r.Header.Get("Referer")), browserFamily(r.Header.Get("User-Agent"))
}

// referrerHost returns the host of a web page, or the package name of an Android app.
func referrerHost(referrer string) string {
	u, err := url.Parse(referrer)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" && u.Scheme != "android-app" {
		return ""
	}
	host := strings.ToLower(u.Hostname())
	if len(host) > hostMax || naming.CleanText(host) != host {
		return ""
	}
	return host
}

func browserFamily(agent string) string {
	ua := useragent.Parse(naming.Truncate(agent, userAgentMax))
	if ua.Bot {
		return "Bot"
	}
	if family, known := families[ua.Name]; known {
		return family
	}
	return otherBrowser
}

// previewers are parts of the User-Agent, in lower case, that identify programs which load a link
// only to show a preview. Such a request is not a click.
var previewers = []string{
	"facebookexternalhit", "facebot", "slackbot", "slack-imgproxy", "twitterbot", "discordbot", "telegrambot", "whatsapp", "linkedinbot",
	"skypeuripreview", "mattermost", "redditbot", "pinterestbot", "viber", "mastodon", "bluesky", "synapse", "zulip", "iframely", "embedly",
	"google-pagerenderer", "snap url preview", "applebot", "rocket.chat",
}

// isAutomaticRequest reports whether a request for a link is automatic, and not made by a person. Browsers
// prefetch links, and messengers load them for previews. Neither kind of request counts as a click.
func isAutomaticRequest(r *http.Request) bool {
	for _, name := range []string{"Sec-Purpose", "Purpose", "X-Purpose", "X-Moz"} {
		value := strings.ToLower(r.Header.Get(name))
		if strings.Contains(value, "prefetch") || strings.Contains(value, "preview") {
			return true
		}
	}
	return isPreviewBot(r)
}

// isPreviewBot reports whether the User-Agent belongs to a known link preview bot.
func isPreviewBot(r *http.Request) bool {
	agent := strings.ToLower(naming.Truncate(r.Header.Get("User-Agent"), userAgentMax))
	return slices.ContainsFunc(previewers, func(part string) bool { return strings.Contains(agent, part) })
}
