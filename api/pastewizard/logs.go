package pastewizard

import (
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/node/service/requestlog"
)

type logBody struct {
	ID       string    `json:"id"`
	Time     string    `json:"time"`
	TokenID  int64     `json:"token_id"`
	User     *userBody `json:"user"`
	Endpoint string    `json:"endpoint"`
	Status   int       `json:"status"`
	IP       string    `json:"ip"`
	Node     string    `json:"node"`
}

type logList struct {
	OK           bool      `json:"ok"`
	Logs         []logBody `json:"logs"`
	NextCursor   *string   `json:"next_cursor"`
	MissingNodes []string  `json:"missing_nodes"`
}

// Range of HTTP statuses.
const (
	statusMin = 100
	statusMax = 599
)

// parseLogQuery reads the filters and the paging of a search in the request log.
func (in *input) parseLogQuery() requestlog.Query {
	q := requestlog.Query{API: accounts.APIPasteWizard}
	q.Limit, q.Cursor = in.parsePaging()
	q.From, q.To = in.parseTime("from"), in.parseTime("to")
	number := func(name fieldName, minimum, maximum int64) int64 {
		if n := in.parseNumber(name, minimum, maximum); n != nil {
			return *n
		}
		return 0
	}
	q.Token, q.User = number("token_id", 1, numberMax), number("user_id", 1, numberMax)
	q.Status = int(number("status", statusMin, statusMax))
	q.Endpoint, q.Addr = in.text("endpoint"), in.parseAddr("ip")
	return q
}

func (c *call) listLogs() error {
	in := c.fields.newParser()
	q := in.parseLogQuery()
	if in.err != nil {
		return in.err
	}
	page, err := c.service().Requests.Browse(c.r.Context(), c.caller, q)
	if err != nil {
		return err
	}
	list := logList{OK: true, Logs: []logBody{}, NextCursor: web.OrNull(page.Next), MissingNodes: append([]string{}, page.Missing...)}
	for _, e := range page.Logs {
		one := logBody{
			ID: e.ID, Time: formatTime(e.Time), TokenID: e.Token, Endpoint: e.Endpoint, Status: e.Status, IP: e.Addr, Node: e.Node,
		}
		if e.User != 0 {
			one.User = &userBody{e.User, e.UserName}
		}
		list.Logs = append(list.Logs, one)
	}
	return c.respond(list, nil)
}
