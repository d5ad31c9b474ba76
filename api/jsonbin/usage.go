package jsonbin

import (
	"archive/zip"
	"bufio"
	"fmt"
	"net/http"
	"strings"
	"time"

	"ringbin/api/web"
	"ringbin/node/fairshare"
	"ringbin/node/service/requestlog"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// withRequestLog calls the handler of a route. If the request was about a bin, it adds the request to the
// log of the bin's owner.
func (d *Dialect) withRequestLog(c *call, rt route) (err error) {
	defer func() { // also if the handler cuts the connection with a panic
		status := http.StatusInternalServerError
		if sent, ok := c.w.(*web.Response); err != nil {
			status, _ = d.errorResponse(err)
		} else if ok && sent.Status() != 0 {
			status = sent.Status()
		}
		c.logBinRequest(rt.pattern, status)
	}()
	return rt.do(c)
}

// logBinRequest adds a request on a bin to the log of the bin's owner.
func (c *call) logBinRequest(pattern string, status int) {
	route := strings.TrimPrefix(pattern, "/v3")
	isAboutBin := strings.HasPrefix(route, "/b") || strings.HasPrefix(route, "/qs") || strings.HasPrefix(route, "/xl/b")
	if !isAboutBin {
		return
	}
	owner, id := c.bin.Account, c.bin.ID
	if id == "" { // the request was refused before the bin was looked up
		id = c.params.ByName("id")
		owner = c.s.Bins.OwnerOf(id)
	}
	if owner == "" {
		return
	}
	c.s.Requests.AddUse(requestlog.Use{
		Owner: owner, Caller: c.caller, Bin: id, Method: c.r.Method, Route: route, Status: status,
		Addr: web.ClientAddr(c.r, c.s.Config().TrustedProxies), Agent: c.r.UserAgent(),
	})
}

// dayForm is the layout of dates (DD-MM-YYYY) in the paths and answers of the usage log.
const dayForm = "02-01-2006"

type usageDays struct {
	Logs []string `json:"logs"`
}

func (c *call) listUsageLogs() error {
	if err := c.requireMasterKey(); err != nil {
		return err
	}
	days, err := c.s.Requests.UsageDays(c.r.Context(), c.caller)
	if err != nil {
		return err
	}
	if len(days) == 0 {
		return &storage.Error{Op: "jsonbin.listUsageLogs", Kind: storage.KindNotFound, Text: noLogs}
	}
	list := usageDays{make([]string, len(days))}
	for i, day := range days {
		list.Logs[i] = time.UnixMilli(day * state.DayMillis).UTC().Format(dayForm)
	}
	return c.respond(list, nil)
}

// usageItem is one request in the log of a day.
type usageItem struct {
	Time        string  `json:"time"`
	Method      string  `json:"method"`
	Route       string  `json:"route"`
	BinID       string  `json:"binId"`
	Status      int     `json:"status"`
	IP          string  `json:"ip"`
	UserAgent   string  `json:"userAgent"`
	Key         string  `json:"key"`
	AccessKeyID *string `json:"accessKeyId"`
}

func asUsageItem(f requestlog.FoundUse) usageItem {
	i := usageItem{
		Time: formatTime(f.Time), Method: f.Method, Route: f.Route, BinID: f.Bin, Status: f.Status, IP: f.Addr, UserAgent: f.Agent, Key: "none",
	}
	switch {
	case f.Master:
		i.Key = "master"
	case f.AccessKey != "":
		i.Key, i.AccessKeyID = "access", &f.AccessKey
	}
	return i
}

// downloadUsageLog responds with a zip file that has the requests of one day.
func (c *call) downloadUsageLog() error {
	const op = "jsonbin.downloadUsageLog"
	if err := c.requireMasterKey(); err != nil {
		return err
	}
	text := c.params.ByName("day")
	if strings.Trim(text, "0123456789-") != "" {
		return &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.EndpointNotFound}
	}
	none := &storage.Error{Op: op, Kind: storage.KindNotFound, Text: fmt.Sprintf(noLogsOfDay, text)}
	day, err := time.Parse(dayForm, text)
	if err != nil {
		return none
	}
	const memory = 2 << 20 // bytes for the compressor and the entries that are read ahead
	if _, err := fairshare.Reserve(c.r.Context(), op, memory); err != nil {
		return err
	}
	usage, err := c.s.Requests.Usage(c.r.Context(), c.caller, day.UnixMilli()/state.DayMillis)
	if storage.KindOf(err) == storage.KindNotFound {
		return none
	}
	if err != nil {
		return err
	}
	h := c.w.Header()
	h.Set("Content-Type", "application/zip")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Disposition", fmt.Sprintf(`attachment; filename="%s.zip"`, text))
	c.w.WriteHeader(http.StatusOK)
	if c.r.Method == http.MethodHead {
		return nil
	}
	_ = c.writeUsageZip(usage, text+".json") // fails only if the client is gone
	return nil
}

// writeUsageZip writes one day's request log as a zip file. If some nodes did not answer, the zip file
// also lists their names in missing.json.
func (c *call) writeUsageZip(usage *requestlog.Usage, name string) error {
	file := zip.NewWriter(c.w)
	entry, err := file.Create(name)
	if err != nil {
		return err
	}
	list := bufio.NewWriter(entry) // remembers an error until Flush
	_ = list.WriteByte('[')
	for n := 0; ; n++ {
		f, ok := usage.Next(c.r.Context())
		if !ok {
			break
		}
		if n > 0 {
			_ = list.WriteByte(',')
		}
		if _, err := list.Write(web.EncodeJSON(asUsageItem(f))); err != nil {
			return err
		}
	}
	_ = list.WriteByte(']')
	if err := list.Flush(); err != nil {
		return err
	}
	if nodes := usage.Missing(); len(nodes) > 0 {
		entry, err := file.Create("missing.json")
		if err == nil {
			_, err = entry.Write(web.EncodeJSON(missingNodes{nodes}))
		}
		if err != nil {
			return err
		}
	}
	return file.Close()
}

type missingNodes struct {
	Nodes []string `json:"nodes"`
}
