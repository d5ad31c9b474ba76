package dialogue

import "testing"

func TestCorrected(t *testing.T) {
	t.Parallel()
	const released = "-- one --\nGET /\n=> 200\n-- two --\nGET /x\n=> 500\n"
	for _, c := range []struct {
		name string
		all  []Correction
		want string // of the last section; "": an error
	}{
		{"none", nil, "GET /x\n=> 500\n"},
		{"another file's", []Correction{{"b/y.txtar", "=> 500", "=> 404", "it is not there"}}, "GET /x\n=> 500\n"},
		{"one", []Correction{{"a/x.txtar", "=> 500", "=> 404", "it is not there"}}, "GET /x\n=> 404\n"},
		{"without a reason", []Correction{{"a/x.txtar", "=> 500", "=> 404", " "}}, ""},
		{"of another release", []Correction{{"a/x.txtar", "=> 501", "=> 404", "it is not there"}}, ""},
		{"of what is there twice", []Correction{{"a/x.txtar", "GET /", "HEAD /", "it is a head"}}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			ar, err := applyCorrections("a/x.txtar", []byte(released), c.all)
			if (err != nil) != (c.want == "") {
				t.Fatal(err)
			}
			if err == nil && string(ar.Files[1].Data) != c.want {
				t.Errorf("%q, want %q", ar.Files[1].Data, c.want)
			}
		})
	}
}
