package transfer

import "testing"

func TestWhenAPageShowsAPaste(t *testing.T) {
	t.Parallel()
	const code, form = "if a < b {\n\trun()\n}\n", `<form method="post">Password <input TYPE="Password" name="p"></form>`
	for name, c := range map[string]struct {
		page, text string
		want       bool
	}{
		"escaped":              {"<h1>t</h1><pre>if a &lt; b {\r\n\trun()\r\n}</pre>", code, true},
		"highlighted":          {"<td>1<td><b>if</b>&nbsp;a &lt; b {<td>2<td><i>run</i>()<td>3<td>}", code, true},
		"as plain text":        {"<b>bold</b>\n", "<b>bold</b>", true},
		"refused":              {"", code, false},
		"a form":               {form, code, false},
		"a word of the form":   {form, "Password", false},
		"a prompt by a script": {"<script>prompt()</script>", code, false},
		"only a preview":       {"<pre>if a &lt; b {</pre>", code, false},
		"another order":        {"<pre>two one</pre>", "one\ntwo", false},
		"only white space":     {"<p>Locked</p>", " \n", false},
	} {
		if got := showsText([]byte(c.page), c.text); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
